//! Seedbed keeps a cluster of container hosts in the state that a YAML file describes.
//!
//! One program, `seedbed`, is two things: a clustered daemon in the manner of LXD, whose members share one replicated
//! database and answer LXD's REST API, and a reconciler in the manner of a Kubernetes operator, which drives every
//! member until it has what a manifest declares. This page explains the architecture. The
//! repository's `README.md` explains how to use the program.
//!
//! # The crates
//!
//! Each folder of `src` is a crate of the workspace, named `seedbed-FOLDER`. It uses only crates that stand above it in this
//! table. The exception is `public`, the facade of the crate `seedbed`: it offers items of the others under stable paths.
//!
//! | crate | what it is |
//! |---|---|
//! | `model` | the nouns: key, object, placement, phase, condition, finding, command |
//! | `host` | what one machine can do, as traits; archives |
//! | `kinds` | the registry, the tables of keys and capabilities, and one folder for each kind of resource |
//! | `manifest` | YAML text to documents with positions to a validated desired state |
//! | `terminal` | screens, tables, failures and exit codes |
//! | `api` | LXD's wire format and Seedbed's own; server and client share it |
//! | `plan` | desired and stored state to a plan, or to findings; pure |
//! | `status` | what the terminal and the web page say of objects, so that both say the same |
//! | `client` | the typed HTTP client |
//! | `sync` | `trait Target`; sites, directories, git checkouts, and the one loop that applies them |
//! | `remote` | an existing LXD or Incus as a `Target`, through its REST API |
//! | `lite` | the commands for manifests, from `validate` to `watch`. **The program `seedbed-lite` needs nothing below this row** |
//! | `linux` | the real host |
//! | `fake` | the simulated host |
//! | `store` | Raft and SQLite; it knows no kind |
//! | `reconcile` | the controllers of leader and member, and the driver of all background loops |
//! | `service` | what all features share (`ServerCore`): commit, objects, plans, peers, access, events; the store as a `Target` |
//! | `ui` | the web page: templates over what the API answers, in the name of the visitor |
//! | `http` | ports, authentication, the envelope, streaming, and the routes that all kinds share |
//! | `workloads` | feature: instances, images, volumes, snapshots, backup files |
//! | `backups` | feature: backups in restic repositories, and restores from them |
//! | `replication` | feature: replicas on a standby, failover under leases, moves in increments |
//! | `sources` | feature: the directories and repositories that a cluster follows |
//! | `webhooks` | feature: events to HTTP receivers |
//! | `membership` | feature: forming, joining, leaving, liveness, maintenance; the state directory |
//! | `recovery` | feature: database backups, restores, lost quorums, new addresses |
//! | `daemon` | wiring only: picks the host, and merges the routes and loops of the features |
//! | `cli` | one file for each further command of the program `seedbed` |
//!
//! A **feature** has its state, requests, routes and loops in its crate. A function takes the feature's state only when
//! `ServerCore` or the replica is not enough. Features do not use each other, except that `recovery` replaces the store
//! through `membership`. `sources` is apart from `sync` because it needs the store, and `sync` must work without a daemon.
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
//! | authenticate, limit, route | `http/connection`, `http/server` |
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
//! - **One state after a plan.** Rules judge the result of changes on `plan/overlay.rs`, which tests compare with the store.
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
//! - **One driver runs the background loops** (`reconcile/background`): a loop is a round and a schedule, and the driver has
//!   the wake-ups, the backoff, the cancellation and the status.
//! - **A host is one machine.** An actuator gets the rest of the cluster separately, as `ClusterServices`.
//! - **Decisions rest on types**: `Code` for findings, `ReasonCode` for conditions, `TargetError` for the calls of a target.
//! - **An actuator commits nothing.** What it needs of the cluster, such as an image of another server, it queues for a loop
//!   of `workloads`.
//! - **Two phases are states in the store**: a definition for each member, then the global create. Requests of a
//!   client (`--target`) and the reconciler walk the same states.
//! - **Nothing that a user wrote or stored is deleted because something failed.**
//!
//! # To add a feature
//!
//! A crate above `service` and `http` that exports `routes` and `start_loops`, as `workloads` does, and a line for each in
//! `daemon/assembly.rs` and `daemon/loops.rs`.
//!
//! # To add a kind
//!
//! A folder in `kinds/` that implements [`kinds::Resource`], and a line in the list of [`kinds::all`]. Everything but the
//! spec, the names and the placement has a default; what members realise adds a [`kinds::Actuator`], which a built-in kind
//! implements for `MemberServices` and wraps in `BuiltIn`. Schema, validation,
//! plan, prune, drift, export, routes, commands and the simulation follow from these two: `tests/new_kind` declares
//! three kinds that nothing else knows, and shows it. Tests ask for an example in `examples/` and for the schemas anew.
//! Whoever builds on this crate adds kinds with [`kinds::add`]. What the cluster writes for itself is no kind, and
//! stands in [`kinds::records`].

mod public;

pub use public::{
    api, cli, client, daemon, host, http, kinds, manifest, model, plan, reconcile, service, status, store, ui, watch,
};
