//! The projected state after the plan. Values are chosen against it, so that a chosen value does not collide with a
//! declared one.

use std::collections::BTreeMap;

use super::implied::features;
use super::merge::merge;
use super::spread::Spread;
use crate::context::HostedBy;
use crate::context::{Mode, PlanInput};
use crate::overlay::Overlay;
use crate::rules::ownership::is_left_alone;
use crate::scheduler::Load;
use seedbed_kinds::Resource as _;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::{OtherObjects, project_of};
use seedbed_model::{ClusterState, Config, Key, MemberName, Object, ProjectName, Spec};

/// The stored state overlaid with the declarations. It is computed on first use, because most plans choose no values.
pub struct Projected<'a> {
    input: &'a PlanInput<'a>,
    overlay: Option<Overlay<'a>>,
    /// The specs that were planned for stored objects before that. They lack the keys that have left their declarations.
    planned: Vec<(Key, Spec)>,
    /// The configurations that were planned for projects.
    pub projects: BTreeMap<ProjectName, Config>,
    /// What the plan has placed on each member so far.
    pub load: Load,
    /// The same for the instances that are spread.
    pub spread: Spread,
}

impl<'a> Projected<'a> {
    /// The projection before the first object is compared.
    pub fn new(input: &'a PlanInput<'a>) -> Self {
        Self {
            input,
            overlay: None,
            planned: Vec::new(),
            projects: BTreeMap::new(),
            load: Load::default(),
            spread: Spread::default(),
        }
    }

    /// The state with all declarations, and the load.
    pub fn state_and_load(&mut self) -> (&ClusterState, &Load) {
        (self.overlay.get_or_insert_with(|| with_declarations(self.input, &self.planned)).state(), &self.load)
    }

    /// Records that an object moves.
    pub fn move_to(&mut self, key: &Key, placements: &BTreeMap<MemberName, Config>) {
        self.overlay.get_or_insert_with(|| with_declarations(self.input, &self.planned)).set_members(key, placements);
    }

    /// Records the planned spec of an object.
    pub fn set(&mut self, key: &Key, spec: &Spec) {
        self.projects.extend(project_of(key).map(|project| (project, spec.config())));
        if let Some(overlay) = &mut self.overlay {
            overlay.set_spec(key, spec.clone());
        } else if self.input.state.get(key).is_some_and(|stored| stored.spec != *spec) {
            self.planned.push((key.clone(), spec.clone()));
        }
    }
}

impl OtherObjects for Projected<'_> {
    fn state(&mut self) -> &ClusterState {
        self.state_and_load().0
    }
}

fn with_declarations<'a>(input: &PlanInput<'a>, planned: &[(Key, Spec)]) -> Overlay<'a> {
    let mut overlay = Overlay::of(input.state);
    for (key, declared) in input.wanted.iter().filter(|(key, it)| !is_left_alone(it, input.state.get(key))) {
        let mut spec = merge(overlay.spec(key).unwrap_or(&Spec::default()), None, &declared.spec, Mode::Merge);
        // Its default features decide in which project the references of its objects end.
        if let Some(config) =
            project_of(key).and_then(|it| features(&it, input.wanted, input.state, input.context.mode))
        {
            spec.set_config(&config);
        }
        overlay.set_spec(key, spec);
    }
    for (key, spec) in planned {
        overlay.set_spec(key, spec.clone());
    }
    for forward in replaced_forwards(input) {
        overlay.remove(&forward.key);
    }
    overlay
}

/// The forwards that are pruned or rolled back on LXD or Incus, where a deletion can make way for another forward with the same address.
fn replaced_forwards<'a>(input: &PlanInput<'a>) -> impl Iterator<Item = &'a Object> {
    let prunes = input.context.sync_policy.is_some_and(|policy| policy.prune.is_some());
    input.state.of_kind(NetworkForward::KIND).filter(move |forward| {
        let is_kept = forward.management.protect || input.held.contains_key(&forward.key);
        let is_owned =
            forward.management.source.is_some() && forward.management.source.as_deref() == input.context.source();
        let is_pruned = prunes && is_owned && !is_kept && !input.wanted.contains_key(&forward.key);
        input.hosts == HostedBy::Lxd && (is_pruned || input.removed.contains(&forward.key))
    })
}
