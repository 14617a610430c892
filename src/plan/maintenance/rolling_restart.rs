//! The turn of one member in a rolling restart: evacuate, restart, restore. Each member takes its own steps.

use super::evacuation::{evacuate, requested};
use super::situation::Situation;
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::{Evacuation, EvacuationPhase, RollingRestart, Turn, TurnStage};

/// What one log entry does for a rolling restart.
#[derive(Clone, Debug)]
pub struct RestartStep {
    /// The record afterwards.
    pub restart: RollingRestart,
    /// The evacuation or the restore that begins with it.
    pub evacuation: Option<Evacuation>,
}

impl RestartStep {
    /// Ends a rolling restart where it is.
    pub fn failed(restart: &RollingRestart, error: String) -> Self {
        Self { restart: RollingRestart { error: Some(error), ..restart.clone() }, evacuation: None }
    }

    /// Ends a rolling restart, and restores the member that it has evacuated.
    pub fn cancelled(now: &Situation, restart: &RollingRestart) -> Self {
        let evacuation = restart.turn.as_ref().and_then(|turn| restored(now, turn));
        Self { restart: RollingRestart { is_cancelled: true, error: None, ..restart.clone() }, evacuation }
    }
}

/// The next step of the member that decides; `None` while it has to wait, or to restart. `incarnation` stands for this run of
/// its daemon.
pub fn next_restart_step(now: &Situation, restart: &RollingRestart, incarnation: &str) -> Option<RestartStep> {
    let record = restart.current(&now.state).filter(|record| record.key.name == now.here.as_str())?;
    let member = id_of(record);
    let enter = |stage: TurnStage, restores: bool, evacuation: Option<Evacuation>| {
        let turn = Some(Turn { member, stage, restores, incarnation: incarnation.to_owned() });
        Some(RestartStep { restart: RollingRestart { turn, ..restart.clone() }, evacuation })
    };
    let fail = |cause: &str| Some(RestartStep::failed(restart, format!("{}: {cause}", now.here)));
    let evacuation = Evacuation::of(&now.state, &now.here);
    if let Some(cause) = evacuation.as_ref().and_then(Evacuation::failure) {
        return fail(cause);
    }
    let phase = evacuation.map(|it| it.phase);
    let is_moving = phase.is_some_and(|phase| phase != EvacuationPhase::Evacuated);
    let is_needed = !restart.force && now.quorum_risk(member).is_some();
    let Some(turn) = restart.turn_of(member) else {
        return match phase {
            _ if is_moving || is_needed => None,
            None if restart.evacuates => match evacuate(now, record, &restart.mode, restart.force) {
                Ok(evacuation) => enter(TurnStage::Evacuating, true, Some(evacuation)),
                Err(refusal) => Some(RestartStep::failed(restart, refusal.message)),
            },
            Some(_) | None => enter(TurnStage::Restarting, false, None),
        };
    };
    match turn.stage {
        TurnStage::Evacuating if phase.is_none() => fail("somebody has restored it before its restart"),
        TurnStage::Evacuating if is_moving || is_needed => None,
        TurnStage::Evacuating => enter(TurnStage::Restarting, turn.restores, None),
        TurnStage::Restarting if turn.incarnation == incarnation => None,
        TurnStage::Restarting if turn.restores => enter(TurnStage::Restoring, true, restored(now, turn)),
        TurnStage::Restoring if is_moving => None,
        TurnStage::Restarting | TurnStage::Restoring => {
            let pending = restart.pending.iter().copied().skip_while(|id| *id != member).skip(1).collect();
            Some(RestartStep { restart: RollingRestart { pending, turn: None, ..restart.clone() }, evacuation: None })
        }
    }
}

fn restored(now: &Situation, turn: &Turn) -> Option<Evacuation> {
    let evacuation = Evacuation::of(&now.state, &now.name_of(turn.member)?).filter(|_| turn.restores)?;
    Some(requested(now, evacuation, EvacuationPhase::Restoring, ""))
}
