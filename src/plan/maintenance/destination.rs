//! Where an instance goes when its member is evacuated or restored.

use super::situation::Situation;
use crate::scheduler::{self, Load, Request, SchedulerInput};
use seedbed_kinds::Kind;
use seedbed_kinds::holders::attached_volumes;
use seedbed_kinds::instance::{EvacuationPolicy, Instance, switches_over};
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::replication::{Replication, Takeover};
use seedbed_kinds::standby::InstanceFiles;
use seedbed_model::{MemberName, Object, PlacementPolicy};

/// What becomes of an instance.
pub enum Destination {
    /// It moves to this member.
    Member(MemberName),
    /// It is stopped where it is, for this reason.
    Stays(String),
    /// It is switched over to this member.
    Standby(MemberName),
    /// It was switched over, and another member than its earlier one has its replica by now.
    Settled,
    /// It is where it belongs.
    Reached,
    /// That depends on a member which is silent, and not yet offline.
    Undecided,
}

/// Decides that for the evacuation of `home`.
///
/// # Errors
/// Why it cannot go where it has to.
pub fn destination(
    now: &Situation,
    (evacuation, home): (&Evacuation, &MemberName),
    instance: &Object,
) -> Result<Destination, String> {
    let is_home = instance.assigned().any(|(member, _)| member == home);
    match (evacuation.is_cordoned(), is_home) {
        (true, true) => {
            let moved = || away(now, instance, home, EvacuationPolicy::of(instance, &now.state, &evacuation.mode)?);
            match standby(now, instance, &evacuation.mode) {
                Some(Ok(standby)) => Ok(standby),
                Some(Err(why)) => {
                    moved().map(|it| if matches!(it, Destination::Stays(_)) { Destination::Stays(why) } else { it })
                }
                None => moved(),
            }
        }
        (true, false) | (false, true) => Ok(Destination::Reached),
        (false, false) if evacuation.mode == Evacuation::SKIP => Ok(Destination::Reached),
        (false, false) if !now.answers(home) => Ok(Destination::Undecided),
        (false, false) => match Takeover::of(instance).and_then(|_| standby(now, instance, "auto")) {
            Some(Ok(Destination::Standby(other))) if other != *home => Ok(Destination::Settled),
            Some(back) => back,
            None => choose(now, instance, std::slice::from_ref(home), Some(home)),
        },
    }
}

/// The standby of an instance that is switched over for planned work, or why that is impossible; `None` for other instances.
fn standby(now: &Situation, instance: &Object, mode: &str) -> Option<Result<Destination, String>> {
    let files = InstanceFiles::of(instance, &now.state).filter(|it| switches_over(&it.expanded.config, mode))?;
    let record = now.state.get(&Replication::key(&instance.key)).and_then(Replication::of);
    let Some(Replication { standby, .. }) = record.filter(|it| (it.uid, &it.active) == (instance.uid, files.member))
    else {
        // The leader is about to write the record.
        return instance.is_converged().then_some(Ok(Destination::Undecided));
    };
    let why = match files.obstacle(&standby, &InstanceFiles::all(&now.state), &now.state) {
        Some(obstacle) => obstacle,
        None if now.is_offline(&standby) => format!("{standby} is offline"),
        None if !now.answers(&standby) => return Some(Ok(Destination::Undecided)),
        None => return Some(Ok(Destination::Standby(standby))),
    };
    Some(Err(format!("it cannot be switched over: {why}")))
}

fn away(
    now: &Situation,
    instance: &Object,
    home: &MemberName,
    policy: EvacuationPolicy,
) -> Result<Destination, String> {
    if let Some(reason) = policy.stays {
        return Ok(Destination::Stays(reason));
    }
    let mut others = now.state.members();
    others.retain(|member| member != home);
    // One that is only restarting may be the best, or the only one.
    if others.iter().any(|it| !now.answers(it) && !now.is_offline(it)) {
        return Ok(Destination::Undecided);
    }
    let volume = attached_volumes(instance, home, &now.state)
        .into_iter()
        .map(|(key, _)| key)
        .find(|key| now.state.get(key).is_some());
    match choose(now, instance, &others, None) {
        Err(reason) if !policy.must_move => Ok(Destination::Stays(reason)),
        // The other member has volumes of the same names, but not their files.
        Ok(moved) if !policy.must_move => {
            Ok(volume.map_or(moved, |it| Destination::Stays(format!("its files are in {it}"))))
        }
        chosen => chosen,
    }
}

fn choose(
    now: &Situation,
    instance: &Object,
    members: &[MemberName],
    named: Option<&MemberName>,
) -> Result<Destination, String> {
    if members.is_empty() {
        return Err("there is no other member".to_owned());
    }
    let request = Request {
        policy: PlacementPolicy::One,
        named: named.into_iter().cloned().collect(),
        stored: None,
        requirements: Kind::requirements(&Instance, &instance.key, &instance.spec, &now.state),
    };
    let cluster = SchedulerInput { state: &now.state, members, liveness: &now.liveness, here: &now.here };
    let chosen = scheduler::choose(&request, &scheduler::candidates(&instance.key.kind, cluster, &Load::default()))?;
    Ok(chosen.into_iter().next().map_or(Destination::Undecided, Destination::Member))
}
