//! The projected state after the plan. Values are chosen against it, so that a chosen value does not collide with a
//! declared one.

use std::collections::BTreeMap;

use super::implied::features;
use super::merge::merge;
use super::spread::Spread;
use crate::context::{Mode, PlanInput};
use crate::overlay::Overlay;
use crate::rules::ownership::is_left_alone;
use crate::scheduler::Load;
use seedbed_kinds::{OtherObjects, project_of};
use seedbed_model::{ClusterState, Config, Key, MemberName, Spec};

/// The stored state overlaid with the declarations. It is computed on first use, because most plans choose no values.
pub struct Projected<'a> {
    input: &'a PlanInput<'a>,
    overlay: Option<Overlay<'a>>,
    /// What the plan has placed on each member so far.
    pub load: Load,
    /// The same for the instances that are spread.
    pub spread: Spread,
}

impl<'a> Projected<'a> {
    /// The projection before the first object is compared.
    pub fn new(input: &'a PlanInput<'a>) -> Self {
        Self { input, overlay: None, load: Load::default(), spread: Spread::default() }
    }

    /// The state with all declarations, and the load.
    pub fn state_and_load(&mut self) -> (&ClusterState, &Load) {
        (self.overlay.get_or_insert_with(|| with_declarations(self.input)).state(), &self.load)
    }

    /// Records that an object moves.
    pub fn move_to(&mut self, key: &Key, placements: &BTreeMap<MemberName, Config>) {
        self.overlay.get_or_insert_with(|| with_declarations(self.input)).set_members(key, placements);
    }

    /// Records the planned spec of an object.
    pub fn set(&mut self, key: &Key, spec: &Spec) {
        self.overlay.iter_mut().for_each(|overlay| overlay.set_spec(key, spec.clone()));
    }
}

impl OtherObjects for Projected<'_> {
    fn state(&mut self) -> &ClusterState {
        self.state_and_load().0
    }
}

fn with_declarations<'a>(input: &PlanInput<'a>) -> Overlay<'a> {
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
    overlay
}
