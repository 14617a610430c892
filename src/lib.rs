//! Seedbed keeps a cluster of container hosts in the state that a YAML file describes.
//!
//! One program, `seedbed`, is two things: a clustered daemon in the manner of LXD, whose members share one replicated
//! database and answer LXD's REST API, and a reconciler in the manner of a Kubernetes operator, which drives every
//! member until it has what a manifest declares. This page explains the architecture. The
//! repository's `README.md` explains how to use the program.
//!
//! # The crates
//!
//! Each folder of `src` is a crate of the workspace, and uses only crates that stand above it in this table.
//!
//! | crate | what it is |
//! |---|---|
//! | `model` | The nouns of Seedbed: keys, objects, placements, conditions, findings and commands |
//! | `host` | What one machine can do, as traits |
//! | `api` | LXD's wire format and Seedbed's own |
//! | `kinds` | The registry of Seedbed's kinds of resources, and one folder for each kind |
//! | `manifest` | YAML text to a validated desired state |
//! | `plan` | Desired and stored state to a plan, without effects |
//! | `status` | What the terminal and the web page say about objects |
//! | `client` | The typed HTTP client of Seedbed |
//! | `linux` | The real host: liblxc, netlink, mounts and storage tools |
//! | `fake` | A simulated host |
//! | `sync` | Directories, git checkouts and the round that applies them to a target |
//! | `store` | Raft and SQLite |
//! | `reconcile` | The controllers of Seedbed, and the driver of its background loops |
//! | `service` | What all features of a member share: commits, objects, plans, peers and access |
//! | `ui` | The web page of Seedbed |
//! | `http` | The HTTP server: authentication, the envelope and the routes that all kinds share |
//! | `daemon` | The composition root of a member |
//! | `cli` | The commands of the program seedbed |
//!
//! # How one manifest flows
//!
//! | step | where | from | to |
//! |---|---|---|---|
//! | read | [`manifest::read_paths`] | paths | [`manifest::Source`]: text under the name that the user gave |
//! | validate | [`manifest::load`] | sources | [`model::Desired`] and every [`model::Finding`], never only the first |
//! | plan | [`plan::plan`] | desired and [`model::ClusterState`] | [`plan::Plan`]: every change spelled out, for each member |
//! | commit | [`store`] | the plan as one [`model::Command`] | an entry of the Raft log, refused when an object has moved since |
//! | apply | [`store`] | the entry | [`model::Object`]s and their [`model::Placement`]s in SQLite, on every member |
//! | reconcile | [`reconcile`] | what is stored and what the host has | [`kinds::Actuator::steps`], done one after the other |
//! | report | [`reconcile`] | how it went | a [`model::Condition`] for each placement |
//! | roll up | [`store`] | all conditions of an object | its [`model::Phase`]: Pending, Created, Errored |
//! | show | [`cli`] | objects with placements | the screen of `seedbed status` |
//!
//! # How one request flows
//!
//! `POST /1.0/storage-pools?target=node2` goes one way down:
//!
//! | step | where |
//! |---|---|
//! | authenticate, limit, route | `http/server` |
//! | read the body | `http/lxd/objects.rs` |
//! | read what the decision needs | `service/objects/change.rs`, [`plan::read_set`] |
//! | decide | [`plan::lxd::define`] |
//! | commit, and decide again when another entry came first | `service/commit`, [`store`] |
//!
//! # What holds everywhere
//!
//! - **Deciding is pure, effects are thin.** `plan`, `steps` and `apply` are functions of values. Clock, randomness,
//!   network, disk and host are arguments, so that `tests/simulation` runs the production code from a seed: the loops on a
//!   simulated log, and the store with the real one.
//! - **A plan is a value; carrying it out makes no choices.** `seedbed plan` shows exactly what an apply commits, as one
//!   entry. Addresses and members are chosen while planning. The entry is refused when an object that it changes or
//!   relies on has another generation than in the plan, or when somebody has begun to use an object that it removes.
//! - **One way to commit.** `service/commit` decides on the current state, submits, decides again when another entry came
//!   first, and waits for the members. Applies, single objects, joins and sources all use it. The loops submit by
//!   themselves, and try again in their next round. So do the first records of a server and of a cluster, which have no rival,
//!   and the empty entries with which an import advances the log.
//! - **The log knows no kinds, and every command has a level.** [`model::Command`] is a small closed enum. Members of
//!   different versions replay it, so commands are written at the level that all members speak, and at one level a
//!   command never changes its effect: golden files and a recorded history of each level hold that.
//! - **Placements are never dropped silently.** An object that moves stays on the old member until the new one has created
//!   it. An object whose only member has left the cluster is reported as lost.
//! - **Level-triggered.** The only input of a loop is the state; events only wake it. It observes the host before it acts,
//!   retries for ever, and reports in a condition what it waits for.
//! - **One driver runs the background loops** of a store (`service/background`): a loop is a round and a schedule, and the driver
//!   has the wake-ups, the backoff, the cancellation and the status. `daemon/loops.rs` lists them.
//! - **Two phases are states in the store**: a definition for each member, then the global create. Requests of a
//!   client (`--target`) and the reconciler walk the same states.
//! - **Nothing that a user wrote or stored is deleted because something failed.**
//!
//! # To add a kind
//!
//! A folder in `kinds/` that implements [`kinds::Resource`], and a line in the list of [`kinds::all`]. Everything but the
//! spec, the names and the placement has a default; what members realise adds a [`kinds::Actuator`]. Schema, validation,
//! plan, prune, drift, export, routes, commands and the simulation follow from these two: `tests/new_kind` declares
//! three kinds that nothing else knows, and shows it. Tests ask for an example in `examples/` and for the schemas anew.
//! Whoever builds on this crate adds kinds with [`kinds::add`]. What the cluster writes for itself is no kind, and
//! stands in [`kinds::records`].

#[macro_use]
mod old_names;
mod public;

pub use public::*;
