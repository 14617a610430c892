//! The state of a root or a volume: whose data it is, where its files come from, and what is to replace them.
//!
//! Its fields stand beside the declaration in the stored spec, in the form that all releases read. Only this folder knows that form.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::fields::{
    self, DISPOSAL, FROM_BACKUP, FROM_KEPT, IDENTITY, LINEAGE, ORIGIN, Predecessor, RESTORE, TAKEOVER, TRANSFER,
};
use super::order::OverwriteOrder;
use super::restore::KeptRestore;
use crate::backups::BackupRestore;
use crate::follow_up::ReplacedInstance;
use crate::replication::Takeover;
use crate::snapshots::RestoreRequest;
use seedbed_host::transfer::Transfer;
use seedbed_model::{Object, Revision, Spec, Version};

/// The state. Instances and volumes have different types of `Origin`. A source stays after its files have arrived, so several
/// may be set: [`DataSource`](super::DataSource) says which one counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, bound(deserialize = "Origin: Deserialize<'de>"))]
pub struct DataState<Origin = Value> {
    /// The objects that had the data under other names, in other pools or on other members, the oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lineage: Vec<Predecessor>,
    /// The identity that an instance has taken over from an earlier name, pool or member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<InstanceIdentity>,
    /// The instance or the volume on the same member that the files come from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// Where the files come from when they are not on the member. It goes before the origin and the image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transfer: Option<Transfer>,
    /// The replica that the files come from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub takeover: Option<Takeover>,
    /// The latest request to restore the files from a backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from_backup: Option<BackupRestore>,
    /// The latest request for kept data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from_kept: Option<KeptRestore>,
    /// The latest request to restore a snapshot, or to rebuild the root.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restore: Option<RestoreRequest>,
    /// What becomes of the files that the latest of these requests replaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disposal: Option<OverwriteOrder>,
}

/// The identity of an instance across renames and moves, from which its MAC addresses and backups are derived. It is stored
/// only when the instance has replaced another one, or was moved or renamed before its first start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceIdentity {
    /// The uid that it had at first.
    pub uid: Revision,
    /// The name that its container had at first.
    pub name: String,
    /// See [`InstanceSpec::pending_trigger`](crate::instance::InstanceSpec::pending_trigger).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<String>,
    /// Whether the instance whose place it takes may still be there, with the same addresses.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_waiting: bool,
    /// The stored form of `FollowUp::Replaces` below level 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<ReplacedInstance>,
}

impl<Origin> Default for DataState<Origin> {
    fn default() -> Self {
        Self {
            lineage: Vec::new(),
            identity: None,
            origin: None,
            transfer: None,
            takeover: None,
            from_backup: None,
            from_kept: None,
            restore: None,
            disposal: None,
        }
    }
}

impl<Origin> DataState<Origin> {
    /// See [`earlier_images`](super::earlier_images).
    pub(crate) fn is_unsettled(&self) -> bool {
        self.disposal.as_ref().is_some_and(|order| order.is_cancelled)
    }
}

impl DataState {
    /// The state in the stored spec of an instance or a volume. A field that cannot be read counts as unset.
    pub fn of(spec: &Spec) -> Self {
        Self {
            lineage: fields::read(spec, LINEAGE).unwrap_or_default(),
            identity: fields::read(spec, IDENTITY),
            origin: spec.0.get(ORIGIN).cloned(),
            transfer: fields::read(spec, TRANSFER),
            takeover: fields::read(spec, TAKEOVER),
            from_backup: fields::read(spec, FROM_BACKUP),
            from_kept: fields::read(spec, FROM_KEPT),
            restore: fields::read(spec, RESTORE),
            disposal: fields::read(spec, DISPOSAL),
        }
    }

    /// Changes the state in a spec. The fields that stay keep what a newer version has stored in them.
    pub fn edit(spec: &mut Spec, change: impl FnOnce(&mut Self)) {
        let before = Self::of(spec);
        let mut after = before.clone();
        change(&mut after);
        after.store_changes(&before, spec);
    }

    fn store_changes(&self, before: &Self, spec: &mut Spec) {
        let old = json!(before);
        let new = json!(self);
        for field in fields::ALL.into_iter().filter(|field| old.get(field) != new.get(field)) {
            spec.0.remove(field);
            spec.0.extend(new.get(field).map(|value| (field.to_owned(), value.clone())));
        }
    }

    /// Removes the sources that would take precedence over the one that the object gets next.
    pub fn clear_sources(&mut self) {
        self.origin = None;
        self.transfer = None;
        self.from_kept = None;
    }

    /// Whether the files come from another volume, from a replica or from kept data.
    fn is_passed_on(&self) -> bool {
        self.origin.is_some() || self.transfer.is_some() || self.takeover.is_some() || self.from_kept.is_some()
    }

    /// Whether the files come from anywhere else than an image.
    pub fn has_source(&self) -> bool {
        self.is_passed_on() || self.from_backup.is_some()
    }
}

impl Takeover {
    /// The revision at which an object has last continued from a replica that may have lacked writes.
    pub fn last_failover(object: &Object) -> Option<Revision> {
        Some(fields::read::<Self>(&object.spec, TAKEOVER)?.earlier_failover.unwrap_or(object.uid))
    }

    /// The takeover of an object that is still on that member.
    pub fn of(object: &Object) -> Option<Self> {
        let takeover: Self = fields::read(&object.spec, TAKEOVER)?;
        object.assigned().any(|(member, _)| *member == takeover.member).then_some(takeover)
    }
}

impl BackupRestore {
    /// The request in a stored spec.
    pub fn of(spec: &Spec) -> Option<Self> {
        fields::read(spec, FROM_BACKUP)
    }

    /// Whether an object has a request that its member has not reported as done.
    pub fn is_open(object: &Object) -> bool {
        let is_done = |over: Version| {
            over.uid != object.uid || object.placements.values().any(|it| it.applied_generation > over.generation)
        };
        // A rename, a move or a failover passes the request on, together with the files.
        let has_files = || object.may_hold_data() || DataState::of(&object.spec).is_passed_on();
        Self::of(&object.spec).is_some_and(|it| !it.over.map_or_else(has_files, is_done))
    }
}
