//! The status of a placement after an attempt, and whether the store has it.

use super::backoff;
use super::task::{Left, Task};
use seedbed_host::{HostError, Lasting};
use seedbed_kinds::Notice;
use seedbed_model::{
    Condition, ConditionState, Config, MemberName, Object, Placement, PlacementPhase, PlacementReport, ReasonCode,
    Timestamp,
};

/// The reasons of ready placements that end when an attempt no longer reports them.
const NOTICES: [ReasonCode; 7] = [
    ReasonCode::Starting,
    ReasonCode::Unhealthy,
    ReasonCode::SharedHwaddr,
    ReasonCode::RestartNeeded,
    ReasonCode::SnapshotLost,
    ReasonCode::KeysIgnored,
    ReasonCode::FirewallDrops,
];

/// The result of one attempt as a report states it, without its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StatusUpdate {
    /// `None` when the object is gone from the host.
    pub phase: Option<PlacementPhase>,
    pub state: ConditionState,
    pub reason: String,
    pub message: String,
    pub computed: Config,
    /// The digest of the object's inputs.
    pub inputs: String,
    /// When the member repaired drift. Each repair is reported, even with the same message.
    pub restored: Option<Timestamp>,
}

impl StatusUpdate {
    /// After a successful attempt. `notice` is what people should know nevertheless.
    pub fn done(task: &Task, computed: Config, steps: &[String], notice: Option<Notice>, now: Timestamp) -> Self {
        let lacks_health = notice
            .as_ref()
            .is_some_and(|it| ReasonCode::is_any(it.reason, &[ReasonCode::Starting, ReasonCode::Unhealthy]));
        let (reason, message, restored) = match (steps, notice) {
            ([_, ..], _) if task.was_made && !lacks_health => {
                let message = format!("had drifted, and was restored by these steps: {}", steps.join(", "));
                (ReasonCode::Restored.as_str(), message, Some(now))
            }
            (_, Some(Notice { reason, message })) => (reason, message, None),
            (_, None) => (ReasonCode::Ready.as_str(), String::new(), None),
        };
        let phase = Some(PlacementPhase::Created);
        let inputs = task.version.inputs.clone();
        Self { phase, state: ConditionState::Ready, reason: reason.to_owned(), message, computed, inputs, restored }
    }

    /// After drift that is not to be repaired.
    pub fn left_alone(task: &Task, steps: &[String]) -> Self {
        let (reason, why) = match task.left {
            Some(Left::Held) => (ReasonCode::Held, "it is held"),
            Some(Left::HealOff) | None => (ReasonCode::HealOff, "healing is off"),
        };
        let message = format!("has drifted, and {why}; these steps would restore it: {}", steps.join(", "));
        let (phase, state) = (Some(PlacementPhase::Created), ConditionState::Drifted);
        let (computed, inputs) = (Config::default(), task.version.inputs.clone());
        Self { phase, state, reason: reason.to_string(), message, computed, inputs, restored: None }
    }

    /// After the object has been removed from the host.
    pub fn gone() -> Self {
        let (state, reason) = (ConditionState::Ready, ReasonCode::Gone.to_string());
        let (message, computed, inputs) = Default::default();
        Self { phase: None, state, reason, message, computed, inputs, restored: None }
    }

    /// After an attempt that waits for other objects. That is no failure.
    pub fn awaiting(task: &Task, error: &HostError) -> Self {
        let (phase, state) = (Some(PlacementPhase::Pending), ConditionState::Reconciling);
        Self { phase, state, message: error.cause.clone(), ..Self::failed(task, error, 0) }
    }

    /// After a failed attempt that will be repeated after `wait_ms`.
    pub fn failed(task: &Task, error: &HostError, wait_ms: u64) -> Self {
        let state = match error.lasting {
            Lasting::UntilMended => ConditionState::Stalled,
            // It was in the requested state before: the host has changed since.
            Lasting::Passing if task.was_made => ConditionState::Drifted,
            Lasting::Passing => ConditionState::Reconciling,
        };
        let message = Condition::retried(error, backoff::within(wait_ms));
        let phase = Some(PlacementPhase::Errored);
        let (computed, inputs) = (Config::default(), task.version.inputs.clone());
        Self { phase, state, reason: error.reason.to_owned(), message, computed, inputs, restored: None }
    }

    /// The status after an earlier one. If nothing more was to be done since a repair, that repair may not be stored
    /// yet and is reported again.
    pub fn after(self, earlier: &Self) -> Self {
        match self.reason == ReasonCode::Ready && earlier.restored.is_some() {
            true => Self { computed: self.computed, inputs: self.inputs, ..earlier.clone() },
            false => self,
        }
    }

    /// Whether the stored placement has this status already. Times do not count, except that of a repair.
    pub fn is_stored(&self, object: &Object, placement: &Placement) -> bool {
        let Condition { state, reason, message, since } = &placement.condition;
        let is_same_text = (*state, reason, message) == (self.state, &self.reason, &self.message)
            && self.restored.is_none_or(|at| at == *since);
        let is_over = ReasonCode::is_any(reason, &NOTICES);
        let still_ready = self.reason == ReasonCode::Ready && *state == ConditionState::Ready && !is_over;
        let has_computed = self.computed.iter().all(|(key, value)| placement.config.get(key) == Some(value));
        // The store keeps the inputs of successful attempts only.
        let has_inputs = self.phase != Some(PlacementPhase::Created) || placement.inputs == self.inputs;
        Some(placement.phase) == self.phase
            && placement.observed == object.generation
            && (is_same_text || still_ready)
            && has_computed
            && has_inputs
    }

    /// The report of this status.
    pub fn report(&self, me: &MemberName, object: &Object, placement: &Placement, now: Timestamp) -> PlacementReport {
        let same_state = placement.condition.state == self.state && placement.condition.reason == self.reason;
        PlacementReport {
            key: object.key.clone(),
            uid: object.uid,
            member: me.clone(),
            generation: object.generation,
            phase: self.phase,
            condition: Condition {
                state: self.state,
                reason: self.reason.clone(),
                message: self.message.clone(),
                since: match self.restored {
                    Some(at) => at,
                    None if same_state => placement.condition.since,
                    None => now,
                },
            },
            computed: self.computed.0.clone(),
            inputs: self.inputs.clone(),
        }
    }
}
