//! Requests of LXD's API with LXD's two-phase creation: define on each member, then create on all members.
//!
//! Pure functions from the stored state and a request to one log entry, or to a refusal with LXD's message. All checks
//! come first, including the liveness of the members, so a refused request has changed nothing.

mod annotate;
mod companions;
mod copy;
mod create;
mod define;
mod delete;
mod guard;
mod holding;
mod import;
mod messages;
mod moving;
mod newly_set;
mod power;
mod rename;
mod replace;
mod snapshots;
mod update;
mod volumes;

use std::collections::BTreeMap;
use std::fmt;

use super::rules::preconditions::Preconditions;
use seedbed_kinds::{self as kinds, Kind};
use seedbed_model::{
    Change, ClusterState, Command, Config, Key, Liveness, MemberName, PlacementPolicy, Put, Spec, Stage, Timestamp,
    Write,
};

pub use annotate::{annotate_root, annotate_snapshot};
pub use copy::with_fields;
pub use copy::{CopiedPart, copy};
pub use create::{create, create_everywhere, create_on};
pub use define::define;
pub use delete::{delete, undelete};
pub use import::import;
pub use moving::{move_instance, move_with_restart};
pub use power::set_power;
pub use rename::{rename, rename_instance};
pub use replace::{delete_replaced, discard_copy, must_be_replaceable, take_over};
pub use snapshots::{
    SnapshotChange, change_snapshots, must_be_name, next_snapshot_name, restore_root, restore_snapshot,
    restore_warnings,
};
pub use update::update;
pub use volumes::{cancel_move, end_move, move_volume};
pub use volumes::{copy_volume, movable_volume, rename_volume};

/// A request with the state that it is checked against.
#[derive(Clone, Debug)]
pub struct ApiRequest<'a> {
    /// The stored state.
    pub state: &'a ClusterState,
    /// The liveness of the members.
    pub liveness: &'a Liveness,
    /// The member that handles the request.
    pub here: &'a MemberName,
    /// The object.
    pub key: &'a Key,
    /// The origin and time that the log entry records.
    pub stamp: Stamp,
}

/// The user, time and id of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// The idempotency key; see [`Write::request`].
    pub request: String,
    /// The time of the request.
    pub at: Timestamp,
    /// The user: `unix:0`, a certificate's fingerprint.
    pub by: String,
}

/// A refused request. Nothing has been changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The HTTP status, as in LXD.
    pub status: u16,
    /// The message, as in LXD.
    pub message: String,
    /// What to do next, in addition to LXD's message.
    pub hint: Option<String>,
}

impl Refusal {
    pub(super) fn new(status: u16, message: impl Into<String>) -> Self {
        Self { status, message: message.into(), hint: None }
    }

    fn hinting(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Refusal {}

impl ApiRequest<'_> {
    /// The members that have joined; before the first record exists, the member that handles the request.
    fn members(&self) -> Vec<MemberName> {
        let joined = self.state.members();
        if joined.is_empty() { vec![self.here.clone()] } else { joined }
    }

    fn put(&self, kind: &dyn Kind, stage: Stage, spec: Spec, placements: BTreeMap<MemberName, Config>) -> Change {
        let (key, placement_policy) = (self.key.clone(), kind.placement_policy());
        let references = kinds::references(&key, &spec);
        Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
    }

    /// Builds the log entry, which may be without changes. `refers_to` lists the objects that the changed ones refer
    /// to.
    fn command(&self, changes: Vec<Change>, refers_to: Vec<Key>) -> Command {
        let mut preconditions = Preconditions::on(self.state);
        refers_to.iter().for_each(|key| preconditions.refer(key));
        for change in &changes {
            preconditions.change(change);
            // A member that it is placed on may leave before the entry arrives.
            if matches!(change, Change::Put(put) if put.placement_policy != PlacementPolicy::Record) {
                preconditions.unchanged(&Key::membership());
            }
        }
        let Stamp { request, at, by } = self.stamp.clone();
        Command::Write(Write { request, at, by, origin: None, expect: preconditions.expect(), changes })
    }
}
