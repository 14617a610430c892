//! The permissions of a source: what an administrator has granted to it, and what only users may change.

use crate::context::PlanInput;
use crate::diff::implied::{features, stored_features};
use seedbed_kinds::source::{SourceKind, SourceSpec};
use seedbed_kinds::tables::grant;
use seedbed_kinds::{self as kinds, Kind, Problem, Resource as _};
use seedbed_model::{Declared, Key, Object, Spec};

/// Everything in a declared object that exceeds the grant of this plan's source.
pub fn ungranted(key: &Key, declared: &Declared, input: &PlanInput<'_>) -> Vec<Problem> {
    unless_granted(input, || grant::required_grants(key, declared))
}

/// The same for what only shows in the object as the plan would store it: its devices, those that it begins to inherit, and
/// restrictions that it loses.
pub fn ungranted_effects(key: &Key, declared: &Declared, planned: &Spec, input: &PlanInput<'_>) -> Vec<Problem> {
    unless_granted(input, || {
        let stored = input.state.get(key).map(|object| &object.spec);
        let mut problems = grant::host_devices(&declared.spec, planned);
        if let Some((old, new)) = stored.map(|stored| (stored.config(), planned.config())) {
            problems.extend(grant::loosened(&old, &new));
            problems.extend(grant::dropped_safeguards(&old, &new));
        }
        let known = stored.map(|stored| kinds::references(key, stored)).unwrap_or_default();
        for named in kinds::references(key, planned).difference(&known) {
            let after =
                kinds::effective_key(named, |name| features(name, input.wanted, input.state, input.context.mode));
            // A project that is held stays as it is, whatever the plan declares.
            let as_stored = stored_features(&named.project, input.state);
            let before = as_stored.map(|config| kinds::effective_key(named, |_| Some(config.clone())));
            let possible = before.iter().filter(|before| **before != after).chain([&after]);
            let used = possible.filter_map(|key| input.state.get(key));
            problems.extend(used.flat_map(|used| grant::inherited_devices(&used.key, &used.spec)));
        }
        problems
    })
}

fn unless_granted(input: &PlanInput<'_>, required: impl FnOnce() -> Vec<Problem>) -> Vec<Problem> {
    let Some(source) = input.context.source() else { return Vec::new() };
    let object = input.state.get(&SourceKind::key(source));
    let grants = object.and_then(|object| serde_json::from_value::<SourceSpec>(object.spec.0.clone().into()).ok());
    if grants.is_some_and(|spec| spec.may_be_raw()) {
        return Vec::new();
    }
    let help = format!("to give everyone who may change {source} root access: seedbed source set {source} --allow-raw");
    required().into_iter().map(|problem| problem.helping(help.clone())).collect()
}

/// The reasons why no source may change the object in this way; empty when a user applies the plan.
pub fn reserved_for_users(
    kind: &dyn Kind,
    stored: Option<&Object>,
    spec: &Spec,
    input: &PlanInput<'_>,
) -> Vec<Problem> {
    match input.context.source() {
        Some(_) => kind.beyond_sources(stored.map(|object| &object.spec), spec),
        None => Vec::new(),
    }
}
