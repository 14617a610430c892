//! The projected state after the plan. Values are chosen against it, so that a chosen value does not collide with a
//! declared one.

use std::collections::BTreeMap;

use super::implied::features;
use super::merge::merge;
use super::spread::Spread;
use crate::context::{Mode, PlanInput};
use crate::rules::effective::assume_moved;
use crate::rules::ownership::is_left_alone;
use crate::scheduler::Load;
use seedbed_kinds::project_of;
use seedbed_model::{ClusterState, Config, Key, MemberName, Object, Spec};

/// The stored state overlaid with the declarations. It is computed on first use, because most plans choose no values.
#[derive(Default)]
pub struct Projected {
    state: Option<ClusterState>,
    /// What the plan has placed on each member so far.
    pub load: Load,
    /// The same for the instances that are spread.
    pub spread: Spread,
}

impl Projected {
    /// The state with all declarations.
    pub fn state(&mut self, input: &PlanInput<'_>) -> &ClusterState {
        self.state_and_load(input).0
    }

    /// The same together with the load.
    pub fn state_and_load(&mut self, input: &PlanInput<'_>) -> (&ClusterState, &Load) {
        (self.state.get_or_insert_with(|| with_declarations(input)), &self.load)
    }

    /// Records that an instance moves.
    pub fn move_to(&mut self, key: &Key, placements: &BTreeMap<MemberName, Config>, input: &PlanInput<'_>) {
        self.state(input);
        if let Some(object) = self.state.as_mut().and_then(|state| state.objects.get_mut(key)) {
            assume_moved(object, placements);
        }
    }

    /// Records the planned spec of an object.
    pub fn set(&mut self, key: &Key, spec: &Spec) {
        if let Some(object) = self.state.as_mut().and_then(|state| state.objects.get_mut(key)) {
            object.spec = spec.clone();
        }
    }
}

fn with_declarations(input: &PlanInput<'_>) -> ClusterState {
    let mut state = input.state.clone();
    for (key, declared) in input.wanted {
        if is_left_alone(declared, input.state.get(key)) {
            continue;
        }
        let object = state.objects.entry(key.clone()).or_insert_with(|| placeholder(key));
        object.spec = merge(&object.spec, None, &declared.spec, Mode::Merge);
        // Its default features decide in which project the references of its objects end.
        if let Some(config) =
            project_of(key).and_then(|it| features(&it, input.wanted, input.state, input.context.mode))
        {
            object.spec.set_config(&config);
        }
    }
    state
}

fn placeholder(key: &Key) -> Object {
    Object::blank(key.clone())
}
