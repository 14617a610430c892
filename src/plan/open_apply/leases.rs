//! Tells the members of a Seedbed cluster which running instances keep an outdated address until their restart.

use crate::change::{Action, PlannedChange};
use crate::context::{HostedBy, PlanInput};
use crate::overlay::Overlay;
use crate::rules::effective;
use seedbed_kinds::instance::{LeaseDigests, concerns_lease, outdates_lease, power};
use seedbed_model::{Change, ClusterState};

/// Records that in each such instance. `before` is the state without the renames of the plan.
pub(crate) fn mark(input: &PlanInput<'_>, before: &ClusterState, changes: &mut Vec<(PlannedChange, Change)>) {
    let is_relevant = |(planned, _): &(PlannedChange, Change)| {
        planned.action == Action::Update && planned.fields.iter().any(|field| concerns_lease(&field.path))
    };
    if input.hosts != HostedBy::Seedbed || !changes.iter().any(is_relevant) {
        return;
    }
    let all: Vec<&Change> = changes.iter().map(|(_, change)| change).collect();
    let reached = effective::reached(&all, input.state);
    let after = Overlay::before_removals(input.state, all).into_state().into_owned();
    let running = reached.iter().filter_map(|key| input.state.get(key)).filter(|instance| power::is_up(instance));
    for instance in running.filter(|instance| outdates_lease(&instance.key, before, &after)) {
        let Some((planned, put)) = PlannedChange::update_in(changes, instance) else { continue };
        LeaseDigests::record(&mut put.spec, &instance.key, before, &after);
        planned.restart_needed.push(instance.key.clone());
    }
}
