//! `rebuild_on`: a change of one of these keys replaces the root of an instance, as another image does.

use seedbed_kinds::Resource as _;
use seedbed_kinds::data::holds_data;
use seedbed_kinds::directives::{self, IMAGE, REBUILD};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::holders::guards::effective_config;
use seedbed_kinds::instance::{Instance, is_fingerprint};
use seedbed_model::{Change, ClusterState, Code, Declared, Finding, Object, Phase, ReasonCode, Spec, printable};

use crate::change::PlannedChange;
use crate::context::{HostedBy, PlanInput};
use crate::diff::subject::PlanFindings;
use crate::maintenance::held;
use crate::overlay::Overlay;
use crate::rules::ownership;

/// Gives a turn with a rebuild to each instance for which the changes touch such a key. `before` is the state without the renames
/// of the plan.
pub(super) fn add_turns(
    input: &PlanInput<'_>,
    before: &ClusterState,
    changes: &mut Vec<(PlannedChange, Change)>,
    findings: &mut PlanFindings,
) {
    let instances = input.state.of_kind(Instance::KIND);
    let watching: Vec<(&Object, &Spec)> =
        instances.filter_map(|instance| Some((instance, watching_declaration(instance, input)?))).collect();
    if watching.is_empty() {
        return;
    }
    let after =
        Overlay::before_removals(input.state, changes.iter().map(|(_, change)| change)).into_state().into_owned();
    for (instance, declared) in watching {
        let planned = changes.iter().map(|(planned, _)| planned).find(|planned| planned.key == instance.key);
        let stored_key = planned.map_or_else(|| instance.key.clone(), PlannedChange::stored_key);
        let Some((old, new)) = before.get(&stored_key).zip(after.get(&instance.key)) else { continue };
        let old_config = effective_config(old, &old.spec, before);
        let new_config = effective_config(new, &new.spec, &after);
        let keys = directives::rebuild_keys(declared);
        let changed = keys.into_iter().find(|key| old_config.value(key) != new_config.value(key));
        if changed.is_none() && !is_owed(instance, input.hosts) {
            continue;
        }
        if !directives::allows(declared, REBUILD) {
            findings.about(&instance.key, changed.map(|key| without_permission(instance, key, input)));
            continue;
        }
        let Some((_, put)) = PlannedChange::update_in(changes, instance) else { continue };
        let turn = InstanceTurn::of(&put.spec).filter(|turn| turn.rebuild.is_some());
        if turn.is_none() {
            let name = Some(declared.text(IMAGE)).filter(|name| !name.is_empty());
            let image = Some(name.unwrap_or(instance.spec.text(IMAGE)).to_owned());
            InstanceTurn { rebuild: image.clone(), earlier_image: image, ..InstanceTurn::default() }
                .write(&mut put.spec);
        }
    }
}

/// Whether a turn rebuilds because of these keys. The same image in a later manifest does not cancel it.
pub(super) fn has_caused(turn: &InstanceTurn, declared: &Spec) -> bool {
    turn.rebuild.is_some() && turn.rebuild == turn.earlier_image && !directives::rebuild_keys(declared).is_empty()
}

/// The declaration of an instance, if that has `rebuild_on` and the plan may act on it.
fn watching_declaration<'a>(instance: &'a Object, input: &PlanInput<'a>) -> Option<&'a Spec> {
    let declared = match input.wanted.get(&instance.key) {
        Some(declared) if ownership::is_left_alone(declared, Some(instance)) => return None,
        Some(declared) => &declared.spec,
        // A rollback gives an instance its earlier root, and no new one.
        None => instance.applied.as_ref().filter(|_| input.undone.is_none())?,
    };
    let may_change = !directives::rebuild_keys(declared).is_empty()
        && instance.phase != Phase::Deleting
        && holds_data(instance)
        && is_fingerprint(instance.spec.text(IMAGE))
        && !input.held.contains_key(&instance.key)
        && held::note(instance, &Declared::default(), input.state).is_none();
    may_change.then_some(declared)
}

/// An LXD or Incus stores no turn, so an apply that has ended before one leaves this condition.
fn is_owed(instance: &Object, hosts: HostedBy) -> bool {
    let mut placements = instance.placements.values();
    hosts == HostedBy::Lxd && placements.any(|placement| placement.condition.reason == ReasonCode::RebuildFailed)
}

fn without_permission(instance: &Object, key: &str, input: &PlanInput<'_>) -> Finding {
    let text = format!("{} has `{}` under `rebuild_on`, and allows no rebuild", instance.key, printable(key));
    let error = Code::ImpossibleChange.error(text).helping("add `rebuild: allow`, or remove `rebuild_on`");
    Finding { place: input.wanted.get(&instance.key).map(|declared| declared.at.clone()), ..error }
}
