//! The record of an object in its row, as JSON.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::packed::{PackedObject, SpecText};
use seedbed_model::{Generation, Key, Management, Object, Phase, PlacementPolicy, Revision, Spec, Timestamp};

/// Everything of an object but its key and its placements, with specs of the type `S`.
#[derive(Deserialize)]
pub(super) struct Record<S> {
    uid: Revision,
    generation: Generation,
    phase: Phase,
    placement_policy: PlacementPolicy,
    spec: S,
    applied: Option<S>,
    #[serde(default)]
    management: Management,
    #[serde(default)]
    referred: Revision,
    #[serde(default)]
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
    spec: &'a SpecText,
    #[serde(skip_serializing_if = "Option::is_none")]
    applied: &'a Option<SpecText>,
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
    pub(super) fn of(PackedObject { bare, spec, applied }: &'a PackedObject) -> Self {
        // A new field of the object must choose where it is stored.
        let Object {
            key: _,
            uid,
            generation,
            phase,
            placement_policy,
            spec: _,
            applied: _,
            management,
            referred,
            references,
            created_at,
            updated_at,
            placements: _,
        } = bare;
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

impl Record<Spec> {
    pub(super) fn into_object(self, key: Key) -> Object {
        let (bare, spec, applied) = self.into_parts(key);
        Object { spec, applied, ..bare }
    }
}

impl Record<SpecText> {
    pub(super) fn into_packed(self, key: Key) -> PackedObject {
        let (bare, spec, applied) = self.into_parts(key);
        PackedObject { bare, spec, applied }
    }
}

impl<S> Record<S> {
    /// The object without its specs, its spec, and its declaration.
    fn into_parts(self, key: Key) -> (Object, S, Option<S>) {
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
        let bare = Object {
            key,
            uid,
            generation,
            phase,
            placement_policy,
            spec: Spec::default(),
            applied: None,
            management,
            referred,
            references,
            created_at,
            updated_at,
            placements: BTreeMap::new(),
        };
        (bare, spec, applied)
    }
}

// serde passes a reference to the field, which is itself a reference.
fn is_unmanaged(management: &&Management) -> bool {
    management.is_default()
}

fn has_none(references: &&BTreeSet<Key>) -> bool {
    references.is_empty()
}
