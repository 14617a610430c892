//! Seedbed keeps a cluster of container hosts in the state that a YAML file describes.
//!
//! One program, `seedbed`, is two things: a clustered daemon in the manner of LXD, whose members share one replicated
//! database and answer LXD's REST API, and a reconciler in the manner of a Kubernetes operator, which drives every
//! member until it has what a manifest declares. The repository's `README.md` explains how to use the program, and
//! `docs/glossary.md` defines its terms.
//!
//! This page is a tour of the code. To find the core, read "The two-phase create" with its files open. The sections after it
//! follow a commit of a repository, deleted data and a rollback. Paths are relative to `src`.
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
//! Two names can mislead. `lite` has the main commands of both programs, such as `plan` and `apply`. `plan/lxd` decides the
//! requests of LXD's API that a Seedbed member serves; the code that talks to a real LXD is in `remote`.
//!
//! # The two-phase create
//!
//! A storage pool or a network is one object for the whole cluster, but each member may need keys of its own, such as the disk
//! of a pool. So it is first *defined* for each member, and then *created* on all of them:
//!
//! ```text
//! seedbed storage create --target node1 data zfs source=/dev/vdb1    # define it for node1
//! seedbed storage create --target node2 data zfs source=/dev/vdc1    # define it for node2
//! seedbed storage create data zfs                                    # create it everywhere
//! ```
//!
//! The store has one [`model::Object`] with the shared keys and a [`model::Phase`]. That object has a [`model::Placement`] for
//! each member, with the member's own keys and its last report.
//!
//! 1. **Define.** A request with a target reaches `define` in `plan/lxd/define.rs`. It returns a command that adds the member's
//!    placement, with `Stage::Define`. When the entry is committed, `phase_after` in `store/machine/placements.rs` gives the
//!    object the phase `Pending`. No host changes, because `Decider::task` in `reconcile/task.rs` has no task for such an object.
//! 2. **Create.** The request without a target reaches `create` in `plan/lxd/create.rs`. It checks that every member has a
//!    definition and is reachable, and returns a command with `Stage::Live`. The members try the change on their hosts first
//!    (`service/commit/host_check.rs`), so a missing disk is refused before the commit. The phase becomes `Creating`.
//! 3. **Reconcile.** The entry wakes the loop of each member (`reconcile/member.rs`), and `Decider::task` now returns a task.
//!    `reconcile/attempt.rs` gives it to the [`kinds::Actuator`] of the kind, which observes the host, computes the missing
//!    steps and performs them. A failed attempt is repeated after a delay.
//! 4. **Report.** `reconcile/reporter.rs` writes the result to the log, as the [`model::Condition`] of the member's placement.
//! 5. **Converge.** After a report, `rolled_up` in `store/machine/placements.rs` derives the phase: `Created` once every member
//!    has the object, and `Errored` while one has failed. The request waits for that in `service/commit/settle.rs`.
//!
//! A manifest has the keys of all members, so its plan writes all placements with `Stage::Live` in one entry, and goes on at
//! step 3. If a member is offline, the plan writes `Stage::Define` instead (`plan/diff/object.rs`). The leader's loop
//! (`reconcile/leader.rs`) then performs step 2 when all members answer again, as `plan/resume_pending.rs` decides.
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
//! # The round: following a directory or a repository
//!
//! A source in the daemon and `seedbed watch` run the same loop, `SyncLoop` in `sync/round/driver.rs`. One pass of it is a
//! *round*. A changed file, a new commit, drift or a timer starts one:
//!
//! 1. `sync/round/feed.rs` reads the directory or fetches the commit. `sync/site.rs` selects the files and variables of a site.
//! 2. `sync/round/take.rs` validates the set and resolves its secrets. It stops here if the set is invalid or was rolled back, and
//!    the last applied set stays in force.
//! 3. The loop's `Target` plans the set and commits the plan. The target is the member's own store (`service/target.rs`), a
//!    cluster behind its API (`sync/client_target.rs`), or an LXD or Incus (`remote/target.rs`).
//! 4. `sync/round/outcome.rs` turns the result into the status of the source, and `sync/round/backoff.rs` schedules a retry.
//!
//! After drift, the loop plans the set in force again (`sync/round/repair.rs`). `sync/round/state.rs` decides what such a repair
//! must leave out, such as a deletion or a restart. The loop reaches its surroundings through the trait `LoopHost`, which
//! `sources/reader.rs` implements for the daemon, and `lite/command/watch/host.rs` for `watch`.
//!
//! # Kept data: deleting in two steps
//!
//! A planner can be wrong, so its plan alone destroys no files. This is the way of an instance that is pruned:
//!
//! 1. Its root has a `DataId` (`kinds/data/id.rs`), which survives renames and moves. The plan lists that id as a loss.
//! 2. Before the commit, `reconcile/loss_check.rs` passes the entry to `plan/kept`. `plan/kept/losses.rs` computes what the entry
//!    really gives up. A loss that the plan did not list, or that the stored object does not permit, is refused.
//! 3. The entry is completed with an order to keep or to destroy the files (`plan/kept/orders.rs`), and with a `KeptData` record
//!    if they are kept (`plan/kept/retire.rs`).
//! 4. The member obeys that order in `kinds/data/disposal.rs`. Without an order, it waits and destroys nothing.
//! 5. Kept files return when a plan declares their object again (`plan/kept/returning.rs`), or on request
//!    (`plan/kept/restore.rs`). Otherwise the collector (`replication/collector.rs`) destroys them when their time is over, as
//!    `plan/kept/collect.rs` decides.
//!
//! # Undo: one merge for every rollback
//!
//! Each apply records the earlier objects in the history (`plan/rollback/history.rs`). Three triggers undo it: the command
//! `seedbed rollback`, an `apply --confirm` that nobody confirms, and a failed trial of `--rollback`. The leader watches for the
//! last two in `reconcile/open_applies.rs`, so they need no client.
//!
//! All three reach `plan/rollback/undo.rs`. It merges three versions of each object field by field: before the apply, after it,
//! and now. It matches instances and volumes by their `DataId`, so it finds them under a new name. `plan/rollback/revert.rs`
//! plans the way to the merged state, and that plan is committed like any other, with the check of losses.
//!
//! An LXD or Incus has no leader that could do this. There the client runs the trial (`remote/write/trial.rs`), and the history
//! is stored on the server (`remote/records`).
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
