//! The record of an object in its row, as JSON.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use seedbed_model::{Generation, Key, Management, Object, Phase, PlacementPolicy, Revision, Spec, Timestamp};

/// Everything of an object but its key and its placements.
#[derive(Serialize, Deserialize)]
pub(super) struct Record {
    uid: Revision,
    generation: Generation,
    phase: Phase,
    placement_policy: PlacementPolicy,
    spec: Spec,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    applied: Option<Spec>,
    #[serde(default, skip_serializing_if = "Management::is_default")]
    management: Management,
    #[serde(default, skip_serializing_if = "Revision::is_zero")]
    referred: Revision,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    references: BTreeSet<Key>,
    created_at: Timestamp,
    updated_at: Timestamp,
}

/// The same, borrowed for writing.
#[derive(PartialEq, Serialize)]
pub(super) struct RecordRef<'a> {
    uid: Revision,
    generation: Generation,
    phase: Phase,
    placement_policy: PlacementPolicy,
    spec: &'a Spec,
    #[serde(skip_serializing_if = "Option::is_none")]
    applied: &'a Option<Spec>,
    #[serde(skip_serializing_if = "is_unmanaged")]
    management: &'a Management,
    #[serde(skip_serializing_if = "Revision::is_zero")]
    referred: Revision,
    #[serde(skip_serializing_if = "has_none")]
    references: &'a BTreeSet<Key>,
    created_at: Timestamp,
    updated_at: Timestamp,
}

impl<'a> RecordRef<'a> {
    pub(super) fn of(object: &'a Object) -> Self {
        // A new field of the object must choose where it is stored.
        let Object {
            key: _,
            uid,
            generation,
            phase,
            placement_policy,
            spec,
            applied,
            management,
            referred,
            references,
            created_at,
            updated_at,
            placements: _,
        } = object;
        Self {
            uid: *uid,
            generation: *generation,
            phase: *phase,
            placement_policy: *placement_policy,
            spec,
            applied,
            management,
            referred: *referred,
            references,
            created_at: *created_at,
            updated_at: *updated_at,
        }
    }
}

impl Record {
    pub(super) fn into_object(self, key: Key) -> Object {
        let Self {
            uid,
            generation,
            phase,
            placement_policy,
            spec,
            applied,
            management,
            referred,
            references,
            created_at,
            updated_at,
        } = self;
        Object {
            key,
            uid,
            generation,
            phase,
            placement_policy,
            spec,
            applied,
            management,
            referred,
            references,
            created_at,
            updated_at,
            placements: BTreeMap::new(),
        }
    }
}

// serde passes a reference to the field, which is itself a reference.
fn is_unmanaged(management: &&Management) -> bool {
    management.is_default()
}

fn has_none(references: &&BTreeSet<Key>) -> bool {
    references.is_empty()
}
