//! The records of kept data: files that no object has any more, and that their member has set aside.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::data::{DataId, KeptRestore, KeptUse, earlier_images, machine_name};
use crate::records::history::PriorObjects;
use crate::replication::ReplicatedPart;
use crate::storage_pool::StoragePool;
use data_encoding::HEXLOWER;
use seedbed_host::{DesiredVolume, VolumeId};
use seedbed_model::{
    Change, ClusterState, Expect, Key, MemberName, Object, PlacementPolicy, Put, Revision, Spec, Stage, Timestamp,
    Version,
};

use crate::registry::Resource;

/// Files that an object has given up. Those from before a failover may be newer than the replica that took their place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptData {
    /// The instance or the volume.
    #[serde(rename = "instance")]
    pub object: Key,
    /// The uid that it had.
    pub uid: Revision,
    /// The member.
    pub member: MemberName,
    /// Its own files, and after a failover those of its volumes, under the names that they had in use.
    pub parts: Vec<ReplicatedPart>,
    /// When it was retired, or when the replica of the failover was taken.
    #[serde(rename = "replica_at")]
    pub at: Timestamp,
    /// How far the member is.
    pub stage: KeptStage,
    /// The size of the files, once the member has measured it.
    pub bytes: Option<u64>,
    /// `None` for a failover.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retirement: Option<Retirement>,
}

/// Why data was retired, and how long it stays.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retirement {
    /// The data.
    pub data: DataId,
    /// What the entry did to it.
    pub cause: LossCause,
    /// The request that overwrites the files; `None` when their object is deleted.
    pub request: Option<Revision>,
    /// The version of the object before the entry.
    pub version: Version,
    /// When it may be destroyed; `None` leaves that to a person.
    pub until: Option<Timestamp>,
    /// It also stays while one of these [applies is open](super::open_applies).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held_by: Vec<String>,
    /// How many milliseconds it stays once none of those is open. Its member then moves `until`, and clears this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_apply_ms: Option<u64>,
    /// Whether it has the [default time](super::DEFAULT_RETENTION), which nobody has asked for.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_default_time: bool,
    /// The names that the object had before its last one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_names: Vec<String>,
    /// Whether a restore of the database has dropped the object. No actuator sets its files aside then, so the collector does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_forgotten: bool,
    /// The last request that the files have fulfilled, once their member has set them aside.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fulfilled: Option<Revision>,
}

/// How an object gives up its files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LossCause {
    /// It is deleted.
    Deleted,
    /// Its root is replaced by that of an image.
    Rebuilt,
    /// Earlier files take their place.
    Overwritten,
}

/// How far a member is with data that it keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeptStage {
    /// It has yet to set the files aside.
    Pending,
    /// It has done so.
    Kept,
    /// It gives them to an object.
    Restoring,
    /// It is to destroy them.
    Deleting,
}

impl Retirement {
    /// Whether one of the open applies holds the data.
    pub fn is_held(&self, open_applies: &[String]) -> bool {
        self.held_by.iter().any(|apply| open_applies.contains(apply))
    }

    /// Distinguishes the retirements of all data. It is short, because ZFS and LVM limit the length of names.
    fn tag(&self) -> String {
        let Version { uid, generation } = self.version;
        HEXLOWER.encode(&Sha256::digest(format!("{} {uid} {generation}", self.data))[..6])
    }
}

impl KeptData {
    /// The kind of these records.
    pub const KIND: &'static str = "kept-data";

    /// The key of the record for the failover that has ended one tenure of an instance.
    pub fn key(instance: &Key, uid: Revision) -> Key {
        Key::new(Self::KIND, &format!("{}-{uid}", machine_name(instance)))
    }

    /// The content of a record; `None` for any other object.
    pub fn of(record: &Object) -> Option<Self> {
        (record.key.kind.as_str() == Self::KIND).then(|| record.spec.read().ok()).flatten()
    }

    /// Its name in commands, and that of its record.
    pub fn id(&self) -> String {
        let Some(retirement) = &self.retirement else { return Self::key(&self.object, self.uid).name };
        let name = self.object.name.rsplit('/').next().unwrap_or_default().chars().take(32);
        let name: String = name.map(|it| if it.is_ascii_alphanumeric() || it == '-' { it } else { '_' }).collect();
        format!("{name}-{}", retirement.tag())
    }

    /// What it is, as the plural subject of a sentence.
    pub fn description(&self) -> String {
        match self.retirement {
            Some(_) => format!("the kept files of {}", self.object),
            None => format!("the last writes of {} before its failover", self.object),
        }
    }

    /// Why it was retired; `None` for a failover.
    pub fn cause(&self) -> Option<LossCause> {
        self.retirement.as_ref().map(|it| it.cause)
    }

    /// The volume of a part after it was set aside.
    pub fn volume(&self, part: &ReplicatedPart) -> DesiredVolume {
        const NAME_BYTES_MAX: usize = 200;
        let mut name = match &self.retirement {
            Some(retirement) => format!("kept.{}", retirement.tag()),
            None => format!("kept.{}.{}", self.uid, part.volume.id.name),
        };
        while name.len() > NAME_BYTES_MAX {
            name.pop();
        }
        DesiredVolume { id: VolumeId { name, ..part.volume.id.clone() }, ..part.volume.clone() }
    }

    /// Whether its time is over, and no rollback can want it.
    pub fn is_expired(&self, now: Timestamp, open_applies: &[String]) -> bool {
        let Some(retirement) = &self.retirement else { return false };
        let is_over = retirement.after_apply_ms.is_none() && retirement.until.is_some_and(|until| until <= now);
        is_over && !retirement.is_held(open_applies)
    }

    /// The same with the time that begins `now`, because its applies have ended; `None` unless that time has yet to begin.
    pub fn after_its_applies(&self, now: Timestamp, open_applies: &[String]) -> Option<Self> {
        let retirement = self.retirement.as_ref()?;
        let time = Duration::from_millis(retirement.after_apply_ms?);
        if self.stage != KeptStage::Kept || retirement.is_held(open_applies) {
            return None;
        }
        let until = retirement.until.map(|until| until.max(now.after(time)));
        let retirement = Retirement { until, after_apply_ms: None, ..retirement.clone() };
        Some(Self { retirement: Some(retirement), ..self.clone() })
    }

    /// Whether only the default time keeps it. Such data refuses no manifest: another object may take its name.
    pub fn gives_way(&self) -> bool {
        let is_default = |retirement: &Retirement| retirement.has_default_time && retirement.after_apply_ms.is_none();
        self.retirement.as_ref().is_some_and(is_default)
    }

    /// Whether it also is at rest, so that it goes with a pool or a member that a person removes.
    pub fn is_kept_by_default(&self) -> bool {
        self.gives_way() && matches!(self.stage, KeptStage::Kept | KeptStage::Deleting)
    }

    /// Whether the collector has yet to set aside the files of a [forgotten](Retirement::is_forgotten) object.
    pub fn is_to_be_collected(&self) -> bool {
        self.bytes.is_none()
            && self.stage != KeptStage::Kept
            && self.retirement.as_ref().is_some_and(|it| it.is_forgotten)
    }

    /// Whether it has files in the storage pool with this key.
    pub fn is_in_pool(&self, pool: &Key) -> bool {
        pool.kind.as_str() == StoragePool::KIND && self.parts.iter().any(|part| part.volume.id.pool == pool.name)
    }

    /// The same in another stage.
    #[must_use]
    pub fn in_stage(&self, stage: KeptStage) -> Self {
        Self { stage, ..self.clone() }
    }

    /// The same, kept until a person deletes it.
    #[must_use]
    pub fn pinned(&self) -> Self {
        let pin = |retirement| Retirement { until: None, after_apply_ms: None, has_default_time: false, ..retirement };
        Self { retirement: self.retirement.clone().map(pin), ..self.clone() }
    }

    /// The stored form.
    pub fn spec(&self) -> Spec {
        // It consists of texts and numbers, which always serialise.
        Spec::of(self).unwrap_or_default()
    }

    /// The change that stores it.
    pub fn put(&self) -> Change {
        let (key, placement_policy) = (Key::new(Self::KIND, &self.id()), PlacementPolicy::Record);
        let (applied, management, references, placements) = Default::default();
        Change::Put(Put {
            key,
            placement_policy,
            stage: Stage::Live,
            spec: self.spec(),
            applied,
            management,
            references,
            placements,
        })
    }
}

/// A stored record of kept data.
#[derive(Clone, Debug)]
pub struct KeptRecord<'a> {
    /// The record.
    pub record: &'a Object,
    /// Its content.
    pub kept: KeptData,
}

impl<'a> KeptRecord<'a> {
    /// The kind of the records with the objects that had the data. They have secrets, so they are records of their own.
    pub const OBJECTS_KIND: &'static str = "kept-objects";

    /// All records.
    pub fn all(state: &'a ClusterState) -> impl Iterator<Item = Self> {
        state.of_kind(KeptData::KIND).filter_map(|record| Some(Self { record, kept: KeptData::of(record)? }))
    }

    /// The records whose files can be given to an object.
    pub fn available(state: &'a ClusterState) -> impl Iterator<Item = Self> {
        Self::all(state).filter(|it| matches!(it.kept.stage, KeptStage::Pending | KeptStage::Kept))
    }

    /// The record for the files that an object gives up with a request, or without one with its removal.
    pub fn awaiting(key: &Key, uid: Revision, request: Option<Revision>, state: &'a ClusterState) -> Option<Self> {
        let id = state.get(key).filter(|it| it.uid == uid).and_then(DataId::of);
        let is_meant = |Self { kept, .. }: &Self| {
            // The object may have been renamed since the request, or since its actuator has read it.
            let is_own = |it: &Retirement| match kept.uid == uid {
                true => kept.object == *key,
                false => request.is_some() && id.as_ref() == Some(&it.data),
            };
            let is_open = kept.stage != KeptStage::Deleting && (request.is_some() || kept.stage != KeptStage::Kept);
            is_open && kept.retirement.as_ref().is_some_and(|it| it.request == request && is_own(it))
        };
        Self::all(state).filter(is_meant).max_by_key(|it| it.record.uid)
    }

    /// One of the records that keep a storage pool from being deleted.
    pub fn in_pool(pool: &Key, state: &'a ClusterState) -> Option<Self> {
        let mut all = (pool.kind.as_str() == StoragePool::KIND).then(|| Self::all(state))?;
        all.find(|record| record.kept.is_in_pool(pool) && !record.kept.is_kept_by_default())
    }

    /// See [`KeptData::id`].
    pub fn id(&self) -> &'a str {
        &self.record.key.name
    }

    /// Whether it has this data, for this cause.
    pub fn has(&self, data: &DataId, cause: LossCause) -> bool {
        self.kept.retirement.as_ref().is_some_and(|it| (&it.data, it.cause) == (data, cause))
    }

    /// The objects that had the data, in the order of the parts. A failover below level 3 has stored none. An instance has
    /// the image of the kept root, even if it was waiting for another one.
    pub fn objects(&self, state: &ClusterState) -> Vec<Object> {
        self.stored_objects(state).into_iter().map(|object| self.with_image_of_root(object)).collect()
    }

    /// A version of its object with the image of the kept root, once the member has reported that.
    pub fn with_image_of_root(&self, object: Object) -> Object {
        match self.fulfilled() {
            Some(fulfilled) => earlier_images::settled(&object, fulfilled),
            None => object,
        }
    }

    /// Whether a rebuild was open, and the member has yet to report which root it has set aside.
    pub fn has_unknown_image(&self, state: &ClusterState) -> bool {
        self.fulfilled().is_none() && self.stored_objects(state).iter().any(earlier_images::is_uncertain)
    }

    fn fulfilled(&self) -> Option<Revision> {
        self.kept.retirement.as_ref()?.fulfilled
    }

    fn stored_objects(&self, state: &ClusterState) -> Vec<Object> {
        state.get(&Key::new(Self::OBJECTS_KIND, self.id())).map(Self::objects_in).unwrap_or_default()
    }

    /// The objects in a record of [`Self::OBJECTS_KIND`].
    pub fn objects_in(record: &Object) -> Vec<Object> {
        let prior: PriorObjects = record.spec.read().unwrap_or_default();
        prior.objects.into_iter().filter_map(|it| it.object).collect()
    }

    /// The request to give one of its parts to an object.
    pub fn request(&self, part: usize, usage: KeptUse) -> Option<KeptRestore> {
        Some(KeptRestore { record: self.id().to_owned(), volume: self.kept.volume(self.kept.parts.get(part)?), usage })
    }

    /// The change to other content, with its precondition.
    pub fn change_to(&self, next: &KeptData) -> (Expect, Change) {
        (Expect::unchanged(self.record), next.put())
    }

    /// The changes that drop both records, each with its precondition.
    pub fn forget(&self) -> [(Expect, Change); 2] {
        [KeptData::KIND, Self::OBJECTS_KIND]
            .map(|kind| (Expect::unchanged(self.record), Change::Forget { key: Key::new(kind, self.id()) }))
    }
}
