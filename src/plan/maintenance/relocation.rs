//! The way of one instance in an evacuation or a restore: stop, move, start. On btrfs the move includes the stop. One that
//! cannot move runs again where it was.

use super::destination::{Destination, destination};
use super::situation::Situation;
use crate::requests;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{EvacuationPolicy, InstanceSpec, PowerState, StopRequest, expanded, power};
use seedbed_kinds::records::maintenance::{Displaced, Evacuation, Relocation, RelocationStage as Stage};
use seedbed_kinds::replication::sends_increments;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{Assignment, Command, Condition, ConditionState, MemberName, Object, PlacementPhase};

/// How long a failure that may pass is given to do so.
const GRACE_MS: u64 = 20_000;

/// What one log entry does for an evacuation.
#[derive(Clone, Debug)]
pub struct EvacuationStep {
    /// The record afterwards; `None` removes it.
    pub evacuation: Option<Evacuation>,
    /// What is asked of an instance.
    pub command: Option<Command>,
}

impl EvacuationStep {
    pub(super) const END: Self = Self { evacuation: None, command: None };

    fn failing(mut self, error: Option<String>) -> Self {
        if let Some(evacuation) = &mut self.evacuation {
            evacuation.error = evacuation.error.take().or(error);
        }
        self
    }
}

impl From<Evacuation> for EvacuationStep {
    fn from(evacuation: Evacuation) -> Self {
        Self { evacuation: Some(evacuation), command: None }
    }
}

/// Decides for the instance whose turn it is.
#[derive(Clone, Copy)]
pub struct Relocator<'a> {
    pub now: &'a Situation,
    pub evacuation: &'a Evacuation,
    /// The member of the evacuation; `None` when it has left the cluster.
    pub home: Option<&'a MemberName>,
    pub current: &'a Relocation,
    pub instance: &'a Object,
}

impl Relocator<'_> {
    /// The next step; `None` while members are at work, or away.
    pub fn next(&self) -> Option<EvacuationStep> {
        let is_done = self.instance.is_converged();
        match self.current.stage {
            Stage::Preparing => {
                let current = Relocation { power: self.power(), ..self.current.clone() };
                Relocator { current: &current, ..*self }.proceed()
            }
            Stage::Stopping | Stage::Killing if is_done => self.proceed(),
            Stage::Stopping | Stage::Killing => self.while_stopping(),
            Stage::Moving if self.due_switchover().is_some() => None,
            Stage::Moving | Stage::Returning if is_done => self.start(),
            Stage::Moving if self.instance.is_moving() => self.while_moving(),
            Stage::Starting if is_done => Some(self.finish(None)),
            Stage::Returning if self.instance.is_moving() => None,
            Stage::Moving | Stage::Returning => {
                let cause = self.lasting_failure()?;
                Some(self.start()?.failing(self.error("has moved, and fails", cause)))
            }
            Stage::Starting => Some(self.finish(None).failing(self.error("does not start", self.lasting_failure()?))),
        }
    }

    /// The standby that is to take the instance over now.
    pub fn due_switchover(&self) -> Option<MemberName> {
        let is_due =
            self.current.stage == Stage::Moving && !self.instance.is_moving() && self.evacuation.error.is_none();
        let decided = destination(self.now, (self.evacuation, self.home.filter(|_| is_due)?), self.instance);
        if let Ok(Destination::Standby(standby)) = decided { Some(standby) } else { None }
    }

    /// Where it goes is decided before it is stopped, and again afterwards.
    fn proceed(&self) -> Option<EvacuationStep> {
        let is_off = self.instance.is_converged() && !power::is_up(self.instance);
        let decided = self.home.map(|home| destination(self.now, (self.evacuation, home), self.instance));
        let cause = match decided.unwrap_or(Ok(Destination::Reached)) {
            Ok(Destination::Undecided) => return None,
            Ok(Destination::Reached) => return self.start(),
            Ok(Destination::Standby(_)) => return Some(self.enter(Stage::Moving).into()),
            Ok(Destination::Settled) => {
                let mut evacuation = Evacuation { current: None, ..self.evacuation.clone() };
                evacuation.displaced.retain(|it| it.key != self.current.key);
                return Some(evacuation.into());
            }
            Ok(Destination::Member(to)) if self.moves_while_running() => {
                return requests::move_with_restart(&self.now.request(&self.current.key), &to)
                    .map_or_else(|_| self.stop(self.timeout_s()), |command| Some(self.step(Stage::Moving, command)));
            }
            Ok(Destination::Member(_) | Destination::Stays(_)) if !is_off => return self.stop(self.timeout_s()),
            Ok(Destination::Stays(reason)) => return Some(self.finish(Some(reason))),
            Ok(Destination::Member(_)) if !self.answers() => return None,
            Ok(Destination::Member(to)) => match requests::move_instance(&self.now.request(&self.current.key), &to) {
                Ok(command) => return Some(self.step(Stage::Moving, command)),
                Err(refusal) => refusal.message,
            },
            Err(cause) => cause,
        };
        Some(self.start()?.failing(self.error("cannot move", &cause)))
    }

    /// Whether its root is copied in increments before it is stopped.
    fn moves_while_running(&self) -> bool {
        let Ok(spec) = self.instance.spec.read::<InstanceSpec>() else { return false };
        let all = expanded(&self.instance.key, &spec, &self.now.state);
        let pool = all.roots().find_map(|root| self.now.state.get(&StoragePool::key(root.value("pool")?)));
        let runs = self.instance.is_converged() && power::wanted(self.instance) == PowerState::Running;
        runs && power::is_up(self.instance)
            && !spec.ephemeral
            && pool.is_some_and(|it| sends_increments(it.spec.text("driver")))
    }

    fn while_stopping(&self) -> Option<EvacuationStep> {
        if self.is_home() != self.evacuation.is_cordoned() {
            // It was cancelled.
            return self.start();
        }
        let failure = self.failure()?;
        if self.is_home() && !self.instance.may_hold_data() {
            return Some(self.finish(Some(failure.message.clone())));
        }
        if self.current.stage == Stage::Stopping {
            let is_late = self.now.stamp.at.since_ms(self.current.since) >= u64::from(self.timeout_s()) * 1000;
            return self.stop(0).filter(|_| is_late);
        }
        let cause = self.lasting_failure()?;
        if self.is_home() && self.current.power == PowerState::Stopped {
            return Some(self.finish(Some(cause.to_owned())));
        }
        Some(self.start()?.failing(self.error("does not stop cleanly", cause)))
    }

    /// Sends it back when it does not arrive, or is no longer to.
    fn while_moving(&self) -> Option<EvacuationStep> {
        let (from, _) = self.instance.placements.iter().find(|(_, it)| it.assignment == Assignment::Withdrawn)?;
        let is_cancelled = self.is_home() == self.evacuation.is_cordoned();
        let error = match self.instance.assigned().next() {
            _ if self.instance.has_arrived() => return None,
            _ if is_cancelled && !self.instance.is_lost() => None,
            None => self.error("cannot move", "its new member has left the cluster"),
            Some((to, _)) if self.now.is_offline(to) => self.error("cannot move", &format!("{to} is offline")),
            Some((to, _)) => self.error(&format!("cannot move to {to}"), self.lasting_failure()?),
        };
        let command = requests::move_instance(&self.now.request(&self.current.key), from).ok()?;
        Some(self.step(Stage::Returning, command).failing(error))
    }

    fn stop(&self, timeout_s: u32) -> Option<EvacuationStep> {
        // As part of a restart, so that an ephemeral instance is not deleted.
        let stop = StopRequest { force: timeout_s == 0, timeout_s: Some(timeout_s), restart: true };
        let command =
            requests::set_power(&self.now.request(&self.current.key), PowerState::Stopped, Some(stop)).ok()?;
        Some(self.step(if stop.force { Stage::Killing } else { Stage::Stopping }, command))
    }

    fn start(&self) -> Option<EvacuationStep> {
        if self.current.power == PowerState::Stopped || self.current.power == power::wanted(self.instance) {
            return Some(self.finish(None));
        }
        let command = requests::set_power(&self.now.request(&self.current.key), self.current.power, None).ok()?;
        Some(self.step(Stage::Starting, command))
    }

    fn enter(&self, stage: Stage) -> Evacuation {
        let current = Some(Relocation { stage, since: self.now.stamp.at, ..self.current.clone() });
        Evacuation { current, ..self.evacuation.clone() }
    }

    fn step(&self, stage: Stage, command: Command) -> EvacuationStep {
        EvacuationStep { evacuation: Some(self.enter(stage)), command: Some(command) }
    }

    /// Ends its turn, and notes what a restore has to undo.
    fn finish(&self, stays: Option<String>) -> EvacuationStep {
        let Relocation { key, uid, power, .. } = self.current.clone();
        // One that another evacuation has brought here goes back to where it was first.
        let has_moved = |other: &Evacuation| other.entry(self.instance).is_some_and(|it| it.stays.is_none());
        let all = Evacuation::all(&self.now.state);
        let is_guest = all.iter().any(|other| other.member != self.evacuation.member && has_moved(other));
        let mut evacuation = Evacuation { current: None, ..self.evacuation.clone() };
        evacuation.displaced.retain(|it| it.key != key);
        if stays.is_some() || !(self.is_home() || is_guest) {
            evacuation.displaced.push(Displaced { key, uid, power, stays });
        }
        evacuation.into()
    }

    /// The power that it would have without any evacuation.
    fn power(&self) -> PowerState {
        let own = self.instance.assigned().find_map(|(member, _)| Evacuation::of(&self.now.state, member));
        let stopped = own.as_ref().and_then(|it| it.entry(self.instance)).filter(|it| it.stays.is_some());
        stopped.map_or_else(|| power::wanted(self.instance), |it| it.power)
    }

    fn timeout_s(&self) -> u32 {
        let mode = if self.evacuation.is_cordoned() { self.evacuation.mode.as_str() } else { "auto" };
        EvacuationPolicy::of(self.instance, &self.now.state, mode).map_or(u32::MAX, |policy| policy.timeout_s)
    }

    fn is_home(&self) -> bool {
        self.instance.assigned().any(|(member, _)| Some(member) == self.home)
    }

    fn answers(&self) -> bool {
        self.instance.assigned().all(|(member, _)| self.now.answers(member))
    }

    fn failure(&self) -> Option<&Condition> {
        let (_, placement) = self.instance.assigned().next()?;
        let has_failed = placement.observed == self.instance.generation && placement.phase == PlacementPhase::Errored;
        has_failed.then_some(&placement.condition)
    }

    fn lasting_failure(&self) -> Option<&str> {
        let failure = self.failure()?;
        let is_old = self.now.stamp.at.since_ms(failure.since.max(self.current.since)) >= GRACE_MS;
        (failure.state == ConditionState::Stalled || is_old).then_some(failure.message.as_str())
    }

    fn error(&self, what: &str, cause: &str) -> Option<String> {
        Some(format!("{} {what}: {cause}", self.current.key))
    }
}
