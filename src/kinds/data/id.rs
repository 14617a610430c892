//! The identity of a root or a volume.
//!
//! It is the uid and the name of the object for which the data was created. An object that takes the data over stores both, as
//! the objects of all releases do. So the objects in the history and in backups of the database have their ids too.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::fields::{self, IDENTITY, LINEAGE, ORIGIN, Predecessor};
use super::root::{INSTANCE, RootOrigin, machine_name};
use super::state::{DataState, InstanceIdentity};
use crate::custom_volume::VolumeName;
use sha2::{Digest, Sha256};

use crate::follow_up::{FOLLOW_UP, FollowUp};
use data_encoding::HEXLOWER;
use seedbed_model::{ClusterState, Key, Object, Phase, Revision, Spec};

/// Renames, moves, failovers, rebuilds and restores in place keep it. A copy gets a new one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DataId(String);

impl DataId {
    /// The id of an instance or a volume; `None` for any other object.
    pub fn of(object: &Object) -> Option<Self> {
        Self::in_spec(&object.key, object.uid, &object.spec)
    }

    /// The same for an object that is not stored yet.
    pub fn in_spec(key: &Key, uid: Revision, spec: &Spec) -> Option<Self> {
        let (name, uid) = if key.kind.as_str() == INSTANCE {
            inherited_identity(spec).unwrap_or_else(|| (machine_name(key), uid))
        } else {
            VolumeName::of(key)?;
            Predecessor::first(spec).map_or_else(|| (key.to_string(), uid), |first| (first.key.to_string(), first.uid))
        };
        // All objects that one entry creates have the same uid.
        Some(Self(HEXLOWER.encode(&Sha256::digest(format!("{uid} {name}"))[..8])))
    }

    /// Whether the objects of a key's kind have an id.
    pub fn applies_to(key: &Key) -> bool {
        key.kind.as_str() == INSTANCE || VolumeName::of(key).is_some()
    }
}

impl fmt::Display for DataId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

/// The first name and uid in the spec of an instance that has taken them over from another one.
pub(crate) fn inherited_identity(spec: &Spec) -> Option<(String, Revision)> {
    if spec.0.contains_key(IDENTITY) {
        return fields::read(spec, IDENTITY).map(|identity: InstanceIdentity| (identity.name, identity.uid));
    }
    match fields::read(spec, ORIGIN)? {
        RootOrigin::Renamed { first, first_name, .. } => Some((first_name, first)),
        RootOrigin::Copy { .. } => None,
    }
}

/// Whether the object with this spec has taken its data over from another one.
pub fn has_lineage(spec: &Spec) -> bool {
    spec.0.contains_key(LINEAGE)
}

/// The fields of the stored spec that describe an object's files, and mean nothing without them.
pub fn fields_of_data(key: &Key) -> Vec<&'static str> {
    let Some(kind) = crate::of(key).filter(|_| DataId::applies_to(key)) else { return Vec::new() };
    [&fields::ALL[..], &["snapshots", FOLLOW_UP], kind.handling().of_data].concat()
}

/// Whether an object has files that may be nowhere else. One that takes files over has them before its member has reported.
pub fn holds_data(object: &Object) -> bool {
    let is_copied = || matches!(FollowUp::of(&object.spec), Some(FollowUp::Replaces { terms: None, .. }));
    DataId::applies_to(&object.key) && (object.may_hold_data() || has_lineage(&object.spec) && !is_copied())
}

/// The object that has each id, among those that are not being deleted. During a move it is the one that users refer to.
pub fn holders(state: &ClusterState) -> BTreeMap<DataId, &Object> {
    let mut holders = BTreeMap::new();
    for object in state.objects.values().filter(|object| object.phase != Phase::Deleting) {
        let Some(id) = DataId::of(object) else { continue };
        let is_second = matches!(
            FollowUp::of(&object.spec),
            Some(FollowUp::ReplacedBy(_) | FollowUp::Replaces { terms: Some(_), .. })
        );
        if !(is_second && holders.contains_key(&id)) {
            holders.insert(id, object);
        }
    }
    holders
}

/// The copy to which a volume is being moved.
pub fn copy_of<'a>(volume: &Object, state: &'a ClusterState) -> Option<&'a Object> {
    let FollowUp::ReplacedBy(copy) = FollowUp::of(&volume.spec)? else { return None };
    state
        .get(&copy)
        .filter(|copy| ![volume.phase, copy.phase].contains(&Phase::Deleting) && FollowUp::is_open(&copy.spec))
}

/// The earlier holders of an object's data, the oldest first.
pub fn predecessors(object: &Object) -> Vec<Predecessor> {
    fields::read(&object.spec, LINEAGE).unwrap_or_default()
}

/// Whether an object is the one with this key and uid, or has its data. The member in a key may have been renamed since.
pub fn includes(object: &Object, key: &Key, uid: Revision) -> bool {
    through(object).iter().any(|it| it.uid == uid && it.key.unlocated() == key.unlocated())
}

/// Gives an object of LXD or Incus, which store no uids, its `earlier` holders and the id of data that was created as `first`.
pub fn set_origin(object: &mut Object, first: &Predecessor, earlier: &[Predecessor]) {
    let is_instance = object.key.kind.as_str() == INSTANCE;
    DataState::edit(&mut object.spec, |data| {
        data.lineage = [std::slice::from_ref(first), earlier].concat();
        if is_instance {
            let name = machine_name(&first.key);
            data.identity =
                Some(InstanceIdentity { uid: first.uid, name, trigger: None, is_waiting: false, replaces: None });
        }
    });
}

/// The predecessors of an object, and then the object itself.
pub fn through(object: &Object) -> Vec<Predecessor> {
    [predecessors(object), vec![Predecessor { key: object.key.clone(), uid: object.uid }]].concat()
}
