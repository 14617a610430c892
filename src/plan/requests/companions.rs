//! Companions: objects that are created and deleted together with another one. A project with profiles of its own
//! always has a default profile.

use std::collections::BTreeMap;

use super::ApiRequest;
use seedbed_kinds as kinds;
use seedbed_model::{Change, PlacementPolicy, Put, Spec, Stage};

/// Creates the companion that the object has from now on, unless it exists.
pub fn gained(request: &ApiRequest<'_>, spec: &Spec) -> Option<Change> {
    let (key, spec) = kinds::of(request.key)?.implied(request.key, spec)?;
    let (placement_policy, stage) = (PlacementPolicy::Record, Stage::Live);
    let (references, placements) = (kinds::references(&key, &spec), BTreeMap::new());
    let is_new = request.state.get(&key).is_none();
    is_new.then_some(Change::Put(Put {
        key,
        placement_policy,
        stage,
        spec,
        applied: None,
        management: None,
        references,
        placements,
    }))
}

/// Deletes the companion that the object loses by the change from `old` to `new`.
pub fn lost(request: &ApiRequest<'_>, old: &Spec, new: &Spec) -> Option<Change> {
    let companion = kinds::lost_companion(request.key, old, new)?;
    request.state.get(&companion).map(|object| Change::Delete { key: object.key.clone() })
}
