//! Rollouts of restarts, rebuilds and changed files: the instances take turns, in waves.
//!
//! The plan gives each instance a [`InstanceTurn`]. Its member starts the turn when the instances of earlier waves have none left,
//! and ends it when the instance is ready. A failure keeps its turn, and so stops the later waves.

use crate::rules::order::in_natural_order;
use data_encoding::HEXLOWER;
use seedbed_kinds::instance::service::{FILES, HEALTH, files};
use seedbed_kinds::instance::{
    Expanded, LeaseDigests, PowerState, expanded, is_fingerprint, is_read_at_start, is_read_at_start_on_lxd,
    outdates_lease, power,
};
use sha2::{Digest as _, Sha256};

use super::canary::instance_waves;
use super::earlier;
use super::interrupted;
pub use super::interrupted::{has_passed, is_interrupted};
use super::rebuild_keys;
use crate::change::{FieldChange, Impact, PlannedChange, WAVE, unchanged};
use crate::context::{HostedBy, PlanInput};
use crate::diff::subject::PlanFindings;
use crate::maintenance::held;
use crate::overlay::Overlay;
use crate::rules::{effective, start_order};
use seedbed_kinds::Problem;
use seedbed_kinds::data::holds_data;
use seedbed_kinds::directives::{self, IMAGE, REBUILD, RESTART};
use seedbed_kinds::follow_up::{FOLLOW_UP, InstanceTurn};
use seedbed_kinds::holders::guards::is_protected;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_model::{
    Change, ClusterState, Code, Declared, Finding, Generation, Key, MemberName, Object, Phase, ReasonCode, Spec,
    suggest,
};

/// Turns another image of an instance into a rebuild, if its declaration allows that. The spec keeps the image of the root.
pub fn defer_rebuild(spec: &mut Spec, stored: &Object, declared: &Spec) {
    let (held, name, pending) = (stored.spec.text(IMAGE), declared.text(IMAGE), InstanceTurn::of(&stored.spec));
    if !directives::has(&stored.key, REBUILD) || !is_fingerprint(held) || name.is_empty() {
        return;
    }
    if spec.text(IMAGE) == held {
        if let Some(turn) = pending.filter(|turn| !rebuild_keys::has_caused(turn, declared)) {
            InstanceTurn { rebuild: None, kept: None, ..turn }.write(spec);
        }
    } else if directives::allows(declared, REBUILD) && holds_data(stored) {
        spec.0.insert(IMAGE.to_owned(), held.into());
        if pending.as_ref().is_none_or(|turn| turn.rebuild.as_deref() != Some(name)) {
            let applied = stored.applied.as_ref().map(|it| it.text(IMAGE).to_owned());
            let earlier_image =
                pending.filter(|turn| turn.rebuild.is_some()).map_or(applied, |turn| turn.earlier_image);
            InstanceTurn { rebuild: Some(name.to_owned()), earlier_image, ..InstanceTurn::default() }.write(spec);
        }
    }
}

/// Tells the ways to another image in the refusal of one.
pub(crate) fn explain_rebuild(problem: &mut Problem, key: &Key, declared: &Spec, input: &PlanInput<'_>) {
    if directives::has(key, REBUILD) && problem.code == Code::ImpossibleChange && problem.path == [IMAGE] {
        let (image, name, project) = (declared.text(IMAGE), &key.name, key.project.option_words());
        problem.help = vec![
            "if you mean that image, declare it with `rebuild: allow`, which replaces its root and keeps its volumes"
                .to_owned(),
        ];
        if input.state.get(key).is_some_and(|stored| is_protected(stored, &stored.spec, input.state)) {
            problem.help.push(format!("it is protected: {UNPROTECT}"));
        } else if !image.is_empty() && input.hosts == HostedBy::Seedbed {
            let by_hand = format!(
                "{}; {}",
                suggest!("stop {} {}", name, project),
                suggest!("rebuild {} {} {}", image, name, project)
            );
            problem.help.push(format!("or by hand: {by_hand}"));
        }
    }
}

const UNPROTECT: &str = "apply it without `protect` and `security.protection.delete` first";

/// Adds the restarts that the changes need, and puts them, the rebuilds and the changed files into waves. `before` is the state without the renames
/// of the plan, in which every instance still finds its profiles.
pub(crate) fn arrange(
    input: &PlanInput<'_>,
    before: &ClusterState,
    changes: &mut Vec<(PlannedChange, Change)>,
    findings: &mut PlanFindings,
) {
    rebuild_keys::add_turns(input, before, changes, findings);
    for (instance, next) in to_restart(input, before, changes) {
        let Some((planned, put)) = PlannedChange::update_in(changes, instance) else { continue };
        // A rename or a move restarts it anyway.
        if !planned.restarts.is_empty() {
            continue;
        }
        let InstanceTurn { rebuild, kept, kept_for, earlier_image, .. } =
            InstanceTurn::of(&put.spec).unwrap_or_default();
        let started_with = started_with(instance, before, input.hosts);
        let keeps_leases = put.spec.0.get(LeaseDigests::FIELD) == instance.spec.0.get(LeaseDigests::FIELD);
        if started_with == Some(next) && rebuild.is_none() && keeps_leases {
            put.spec.0.remove(FOLLOW_UP);
            planned.fields.push(FieldChange::new(RESTART, Some("pending".to_owned()), None));
        } else {
            InstanceTurn { rebuild, kept, kept_for, earlier_image, started_with, ..InstanceTurn::default() }
                .write(&mut put.spec);
        }
    }
    changes.iter_mut().for_each(|(_, change)| add_file_turn(change, input));
    for (planned, change) in changes.iter_mut() {
        if let (Change::Put(put), Some(stored)) = (change, input.state.get(&planned.key))
            && InstanceTurn::of(&put.spec).is_some()
        {
            findings.about(&stored.key, name_rebuild(planned, (stored, &put.spec), input).err().map(|error| *error));
        }
    }
    findings.all.extend(assign_waves(input, changes).err().map(|error| *error));
}

/// Gives a running instance a turn for another health check, and for a change of its files if a command or a health check can tell that it has failed.
fn add_file_turn(change: &mut Change, input: &PlanInput<'_>) {
    let Change::Put(put) = change else { return };
    let differs = |stored: &Object, field| stored.spec.0.get(field) != put.spec.0.get(field);
    let Some(stored) = input.state.get(&put.key).filter(|it| differs(it, FILES) || differs(it, HEALTH)) else { return };
    let (old, new) = (files::of(&stored.spec), files::of(&put.spec));
    let mut changed = old.iter().chain(&new).filter(|(path, _)| old.get(*path) != new.get(*path));
    let can_fail = !HealthCheck::of(&put.spec).is_empty() || changed.any(|(_, file)| !file.on_change.is_empty());
    let stays = stored.assigned().all(|(member, _)| put.placements.contains_key(member));
    let stays_up = stays && is_up_or_due(stored) && ["", PowerState::Running.word()].contains(&put.spec.text("state"));
    let is_free = InstanceTurn::of(&put.spec).is_none_or(|turn| turn.keeps_running);
    if can_fail && stays_up && is_free && input.hosts == HostedBy::Seedbed {
        InstanceTurn { keeps_running: true, ..InstanceTurn::default() }.write(&mut put.spec);
    }
}

/// The instances that need a wave, with their members. One that waits keeps its values, and for its files also its place, unless
/// the instance at which its rollout stands changes too.
fn queue<'a>(state: &'a ClusterState, changes: &mut [(PlannedChange, Change)]) -> Vec<(&'a Object, MemberName)> {
    let deleted = changes
        .iter()
        .filter_map(
            |(it, change)| if matches!(change, Change::Put(_)) { it.earlier_key() } else { Some(it.key.clone()) },
        )
        .collect();
    let due = changes.iter().filter_map(|(it, _)| InstanceTurn::of(&state.get(&it.key)?.spec)).filter(|it| it.is_due);
    let (restarted, mut queue) =
        (Vec::from_iter(due.flat_map(|it| it.places().map(|(rollout, _)| rollout).collect::<Vec<_>>())), Vec::new());
    for (planned, change) in changes {
        let (Change::Put(put), Some(stored)) = (change, state.get(&planned.key)) else { continue };
        let Some(turn) = InstanceTurn::of(&put.spec) else { continue };
        let stays = |it: &InstanceTurn| {
            it.keeps_running && turn.keeps_running && it.awaits.is_empty() && !restarted.contains(&it.rollout)
        };
        let turn = InstanceTurn::of(&stored.spec).filter(stays).unwrap_or(turn);
        queue.extend(put.placements.keys().next().filter(|_| turn.rollout.is_zero()).map(|it| (stored, it.clone())));
        InstanceTurn { earlier: earlier::values(stored, &put.spec, &deleted, state), ..turn }.write(&mut put.spec);
    }
    queue
}

/// Puts the new turns into waves. An instance is in a later wave than those that it starts after.
fn assign_waves(input: &PlanInput<'_>, changes: &mut Vec<(PlannedChange, Change)>) -> Result<(), Box<Finding>> {
    let mut queue = queue(input.state, changes);
    if queue.is_empty() {
        return Ok(());
    }
    let depths = start_order::depths(input).unwrap_or_default();
    let stuck = start_order::stuck(input, &depths);
    let depth = |instance: &Object| (stuck.contains(&instance.key), depths.get(&instance.key).copied().unwrap_or(0));
    // One that an earlier rollout has stopped at goes first, and so does an unhealthy one: it serves nobody.
    let serves = |it: &Object| {
        InstanceTurn::of(&it.spec).is_none_or(|turn| !turn.is_due) && !it.assigned().any(|(_, it)| it.lacks_health())
    };
    queue.sort_by_cached_key(|(instance, _)| (depth(instance), serves(instance), in_natural_order(&instance.key)));
    let canary = input.context.sync_policy.and_then(|policy| policy.canary.as_ref());
    let mut waves: Vec<Vec<&Object>> = Vec::new();
    for tier in queue.chunk_by(|(one, _), (other, _)| depth(one) == depth(other)) {
        let members: Vec<&MemberName> = tier.iter().map(|(_, member)| member).collect();
        let places = instance_waves(canary, &members, input)?;
        waves.extend(places.into_iter().map(|wave| wave.into_iter().map(|place| tier[place].0).collect()));
    }
    for (wave, instances) in waves.iter().enumerate() {
        for instance in instances {
            let Some((planned, put)) = PlannedChange::update_in(changes, instance) else { continue };

            let (turn, place) =
                (InstanceTurn::of(&put.spec).unwrap_or_default(), format!("{} of {}", wave + 1, waves.len()));
            if turn.keeps_running {
                planned.fields.extend((waves.len() > 1).then(|| FieldChange::new(WAVE, None, Some(place))));
            } else if is_up_or_due(instance) {
                // Only its member knows what a frozen instance was started with.
                let is_unsure = turn.rebuild.is_none()
                    && input.hosts == HostedBy::Seedbed
                    && power::wanted(instance) == PowerState::Frozen;
                let unless = if is_unsure { ", unless it runs with these keys already" } else { "" };
                (planned.impact, planned.restarts) = (Impact::Restart, format!("the instance in wave {place}{unless}"));
            }
            let unfinished = InstanceTurn::of(&instance.spec);
            let replaced = unfinished.iter().flat_map(InstanceTurn::places).collect();
            let InstanceTurn { needs_address, addressed_interfaces, .. } = unfinished.unwrap_or_default();
            InstanceTurn { rollout: input.state.revision, wave, needs_address, addressed_interfaces, replaced, ..turn }
                .write(&mut put.spec);
        }
    }
    Ok(())
}

/// Lists a rebuild that begins or is cancelled among the fields of a change.
fn name_rebuild(
    planned: &mut PlannedChange,
    (stored, spec): (&Object, &Spec),
    input: &PlanInput<'_>,
) -> Result<(), Box<Finding>> {
    let [before, after] = [&stored.spec, spec].map(InstanceTurn::rebuild_in);
    if before == after {
        return Ok(());
    }
    let Some(after) = after else {
        planned.fields.push(FieldChange::new(REBUILD, before, None));
        return Ok(());
    };
    if is_protected(stored, spec, input.state) {
        let finding = Code::ImpossibleChange
            .error(format!("{} is protected, and a rebuild would delete its root", stored.key))
            .helping(UNPROTECT);
        return Err(Box::new(Finding { place: planned.at.clone(), ..finding }));
    }
    let before = stored.applied.as_ref().filter(|applied| !applied.text(IMAGE).is_empty()).unwrap_or(&stored.spec);
    if before.text(IMAGE) != after {
        planned.fields.push(FieldChange::new(IMAGE, Some(before.text(IMAGE).to_owned()), Some(after.clone())));
    }
    planned.fields.push(FieldChange::new(REBUILD, None, Some(after)));
    Ok(())
}

/// An instance that a rollout has stopped at may have ended, and gets a new turn with its repair.
fn is_up_or_due(instance: &Object) -> bool {
    let is_due = InstanceTurn::of(&instance.spec).is_some_and(|turn| turn.is_due);
    power::is_up(instance) || is_due && power::wanted(instance) != PowerState::Stopped
}

fn awaits_restart(instance: &Object) -> bool {
    instance.assigned().any(|(_, it)| it.condition.reason == ReasonCode::RestartNeeded)
}

/// See [`InstanceTurn::started_with`].
fn started_with(instance: &Object, before: &ClusterState, hosts: HostedBy) -> Option<String> {
    match InstanceTurn::of(&instance.spec).filter(|turn| !turn.keeps_running) {
        _ if hosts == HostedBy::Lxd || !instance.has_arrived() => None,
        Some(turn) => {
            let keeps_keys =
                turn.earlier.iter().any(|it| it.name.as_deref().map_or(it.field == "profiles", is_read_at_start));
            turn.started_with.filter(|_| !turn.is_due && (keeps_keys || awaits_restart(instance)))
        }
        None => (!awaits_restart(instance)).then(|| read_at_start(&instance.key, before, hosts)),
    }
}

/// The running instances that allow a restart, and take up the changes only with one, each with what it would
/// [read then](read_at_start).
fn to_restart<'a>(
    input: &PlanInput<'a>,
    before: &ClusterState,
    changes: &[(PlannedChange, Change)],
) -> Vec<(&'a Object, String)> {
    let allowed_before = |it: &Object| it.applied.as_ref().is_some_and(|applied| directives::allows(applied, RESTART));
    let allows = |instance: &&Object| match input.wanted.get(&instance.key) {
        Some(declared) => directives::allows(&declared.spec, RESTART),
        None => allowed_before(instance),
    };
    let is_free = |instance: &&Object| {
        !input.held.contains_key(&instance.key) && held::note(instance, &Declared::default(), input.state).is_none()
    };
    let all: Vec<&Change> = changes.iter().map(|(_, change)| change).collect();
    let mut keys = effective::reached(&all, input.state);
    keys.extend(changes.iter().map(|(planned, _)| &planned.key).filter(|key| directives::has(key, RESTART)).cloned());
    let stored = keys.iter().filter_map(|key| input.state.get(key));
    let running: Vec<&Object> = stored.filter(allows).filter(|it| is_up_or_due(it)).filter(is_free).collect();
    if running.is_empty() {
        return Vec::new();
    }
    let after = Overlay::before_removals(input.state, all).into_state();
    let restarted = running.into_iter().filter_map(|instance| {
        let stays_up = after
            .get(&instance.key)
            .is_some_and(|it| ["", PowerState::Running.word()].contains(&it.spec.text("state")));
        let [now, next] = [before, &after].map(|state| read_at_start(&instance.key, state, input.hosts));
        let loses_address = outdates_lease(&instance.key, before, &after);
        let is_outdated = now != next || loses_address || awaits_restart(instance) && !allowed_before(instance);
        (stays_up && is_outdated).then_some((instance, next))
    });
    restarted.collect()
}

/// The digest of the keys of an instance and its profiles that it takes up when it starts.
fn read_at_start(key: &Key, state: &ClusterState, hosts: HostedBy) -> String {
    let is_start_key = if hosts == HostedBy::Lxd { is_read_at_start_on_lxd } else { is_read_at_start };
    let spec = state.get(key).and_then(|instance| instance.spec.read().ok());
    let Expanded { config, .. } = spec.map(|spec| expanded(key, &spec, state)).unwrap_or_default();
    let keys: Vec<_> = config.0.into_iter().filter(|(key, _)| is_start_key(key)).collect();
    HEXLOWER.encode(&Sha256::digest(serde_json::json!(keys).to_string()))
}

/// What the member of an instance does next for its turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TurnStep {
    /// The earlier waves are done.
    Begin,
    /// The instance is ready.
    End,
}

/// The next step for an instance. `others` has all instances with a turn.
pub fn next_step<'a>(instance: &Object, mut others: impl Iterator<Item = &'a Object>) -> Option<TurnStep> {
    let turn = InstanceTurn::of(&instance.spec).filter(|_| instance.phase != Phase::Deleting)?;
    if turn.is_due {
        let is_healthy = !instance.assigned().any(|(_, placement)| placement.lacks_health());
        let is_later =
            |other: &Object| InstanceTurn::of(&other.spec).is_some_and(|it| interrupted::is_later(&it, &turn));
        let holds_back = is_interrupted(instance) && others.any(is_later);
        let is_ready = turn.rebuild.is_none() && instance.is_converged() && is_healthy;
        return (is_ready && !holds_back).then_some(TurnStep::End);
    }
    let is_made = instance.assigned().all(|(_, placement)| placement.applied_generation > Generation(0));
    let goes_before = |other: &Object| {
        InstanceTurn::of(&other.spec)
            .is_some_and(|it| it.places().any(|(rollout, wave)| rollout == turn.rollout && wave < turn.wave))
            && other.phase != Phase::Deleting
            && !other.is_lost()
    };
    (is_made && !instance.is_moving() && !instance.awaits_takeover() && !others.any(goes_before))
        .then_some(TurnStep::Begin)
}

/// The change for a step. `addressed` has its [interfaces with an address](InstanceTurn::addressed_interfaces), if it has one now.
pub fn take(step: TurnStep, instance: &Object, addressed: Option<Vec<String>>) -> Change {
    let mut put = unchanged(instance);
    match (step, InstanceTurn::of(&instance.spec)) {
        (TurnStep::Begin, Some(turn)) => {
            if !turn.keeps_running {
                power::start_again(&mut put);
            }
            let turn = match addressed {
                Some(addressed_interfaces) => InstanceTurn { needs_address: true, addressed_interfaces, ..turn },
                None => turn,
            };
            InstanceTurn { is_due: true, was_up: power::is_up(instance), awaits: Vec::new(), ..turn }
                .write(&mut put.spec);
        }
        (TurnStep::End, _) | (_, None) => drop(put.spec.0.remove(FOLLOW_UP)),
    }
    Change::Put(put)
}
