//! Keys that the key table lacks. A server takes those that it has stored, and a newer one may take any.

use std::collections::BTreeMap;

use crate::info::Info;
use seedbed_kinds::{self as kinds, Problem};
use seedbed_model::{
    ClusterState, Code, CollectMap as _, Declared, Desired, Finding, Key, Object, ProjectName, Severity,
};
use seedbed_plan::Plan;

/// Leaves unknown keys to the plan, which knows what the server has stored. A manifest that fails anyway lists them with its
/// other errors.
pub(crate) fn leave_to_plan(findings: &mut Vec<Finding>, info: &Info) {
    // These entries do not reach the plan.
    let is_of_joiner =
        |it: &Finding| it.place.as_ref().is_some_and(|at| at.pointer.starts_with("/cluster/member_config"));
    let is_unknown = |it: &Finding| it.code == Code::UnknownKey && !is_of_joiner(it);
    // The products take features over from each other.
    for finding in findings.iter_mut().filter(|it| info.is_newer() && it.code == Code::ProductLacksKey) {
        finding.severity = Severity::Warning;
        finding.help.push(newer(info));
    }
    if info.is_newer() || findings.iter().all(|it| is_unknown(it) || !it.is_error()) {
        findings.retain(|it| !is_unknown(it));
    }
}

/// A finding for each unknown key that a plan would add to an object: a warning for a newer server, and otherwise an error.
pub fn unknown(plan: &Plan, desired: &Desired, state: &ClusterState, info: &Info) -> Vec<Finding> {
    let changed: BTreeMap<Key, Option<&Object>> =
        plan.changes.iter().map(|change| (change.key.unlocated(), state.get(&change.stored_key()))).collect_map();
    let of_object = |(key, declared): (&Key, &Declared)| {
        // A project without the feature declares the objects of the default project.
        let of_default = || changed.get(&Key { project: ProjectName::default(), ..key.unlocated() });
        let stored = changed.get(&key.unlocated()).or_else(|| of_default().filter(|_| state.get(key).is_none()))?;
        let problems = kinds::check(kinds::of(key)?, key, &declared.spec, &declared.members, &declared.here);
        let is_new = |it: &Problem| it.code == Code::UnknownKey && stored.is_none_or(|stored| !has(stored, &it.path));
        Some(
            problems
                .into_iter()
                .filter(is_new)
                .map(|problem| finding(key, declared, problem, info))
                .collect::<Vec<_>>(),
        )
    };
    desired.objects.iter().filter_map(of_object).flatten().collect()
}

fn has(stored: &Object, path: &[String]) -> bool {
    match path {
        [devices, device, name] if devices == "devices" => {
            stored.spec.0.get(devices).is_some_and(|all| all[device].get(name).is_some())
        }
        [.., name] => {
            stored.spec.config().contains_key(name) || stored.placements.values().any(|it| it.config.contains_key(name))
        }
        [] => false,
    }
}

fn finding(key: &Key, declared: &Declared, Problem { message, note, help, path, .. }: Problem, info: &Info) -> Finding {
    let finding = match info.is_newer() {
        true => Code::UnknownKey.warning(format!("{key}: {message}; {}", newer(info))),
        false => Code::UnknownKey.error(format!("{key}: {message}")),
    };
    Finding { note, help, ..finding.at(declared.place(&path)) }
}

fn newer(info: &Info) -> String {
    format!("{} is newer than the key table of this program, so the server decides", info.display_name())
}
