//! Drift: changes that were made after the last apply without a manifest. It is the plan of the last applied
//! declarations against the stored state.
//!
//! Since a plan is empty after an apply, every change in that plan was made later.

use std::collections::BTreeMap;

use super::change::PlannedChange;
use super::compute::{plan, preview};
use super::context::Context;
use super::diff::declared_configs::{DeclaredConfigs, is_of_members};
use super::diff::implied::stored_features;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::{Rng, effective_key};
use seedbed_model::{ClusterState, CollectMap as _, Declared, Desired, Key, Object, Phase, Policy};

/// The result of comparing objects with their last applied declarations.
#[derive(Default)]
pub struct DriftComparison {
    /// The changes that restore the declarations; their `before` is the current value. Those of an object in `refused` cannot
    /// be applied.
    pub changes: Vec<PlannedChange>,
    /// The objects whose declaration cannot be planned any more, each with the first error. They may differ in further fields.
    pub refused: BTreeMap<Key, String>,
}

/// The changes that restore the last applied declarations of these objects; their `before` is the current value.
/// Undeclared objects have no drift, and neither have objects that are being removed.
pub fn drift<'a>(
    objects: impl Iterator<Item = &'a Object>,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Vec<PlannedChange> {
    compare_with_declarations(objects, state, context, rng).changes
}

/// The same, with the objects for which no plan can be made.
pub fn compare_with_declarations<'a>(
    objects: impl Iterator<Item = &'a Object>,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> DriftComparison {
    let desired = last_desired(objects, state);
    if let Ok(plan) = plan(&desired, state, context, rng) {
        return DriftComparison { changes: plan.changes, refused: BTreeMap::new() };
    }
    // An object that can no longer be declared must not hide the drift of the others, nor its own.
    let mut comparison = DriftComparison::default();
    for (key, declared) in desired.objects {
        let alone = Desired { objects: [(key.clone(), declared)].into() };
        let mut plan = preview(&alone, state, context, rng);
        if let Some(error) = plan.barred.first() {
            comparison.refused.insert(key, error.message.clone());
            plan.changes.retain(has_differences);
        }
        comparison.changes.extend(plan.changes);
    }
    comparison
}

fn has_differences(change: &PlannedChange) -> bool {
    !change.fields.is_empty() || change.members.iter().any(|row| !row.fields.is_empty())
}

/// The last applied declarations of these objects.
pub fn last_desired<'a>(objects: impl Iterator<Item = &'a Object>, state: &ClusterState) -> Desired {
    // A project without this feature uses the object of the default project, for which this declaration was not meant.
    let is_effective =
        |object: &&Object| effective_key(&object.key, |project| stored_features(project, state)) == object.key;
    let declared = objects.filter(is_effective).filter_map(|object| Some((object.key.clone(), last_declared(object)?)));
    Desired { objects: declared.collect_map() }
}

/// The last applied declaration of one object; empty when it has none.
pub fn last_desired_of(object: &Object) -> Desired {
    Desired { objects: last_declared(object).map(|declared| (object.key.clone(), declared)).into_iter().collect_map() }
}

fn last_declared(object: &Object) -> Option<Declared> {
    let is_leaving =
        object.phase == Phase::Deleting || matches!(FollowUp::of(&object.spec), Some(FollowUp::ReplacedBy(_)));
    let applied = object.applied.as_ref().filter(|_| !is_leaving)?;
    let DeclaredConfigs { mut members, here } = DeclaredConfigs::read(Some(applied));
    for (member, own) in here {
        let all = members.remove(&member).unwrap_or_default().overlaid(&own);
        members.insert(member, all);
    }
    // Members that have left cannot drift.
    members.retain(|member, _| member.is_every() || object.placements.contains_key(member));
    let mut spec = applied.clone();
    spec.0.retain(|field, value| !is_of_members(field, value));
    // Objects with the modes `if-not-present` and `ignore` cannot drift.
    let policy =
        Policy { apply: Some(object.management.apply), protect: None, delete: Some(object.management.may_delete) };
    Some(Declared { spec, members, policy, ..Declared::default() })
}
