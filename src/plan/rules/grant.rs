//! The permissions of a source: what an administrator has granted to it, and what only users may change.

use crate::kinds::source::{Source, SourceSpec};
use crate::kinds::tables::grant;
use crate::kinds::{Kind, Problem, Resource as _};
use crate::model::{Declared, Key, Object, Spec};
use crate::plan::context::PlanInput;

/// Everything in a declared object that exceeds the grant of this plan's source.
pub fn ungranted(key: &Key, declared: &Declared, input: &PlanInput<'_>) -> Vec<Problem> {
    unless_granted(input, || grant::required_grants(key, declared))
}

/// The same for the declared devices, as the plan would store them.
pub fn ungranted_devices(declared: &Declared, planned: &Spec, input: &PlanInput<'_>) -> Vec<Problem> {
    unless_granted(input, || grant::host_devices(&declared.spec, planned))
}

fn unless_granted(input: &PlanInput<'_>, required: impl FnOnce() -> Vec<Problem>) -> Vec<Problem> {
    let Some(source) = input.context.source() else { return Vec::new() };
    let object = input.state.get(&Source::key(source));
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
