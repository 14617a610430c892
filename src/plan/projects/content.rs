//! A project with all that is in it, before or after changes.

use crate::overlay::Overlay;
use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_kinds::instance::{Expanded, Instance, InstanceSpec, expand_with};
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::value::read_size;
use seedbed_kinds::{Resource as _, effective_key};
use seedbed_model::{Change, ClusterState, Config, Key, Object, Phase, ProjectName, ReadSet};

/// A project and its objects. Those that are being removed no longer count.
pub struct ProjectContent {
    pub(super) name: ProjectName,
    pub(super) config: Config,
    /// Its objects, and those of the cluster that decide about them.
    pub(super) state: ClusterState,
}

impl ProjectContent {
    /// The state that it is made from.
    pub fn read_set(name: &ProjectName) -> ReadSet {
        ReadSet {
            keys: [Project::key(name.as_str())].into(),
            kinds: [Profile::KIND, Key::MEMBER, ClusterGroup::KIND].map(Into::into).into(),
            projects: [name.clone()].into(),
            ..ReadSet::default()
        }
    }

    /// The project as the changes would leave it; `None` when there would be none.
    pub fn after(name: &ProjectName, state: &ClusterState, changes: &[&Change]) -> Option<Self> {
        let reads = Self::read_set(name);
        let state = Overlay::excerpt(state, changes, &|it| it.phase != Phase::Deleting && reads.covers(&it.key));
        let config = state.get(&Project::key(name.as_str()))?.spec.config();
        Some(Self { name: name.clone(), config, state })
    }

    /// The limit for a resource, such as `memory`.
    pub fn limit(&self, resource: &str) -> Option<u64> {
        read_size(self.config.value(&format!("limits.{resource}"))?)
    }

    /// Its own objects of a kind.
    pub(super) fn of_kind(&self, kind: &'static str) -> impl Iterator<Item = &Object> {
        self.state.of_kind(kind).filter(|object| object.key.project == self.name)
    }

    /// Its instances with what they inherit.
    pub(super) fn instances(&self) -> impl Iterator<Item = (&Key, Expanded)> {
        let profile = move |name: &String| {
            let key = effective_key(&Key::in_project(Profile::KIND, &self.name, name), |_| Some(self.config.clone()));
            self.state.get(&key).map(|profile| &profile.spec)
        };
        let expanded = move |spec: InstanceSpec| expand_with(&spec, spec.profiles.iter().filter_map(profile));
        self.of_kind(Instance::KIND).map(move |it| (&it.key, it.spec.read().map(expanded).unwrap_or_default()))
    }
}
