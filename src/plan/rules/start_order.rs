//! The order of starts after a plan: the names under `after` must exist, and form no cycle.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::context::PlanInput;
use crate::diff::subject::PlanFindings;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::instance::service::{AFTER, order};
use seedbed_model::{ApplyMode, ClusterState, Code, CollectMap as _, Declared, Key, Object, Phase, Spec};

/// See [`order::depths`]. A declaration takes the place of the stored spec.
pub fn depths(input: &PlanInput<'_>) -> Result<BTreeMap<Key, usize>, Vec<Key>> {
    let stored = input.state.of_kind(Instance::KIND).map(|object| (&object.key, &object.spec));
    let mut specs: BTreeMap<&Key, &Spec> = stored.collect_map();
    specs.extend(input.wanted.iter().map(|(key, declared)| (key, &declared.spec)));
    order::depths(&specs, &|key| exists(key, input))
}

/// The findings about `after` in the declared instances.
pub fn check(input: &PlanInput<'_>, findings: &mut PlanFindings) {
    let ordered: Vec<_> = input.wanted.iter().filter(|(_, declared)| declared.spec.0.contains_key(AFTER)).collect();
    if ordered.is_empty() {
        return;
    }
    for (key, declared) in ordered {
        for name in
            order::names(&declared.spec).filter(|name| order::meant(key, name, &|it| exists(it, input)).is_empty())
        {
            let text = format!("{key} starts after `{name}`, which neither exists nor is declared");
            // An instance that was deleted since must not keep every later plan from being applied.
            let is_stored = input.state.get(key).is_some_and(|stored| order::names(&stored.spec).any(|it| it == name));
            let finding = if is_stored { Code::InvalidOrder.warning(text) } else { Code::InvalidOrder.error(text) };
            findings.about(
                key,
                [finding.at(declared.place(&[AFTER])).helping("correct the name, or remove it from `after`")],
            );
        }
    }
    let is_as_stored = |key: &Key, it: &Declared| {
        input.state.get(key).is_some_and(|stored| order::names(&stored.spec).eq(order::names(&it.spec)))
    };
    if let Err(cycle) = depths(input)
        && let Some((key, declared)) =
            cycle.iter().filter_map(|key| input.wanted.get_key_value(key)).min_by_key(|(key, it)| is_as_stored(key, it))
    {
        findings.about(key, [order::cycle_finding(&cycle).at(declared.place(&[AFTER]))]);
    }
}

/// The instances whose turns cannot end now: those on silent members, and those that cannot start without them.
pub fn stuck(input: &PlanInput<'_>, depths: &BTreeMap<Key, usize>) -> BTreeSet<Key> {
    let (mut stuck, mut all) =
        (BTreeSet::new(), Vec::from_iter(input.state.of_kind(Instance::KIND).filter(|_| !input.offline.is_empty())));
    all.sort_by_key(|it| depths.get(&it.key));
    for Object { key, spec, placements, .. } in all {
        let is_unmet = |entry| {
            let named = order::meant(key, entry, &|it| exists(it, input));
            named.iter().filter(|it| stuck.contains(*it)).count() > order::spare(entry, named.len())
        };
        let spec = input.wanted.get(key).map_or(spec, |it| &it.spec);
        if input.offline.iter().any(|it| placements.contains_key(&it.member)) || order::names(spec).any(is_unmet) {
            stuck.insert(key.clone());
        }
    }
    stuck
}

/// The names under `after` of a stored instance that still mean an instance. An export has only these.
pub fn living_names<'a>(instance: &'a Object, exists: &dyn Fn(&Key) -> bool) -> Vec<&'a str> {
    order::names(&instance.spec).filter(|name| !order::meant(&instance.key, name, exists).is_empty()).collect()
}

/// A declaration with the stored `after`, if it differs from that only by the names of deleted instances. These hold nobody back.
pub fn with_stored_names<'a>(key: &Key, declared: &'a Declared, input: &PlanInput<'_>) -> Cow<'a, Declared> {
    let stored = input.state.get(key).and_then(|stored| Some((stored, stored.spec.0.get(AFTER)?)));
    let Some((stored, after)) = stored else { return Cow::Borrowed(declared) };
    let (living, mut declared) = (living_names(stored, &|key| exists(key, input)), Cow::Borrowed(declared));
    if living.len() < order::names(&stored.spec).count() && order::names(&declared.spec).eq(living) {
        declared.to_mut().spec.0.insert(AFTER.to_owned(), after.clone());
    }
    declared
}

/// The stored instances that start after a renamed one, each with the spec that has the new names.
pub fn after_renames<'a>(renames: &BTreeMap<&Key, &Key>, state: &'a ClusterState) -> Vec<(&'a Object, Spec)> {
    if renames.is_empty() {
        return Vec::new();
    }
    let exists = |key: &Key| state.get(key).is_some_and(|stored| stored.phase != Phase::Deleting);
    let instances = state.of_kind(Instance::KIND).filter(|it| it.phase != Phase::Deleting && !it.is_lost());
    instances.filter_map(|it| Some((it, order::renamed((&it.key, &it.spec), renames, &exists)?))).collect()
}

/// Whether the last declaration of an instance decides its `after`, so that other names would be drift.
pub fn is_declared(instance: &Object) -> bool {
    instance.management.apply == ApplyMode::Override
        && instance.applied.as_ref().is_some_and(|it| it.0.contains_key(AFTER))
}

fn exists(key: &Key, input: &PlanInput<'_>) -> bool {
    input.wanted.contains_key(key) || input.state.get(key).is_some_and(|stored| stored.phase != Phase::Deleting)
}
