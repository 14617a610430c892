//! A project with all that is in it, before or after changes.

use std::collections::BTreeMap;

use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_kinds::instance::{Expanded, Instance, InstanceSpec, expand_with};
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::value::read_size;
use seedbed_kinds::{Resource as _, effective_key};
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Config, Key, MemberName, Object, Phase, ProjectName, ReadSet,
};

/// A project and its objects. Those that are being removed no longer count.
pub struct ProjectContent {
    pub(super) name: ProjectName,
    pub(super) config: Config,
    /// Its objects, and those of the cluster that decide about them. Only keys and specs are kept.
    pub(super) state: ClusterState,
    /// The members of each object.
    pub(super) members: BTreeMap<Key, Vec<MemberName>>,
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
        let staying = state.objects.values().filter(|it| it.phase != Phase::Deleting && reads.covers(&it.key));
        let mut all: BTreeMap<_, (_, Vec<_>)> = staying
            .map(|it| (&it.key, (&it.spec, it.assigned().map(|(member, _)| member.clone()).collect())))
            .collect_map();
        for change in changes {
            match change {
                Change::Put(put) => all.insert(&put.key, (&put.spec, put.placements.keys().cloned().collect())),
                Change::Delete { key } | Change::Forget { key } => all.remove(key),
                Change::ForgetMember { .. } | Change::Remember { .. } | Change::RenameMember { .. } => None,
            };
        }
        let (mut state, mut members) = (ClusterState::default(), BTreeMap::new());
        for (key, (spec, placed)) in all {
            state.objects.insert(key.clone(), Object { spec: spec.clone(), ..Object::blank(key.clone()) });
            members.insert(key.clone(), placed);
        }
        let config = state.get(&Project::key(name.as_str()))?.spec.config();
        Some(Self { name: name.clone(), config, state, members })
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
