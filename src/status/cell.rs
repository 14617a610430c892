//! The status of one object on one member.

use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_model::{
    ConditionState, MemberName, Object, Phase, PlacementPhase, PlacementPolicy, ReasonCode, Timestamp,
};
use seedbed_plan::membership::has_only_copy;

/// The state of what a stopped rollout has not reached.
pub const HELD_BACK: &str = "held back";

/// The status of one object on one member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    /// The status in one word.
    pub state: State,
    /// Whether the member has applied the newest generation.
    pub is_settled: bool,
    /// The reason for programs.
    pub reason: String,
    /// The message of the member; empty when all is well.
    pub message: String,
    /// Whether its member does not answer, and a complete replica could take over.
    pub can_fail_over: bool,
    /// Since when.
    pub since: Timestamp,
}

/// The states, with the words of the screens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// The member has it.
    Ready,
    /// Defined; the global create is still missing.
    Defined,
    /// The member has not acted on the newest generation yet.
    Waiting,
    /// The member has not started, and does not start: the rollout has stopped after failures on others.
    Stopped,
    /// The member is applying it, or tries again.
    Reconciling,
    /// The member cannot continue until a person acts.
    Stalled,
    /// The host differs from what the member has applied.
    Drifted,
    /// The member does not answer.
    Offline,
    /// Only an outdated state is known.
    Unknown,
}

impl Cell {
    /// The status of an object on a member, if it is placed there. `silent_since` is set when the member does not
    /// answer. `is_stopped` means that members that have not started with a change do not start.
    pub fn of(object: &Object, member: &MemberName, silent_since: Option<Timestamp>, is_stopped: bool) -> Option<Self> {
        let has_not_begun = object.management.waves.as_ref().is_some_and(|waves| waves.kept.contains_key(member));
        let placement = object.placements.get(member)?;
        // Nothing shows that an instance on a silent member still runs.
        let is_unseen = silent_since.is_some() && object.placement_policy == PlacementPolicy::One;
        let is_settled = !is_unseen
            && !object.is_lost()
            && placement.observed == object.generation
            && placement.phase == PlacementPhase::Created
            && !placement.lacks_health();
        let condition = &placement.condition;
        let state = match silent_since {
            Some(_) => State::Offline,
            None if object.is_lost() => State::Stalled,
            None if object.phase == Phase::Pending => State::Defined,
            None if has_not_begun && is_stopped => State::Stopped,
            None if placement.observed < object.generation => State::Waiting,
            None if condition.reason == ReasonCode::Starting => State::Reconciling,
            // Its turn may repair it.
            None if placement.lacks_health() && InstanceTurn::waits(&object.spec) => State::Waiting,
            None if placement.lacks_health() => State::Stalled,
            None => State::from(condition.state),
        };
        let (reason, message) = match state == State::Offline && object.is_moving() && has_only_copy(member, object) {
            true => {
                (ReasonCode::OnlyCopy.to_string(), "it is being moved, and only this member has its files".to_owned())
            }
            false => (condition.reason.clone(), condition.message.clone()),
        };
        Some(Self {
            state,
            is_settled,
            reason,
            message,
            can_fail_over: false,
            since: silent_since.unwrap_or(condition.since),
        })
    }
}

impl State {
    /// The word.
    pub fn word(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Defined => "defined",
            Self::Waiting => "waiting",
            Self::Stopped => "stopped",
            Self::Reconciling => "reconciling",
            Self::Stalled => "stalled",
            Self::Drifted => "drifted",
            Self::Offline => "offline",
            Self::Unknown => "?",
        }
    }

    /// The state as people see it. [`State::word`] is for programs, and its `stopped` would read as the power of an instance.
    pub fn label(self) -> &'static str {
        if self == Self::Stopped { HELD_BACK } else { self.word() }
    }

    /// Whether the member may be at work on it.
    pub fn may_progress(self) -> bool {
        match self {
            Self::Waiting | Self::Reconciling | Self::Drifted => true,
            Self::Ready | Self::Defined | Self::Stopped | Self::Stalled | Self::Offline | Self::Unknown => false,
        }
    }

    /// Whether it stays like this until a member comes back or a person acts.
    pub fn is_blocked(self) -> bool {
        match self {
            Self::Offline | Self::Unknown | Self::Stalled | Self::Stopped => true,
            Self::Ready | Self::Defined | Self::Waiting | Self::Reconciling | Self::Drifted => false,
        }
    }
}

impl From<ConditionState> for State {
    fn from(state: ConditionState) -> Self {
        match state {
            ConditionState::Ready => Self::Ready,
            ConditionState::Reconciling => Self::Reconciling,
            ConditionState::Stalled => Self::Stalled,
            ConditionState::Drifted => Self::Drifted,
            ConditionState::Offline => Self::Offline,
        }
    }
}
