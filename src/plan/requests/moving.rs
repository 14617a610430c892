//! Moves of instances to other members: `POST …/NAME?target=MEMBER` with `migration`.

use super::messages::Messages;
use super::{ApiRequest, Refusal, guard};
use crate::scheduler::{self, Load, SchedulerInput};
use crate::succession::failover::forget_earlier_members;
use seedbed_kinds::Requirements;
use seedbed_kinds::data::InstanceIdentity;
use seedbed_kinds::instance::power::is_switched_off;
use seedbed_model::{CollectMap as _, Command, Config, MemberName, Phase, Stage};

/// Moves an instance to `target`, or to the member of `@GROUP` that the scheduler chooses. A move that is under way can be
/// redirected also while one of its members is offline.
///
/// # Errors
/// When it runs, when the target cannot take it, and when one of both members does not answer.
pub fn move_instance(request: &ApiRequest<'_>, target: &MemberName) -> Result<Command, Refusal> {
    assign(request, target, false)
}

/// The same for an instance that may run. Its member shuts it down for the transfer, or for the last increment of that.
///
/// # Errors
/// When the target cannot take it, and when one of both members does not answer.
pub fn move_with_restart(request: &ApiRequest<'_>, target: &MemberName) -> Result<Command, Refusal> {
    assign(request, target, true)
}

fn assign(request: &ApiRequest<'_>, target: &MemberName, may_run: bool) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let stored = request.state.get(request.key).ok_or_else(|| Messages::of(kind, request.key).not_found())?;
    if !stored.is_moving() || stored.phase == Phase::Deleting {
        guard::at_its_member(request)?;
    }
    if stored.assigned().any(|(member, _)| member == target) {
        return Err(Refusal::new(400, "Target must be different than instance's current location"));
    }
    let cannot = |reason: &str| Refusal::new(400, format!("{} cannot move: {reason}", request.key));
    let mut spec = kind.relocate(stored, &stored.spec).map_err(cannot)?;
    // As in LXD.
    if !may_run && !stored.is_moving() && !stored.assigned().all(|(_, placement)| is_switched_off(&placement.config)) {
        return Err(cannot("it is running: stop it first"));
    }

    InstanceIdentity::keep_trigger(stored, &mut spec);
    forget_earlier_members(stored, &mut spec);
    let group = target.as_str().strip_prefix('@').map(str::to_owned);
    let placing = scheduler::Request {
        policy: kind.placement_policy(),
        named: group.is_none().then(|| target.clone()).into_iter().collect(),
        // A member that still has it takes it back, even if it is evacuated.
        stored: group.is_none().then_some(stored),
        requirements: Requirements { group, ..kind.requirements(request.key, &spec, request.state) },
    };
    let mut members = request.members();
    members.retain(|member| stored.assigned().all(|(present, _)| present != member));
    let cluster =
        SchedulerInput { state: request.state, members: &members, liveness: request.liveness, here: request.here };
    let candidates = scheduler::candidates(&request.key.kind, cluster, &Load::default());
    let chosen = Vec::from_iter(scheduler::choose(&placing, &candidates).map_err(|reason| cannot(&reason))?);
    guard::require_reachable(request, &chosen)?;
    let placements = chosen.into_iter().map(|member| (member, Config::default())).collect_map();
    Ok(request.command(vec![request.put(kind, Stage::Live, spec, placements)], Vec::new()))
}
