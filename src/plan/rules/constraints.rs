//! Changes that depend on other objects.

use std::collections::BTreeSet;

use crate::context::WantedObjects;
use seedbed_kinds::{self as kinds, Problem, has_feature};
use seedbed_model::{ClusterState, Code, Config, Key, Spec, suggest};

/// The reasons why the state of other objects forbids this change.
pub fn refuse(key: &Key, old: &Spec, new: &Spec, state: &ClusterState, wanted: &WantedObjects<'_>) -> Vec<Problem> {
    let lost = kinds::lost_companion(key, old, new);
    let lost = lost.filter(|lost| state.get(lost).is_some_and(|object| object.management.protect));
    let protected = |lost: Key| {
        let text = format!("{lost} would be deleted, and is protected");
        Problem::in_value(Code::ImpossibleChange, &["config"], text)
            .helping(format!("to remove the protection: {}", suggest!("protect {} --off", lost)))
    };
    let mut problems: Vec<Problem> = lost.map(protected).into_iter().collect();
    let Some(name) = kinds::project_of(key) else { return problems };
    let (old, new) = (old.config(), new.config());
    let companion = kinds::companion(key);
    let is_in_it = |other: &Key| other.project == name && Some(other) != companion.as_ref();
    let Some(inhabitant) = state.objects.keys().chain(wanted.keys()).find(|other| is_in_it(other)) else {
        return problems;
    };
    let problem = |feature: &str| {
        let text = format!("`{feature}` can only be changed on empty projects, and {inhabitant} is in this one");
        let stays = if has_feature(&old, feature) { "true" } else { "false" };
        Problem::in_value(Code::ImpossibleChange, &["config", feature], text)
            .helping(format!("to leave it as it is, declare it: {feature}: {stays}"))
    };
    // A feature separates a project from the default one, so enabling it there moves nothing.
    let matters = |feature: &&str| !(name.is_default() && has_feature(&new, feature));
    problems.extend(changed_features(&old, &new).into_iter().filter(matters).map(problem));
    problems
}

/// The features in which two configurations of a project differ. A feature that is left out is disabled.
pub fn changed_features<'a>(old: &'a Config, new: &'a Config) -> BTreeSet<&'a str> {
    let names = old.keys().chain(new.keys()).filter(|name| name.starts_with("features."));
    names.map(String::as_str).filter(|name| has_feature(old, name) != has_feature(new, name)).collect()
}
