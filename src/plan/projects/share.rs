//! One object in the limits and restrictions of its project, for those who follow changes one by one.

use std::collections::{BTreeMap, BTreeSet};

use super::allocation::Allocation;
use super::content::ProjectContent;
use super::{has_rules, restrictions};
use seedbed_kinds::project::Project;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{ClusterState, Config, Key, Object, ProjectName};

/// What an object takes of the limits of its project, and where it breaks its rules.
#[derive(Default)]
pub struct ProjectShare {
    /// By resource: the name of its limit without `limits.`.
    pub amounts: BTreeMap<String, u64>,
    /// One sentence each.
    pub violations: BTreeSet<String>,
}

impl ProjectShare {
    /// The share of an object in a project with this configuration. Of the state, it reads only its profiles and its member.
    pub fn of(object: &Object, config: &Config, state: &ClusterState) -> Self {
        let name: &ProjectName = &object.key.project;
        let mut project = Object::blank(Project::key(name.as_str()));
        project.spec.set_config(config);
        if !has_rules(&project.spec) {
            return Self::default();
        }
        let inherited = kinds::references(&object.key, &object.spec).into_iter().filter(kinds::profile::is_heritable);
        let inherited = inherited.map(|key| kinds::effective_key(&key, |_| Some(config.clone())));
        let related = inherited.chain(object.placements.keys().map(Key::member)).filter_map(|key| state.get(&key));
        let groups = state.of_kind(kinds::cluster_group::ClusterGroup::KIND).filter(|_| !object.placements.is_empty());
        let objects = related.chain(groups).chain([object]).map(|related| (related.key.clone(), related.clone()));
        let excerpt = ClusterState { objects: objects.collect(), ..ClusterState::default() };
        let content = ProjectContent { name: name.clone(), config: config.clone(), state: excerpt };
        let allocation = Allocation::of(&content);
        let mut violations = restrictions::violated(&content);
        violations.extend(allocation.without_amounts(&content, &|_| true));
        let forbidden = kinds::of(&object.key).map(|kind| kind.forbidden(config, &object.spec)).unwrap_or_default();
        violations.extend(forbidden.into_iter().map(|problem| format!("{}: {}", object.key, problem.message)));
        Self { amounts: allocation.amounts, violations }
    }
}
