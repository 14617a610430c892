//! Starting, stopping and freezing of instances: `PUT …/NAME/state`. The entry says what is asked for, and the member of the
//! instance does it.

use super::{ApiRequest, Refusal, guard};
use seedbed_kinds::instance::{LAST_POWER, PowerState, StopRequest, with_power};
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_model::{Change, Command, Management, Stage, suggest};

/// Asks for a state of power. The entry is never empty: what was asked for before may have ended by itself since, and is then
/// to be done again.
///
/// # Errors
/// When there is no such instance, when its member does not answer, is evacuated, or has left the cluster with it.
pub fn set_power(request: &ApiRequest<'_>, state: PowerState, stop: Option<StopRequest>) -> Result<Command, Refusal> {
    let (kind, stored) = guard::at_its_member(request)?;
    if stored.is_moving() && state != PowerState::Stopped {
        let text = format!("{} is moving, and does not run until only one member has it", request.key);
        return Err(Refusal::new(409, text).hinting(format!("see what it waits for: {}", suggest!("status"))));
    }
    if state != PowerState::Stopped
        && let Some((member, _)) = stored.assigned().next()
        && Evacuation::of(request.state, member).is_some_and(|it| it.is_cordoned())
        && !Evacuation::all(request.state).iter().any(|it| it.is_relocating(stored))
    {
        let hint = format!("move it, or: {}", suggest!("cluster restore {}", member));
        return Err(Refusal::new(409, "Cluster member is evacuated").hinting(hint));
    }
    let mut placements = stored.member_configs();
    placements.values_mut().for_each(|own| drop(own.remove(LAST_POWER)));
    let spec = with_power(&stored.spec, state, stop);
    let mut change = request.put(kind, Stage::Live, spec, placements);
    // It waits for no wave: an instance has to stop while a rollout is stuck, too.
    let waves = stored.management.waves.as_ref();
    if let Change::Put(put) = &mut change
        && waves.is_some_and(|waves| stored.assigned().any(|(member, _)| waves.kept.contains_key(member)))
    {
        put.management = Some(Management { waves: None, ..stored.management.clone() });
    }
    Ok(request.command(vec![change], Vec::new()))
}
