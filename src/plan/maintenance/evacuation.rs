//! An evacuation as a whole: whether it may begin, and which instance is next.

use super::destination::destination;
use super::relocation::{EvacuationStep, Relocator};
use super::situation::Situation;
use crate::requests::Refusal;
use seedbed_kinds::data;
use seedbed_kinds::instance::{EvacuationPolicy, PowerState};
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::{Evacuation, EvacuationPhase, Relocation, RelocationStage};
use seedbed_kinds::replication::Takeover;
use seedbed_model::{Key, MemberName, Object, Phase, Revision, suggest};

/// The record with which the evacuation of a member begins, or goes on after a failure.
///
/// # Errors
/// When the member does not answer or is evacuated already, when one of its instances cannot be treated as it asks,
/// and, unless `force` is set, when the cluster needs its vote.
pub fn evacuate(now: &Situation, member: &Object, mode: &str, force: bool) -> Result<Evacuation, Refusal> {
    if !mode.is_empty() && !EvacuationPolicy::MODES.contains(&mode) {
        let modes = EvacuationPolicy::MODES.join(", ");
        return Err(Refusal::new(400, format!("containers are not evacuated by `{mode}`: choose one of {modes}")));
    }
    let name = answering(now, member)?;
    let before = Evacuation::of(&now.state, &name).unwrap_or_default();
    if before.phase == EvacuationPhase::Evacuated {
        return Err(Refusal::new(400, "Cluster member is already evacuated"));
    }
    if let Some(risk) = now.quorum_risk(id_of(member)).filter(|_| !force) {
        let text = format!("{risk}: to do it anyway: {}", suggest!("cluster evacuate {} --force", name));
        return Err(Refusal::new(409, text));
    }
    let evacuation = Evacuation { member: id_of(member), ..requested(now, before, EvacuationPhase::Evacuating, mode) };
    let obstacle = |it: &Object| Some(format!("{}: {}", it.key, destination(now, (&evacuation, &name), it).err()?));
    let obstacles: Vec<String> = due(now, &evacuation, &name).into_iter().filter_map(obstacle).collect();
    if !obstacles.is_empty() {
        return Err(Refusal::new(409, format!("{name} cannot be evacuated: {}", obstacles.join("; "))));
    }
    Ok(evacuation)
}

/// The record with which the restore of a member begins. It cancels an evacuation that is under way.
///
/// # Errors
/// When the member is not evacuated, or does not answer although instances are to move to it.
pub fn restore(now: &Situation, member: &Object, mode: &str) -> Result<Evacuation, Refusal> {
    if !["", Evacuation::SKIP].contains(&mode) {
        return Err(Refusal::new(400, format!("`{mode}` is not a restore mode: choose skip, or none")));
    }
    let name = if mode == Evacuation::SKIP { MemberName(member.key.name.clone()) } else { answering(now, member)? };
    let before = Evacuation::of(&now.state, &name);
    let before = before.ok_or_else(|| Refusal::new(400, "Cluster member is already restored"))?;
    Ok(requested(now, before, EvacuationPhase::Restoring, mode))
}

pub(super) fn requested(now: &Situation, before: Evacuation, phase: EvacuationPhase, mode: &str) -> Evacuation {
    Evacuation { phase, mode: mode.to_owned(), by: now.stamp.by.clone(), error: None, ..before }
}

fn answering(now: &Situation, member: &Object) -> Result<MemberName, Refusal> {
    let name = MemberName(member.key.name.clone());
    if now.answers(&name) {
        return Ok(name);
    }
    Err(Refusal::new(503, format!("member {name} is offline: instances move from it and to it only when it is back")))
}

/// The next step of an evacuation; `None` while it has to wait, or has nothing to do.
pub fn next_step(now: &Situation, evacuation: &Evacuation) -> Option<EvacuationStep> {
    let followed = with_present_uids(now, evacuation.clone());
    if followed != *evacuation {
        return Some(followed.into());
    }
    let home = now.name_of(evacuation.member);
    let Some(current) = &evacuation.current else {
        return home.map_or(Some(EvacuationStep::END), |home| next_instance(now, evacuation, &home));
    };
    match existing(now, &current.key, current.uid) {
        Some(instance) => Relocator { now, evacuation, home: home.as_ref(), current, instance }.next(),
        None => Some(Evacuation { current: None, ..evacuation.clone() }.into()),
    }
}

/// The instance whose switchover an evacuation waits for, and the standby to ask for it.
pub fn due_switchover<'a>(now: &'a Situation, evacuation: &Evacuation) -> Option<(&'a Object, MemberName)> {
    let (current, home) = (evacuation.current.as_ref()?, now.name_of(evacuation.member));
    let instance = existing(now, &current.key, current.uid)?;
    Some((instance, Relocator { now, evacuation, home: home.as_ref(), current, instance }.due_switchover()?))
}

/// A switchover or a failover gives an instance a new uid.
fn with_present_uids(now: &Situation, mut evacuation: Evacuation) -> Evacuation {
    let current = evacuation.current.iter_mut().map(|it| (&it.key, &mut it.uid));
    for (key, uid) in current.chain(evacuation.displaced.iter_mut().map(|it| (&it.key, &mut it.uid))) {
        let succeeds = |it: &&Object| {
            Takeover::of(it).is_some() && data::predecessors(it).iter().any(|it| (&it.key, it.uid) == (key, *uid))
        };
        *uid = now.state.get(key).filter(succeeds).map_or(*uid, |it| it.uid);
    }
    evacuation
}

fn next_instance(now: &Situation, evacuation: &Evacuation, home: &MemberName) -> Option<EvacuationStep> {
    if evacuation.error.is_some() {
        return None;
    }
    let due = due(now, evacuation, home);
    if due.is_empty() {
        // What somebody else is moving away still needs this member.
        let is_needed = now.state.objects.values().any(|it| it.is_moving() && it.placements.contains_key(home));
        // For a moment both the leader and its successor vote.
        let is_half_way = now.voters.len() == now.state.members().len() && now.voters.len().is_multiple_of(2);
        let hands_vote_over = now.voters.contains(&evacuation.member) && (is_half_way || now.n_replacements() > 0);
        return match evacuation.phase {
            EvacuationPhase::Restoring => Some(EvacuationStep::END),
            EvacuationPhase::Evacuating if !is_needed && !hands_vote_over => {
                Some(Evacuation { phase: EvacuationPhase::Evacuated, ..evacuation.clone() }.into())
            }
            EvacuationPhase::Evacuating | EvacuationPhase::Evacuated => None,
        };
    }
    if !now.answers(home) {
        return None;
    }
    let all = Evacuation::all(&now.state);
    let instance = due.iter().find(|instance| !all.iter().any(|other| other.is_relocating(instance)))?;
    let current = Some(Relocation {
        key: instance.key.clone(),
        uid: instance.uid,
        power: PowerState::Stopped,
        stage: RelocationStage::Preparing,
        since: now.stamp.at,
    });
    // An instance that was placed just before the request may arrive when the member is evacuated already.
    let phase = if evacuation.is_cordoned() { EvacuationPhase::Evacuating } else { EvacuationPhase::Restoring };
    Some(Evacuation { phase, current, remaining: due.len() - 1, ..evacuation.clone() }.into())
}

/// The instances that have not had their turn.
fn due<'a>(now: &'a Situation, evacuation: &Evacuation, home: &MemberName) -> Vec<&'a Object> {
    if evacuation.is_cordoned() {
        return now.state.objects.values().filter(|object| evacuation.is_due(object, home)).collect();
    }
    let displaced = evacuation.displaced.iter().filter_map(|it| Some((it, existing(now, &it.key, it.uid)?)));
    let due = displaced.filter(|(entry, instance)| match entry.stays {
        // Whoever has moved it away by hand wants it there.
        Some(_) => instance.assigned().any(|(member, _)| member == home),
        None => evacuation.mode != Evacuation::SKIP,
    });
    due.map(|(_, instance)| instance).collect()
}

fn existing<'a>(now: &'a Situation, key: &Key, uid: Revision) -> Option<&'a Object> {
    now.state.get(key).filter(|it| it.uid == uid && it.phase != Phase::Deleting && (it.is_moving() || !it.is_lost()))
}
