//! Records and other stored objects as parts of an entry: preconditions, changes, and specs as types. Whole manifests
//! go through `plan`.

use std::collections::BTreeMap;

use crate::error::store_failed;
use seedbed_api::ApiError;
use seedbed_kinds as kinds;
use seedbed_model::{
    Change, Config, Expect, Finding, Key, MemberName, Object, Phase, PlacementPolicy, Put, Spec, Stage, decode, suggest,
};
use seedbed_store::Store;

/// The precondition that an object has not changed since it was read.
pub fn unchanged(object: &Object) -> Expect {
    Expect::unchanged(object)
}

/// The precondition that an object does not exist.
pub fn absent(key: &Key) -> Expect {
    Expect::absent(key.clone())
}

/// Refuses to remove a protected object.
pub fn not_protected(object: &Object) -> Result<(), ApiError> {
    if !object.management.protect {
        return Ok(());
    }
    Err(ApiError::new(
        403,
        format!("{} is protected; to remove the protection: {}", object.key, suggest!("protect {} --off", object.key)),
    ))
}

/// The change that stores a record.
pub fn record(key: Key, spec: Spec) -> Change {
    let (placement_policy, stage) = (PlacementPolicy::Record, Stage::Live);
    let (references, placements) = (kinds::references(&key, &spec), Default::default());
    Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
}

/// Validates the spec of a new record, and returns its stored form.
///
/// # Errors
/// 400 with everything that is wrong.
pub fn validated(key: &Key, spec: Spec) -> Result<Spec, ApiError> {
    validated_over(key, spec, None)
}

/// The same for an existing record. Fields that a newer version has stored are kept.
///
/// # Errors
/// 400 with everything that is wrong.
pub fn revalidated(object: &Object, spec: Spec) -> Result<Spec, ApiError> {
    validated_over(&object.key, spec, Some(&object.spec))
}

fn validated_over(key: &Key, spec: Spec, held: Option<&Spec>) -> Result<Spec, ApiError> {
    kinds::admit(key, &spec, held).map_err(|problems| {
        let texts: Vec<&str> = problems.iter().map(|problem| problem.message.as_str()).collect();
        let text = texts.join("; ");
        let findings = problems.iter().map(|problem| Finding::error(problem.code, problem.message.clone()));
        ApiError::bad_request(text).with_findings(findings.collect())
    })
}

/// The change that stores an existing object with other content, in the phase that it is in.
pub fn revised(object: &Object, spec: Spec, placements: BTreeMap<MemberName, Config>) -> Change {
    let stage = match object.phase {
        Phase::Pending => Stage::Define,
        Phase::Creating | Phase::Created | Phase::Errored | Phase::Deleting => Stage::Live,
    };
    Change::Put(Put {
        key: object.key.clone(),
        placement_policy: object.placement_policy,
        stage,
        references: kinds::references(&object.key, &spec),
        spec,
        applied: None,
        management: None,
        placements,
    })
}

/// A typed spec in its stored form.
pub fn spec_of(typed: &impl serde::Serialize) -> Result<Spec, ApiError> {
    Spec::of(typed).map_err(|cause| ApiError::failed(format!("a record cannot be written: {cause}")))
}

/// A stored spec as its type.
pub fn typed<T: serde::de::DeserializeOwned>(object: &Object) -> Result<T, ApiError> {
    object.spec.read().map_err(|cause| unreadable(&object.key, &cause))
}

/// Reads a record that may be large from the store, directly as its type.
pub fn read_large<T: serde::de::DeserializeOwned>(store: &Store, key: &Key) -> Result<Option<T>, ApiError> {
    let text = store.spec_text(key).map_err(store_failed)?;
    text.map(|text| decode::text(&text)).transpose().map_err(|cause| unreadable(key, &cause))
}

fn unreadable(key: &Key, cause: &serde_json::Error) -> ApiError {
    ApiError::failed(format!("{key} cannot be read ({cause}): a newer version may have written it"))
}
