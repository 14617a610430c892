//! The time left for long steps, from their speed since this command first saw them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::status_view::spoken;
use seedbed_api::RunningStep;
use seedbed_model::{Key, MemberName, millis};

/// A speed that was measured for a shorter time is mostly noise.
const MEASURED_MIN: Duration = Duration::from_secs(1);

/// The long steps that are running.
#[derive(Clone, Debug, Default)]
pub struct StepTimer(BTreeMap<(Key, MemberName), TimedStep>);

/// A step with its first and its last observation.
#[derive(Clone, Debug)]
pub struct TimedStep {
    step: RunningStep,
    first_done: u64,
    first_seen: Instant,
    last_seen: Instant,
}

impl StepTimer {
    /// Takes the steps that run now. One that has started again is measured anew.
    pub fn observe(&mut self, steps: Vec<RunningStep>, now: Instant) {
        let before = std::mem::take(&mut self.0);
        for step in steps {
            let place = (step.key.clone(), step.member.clone());
            let same = before.get(&place).filter(|it| it.step.text == step.text && it.step.done <= step.done);
            let (first_done, first_seen) = same.map_or((step.done, now), |it| (it.first_done, it.first_seen));
            self.0.insert(place, TimedStep { step, first_done, first_seen, last_seen: now });
        }
    }

    /// The step of a member at an object.
    pub fn of(&self, key: &Key, member: &MemberName) -> Option<&TimedStep> {
        self.0.get(&(key.clone(), member.clone()))
    }

    /// All steps.
    pub fn all(&self) -> impl Iterator<Item = &TimedStep> {
        self.0.values()
    }
}

impl TimedStep {
    /// The time left in whole seconds; `None` without a total or without progress.
    pub fn left_s(&self) -> Option<u64> {
        let (measured, made) = (self.last_seen - self.first_seen, self.step.done - self.first_done);
        let rest = self.step.total?.checked_sub(self.step.done).filter(|rest| *rest > 0 && measured >= MEASURED_MIN)?;
        let left_ms = (u128::from(millis(measured)) * u128::from(rest)).checked_div(u128::from(made))?;
        u64::try_from(left_ms.div_ceil(1_000)).ok()
    }

    /// `45 % · 12 s left · downloading`. The figures come first, because a narrow terminal cuts off the end.
    pub fn progress(&self) -> String {
        let total = u128::from(self.step.total.unwrap_or(0));
        let share = (u128::from(self.step.done) * 100).checked_div(total).map(|share| format!("{share} %"));
        let left = self.left_s().map(|left| format!("{} left", spoken(left.saturating_mul(1_000))));
        share.into_iter().chain(left).chain([self.step.text.clone()]).collect::<Vec<_>>().join(" · ")
    }

    /// The same after the object and the member.
    pub fn line(&self) -> String {
        format!("{} on {}: {}", self.step.key, self.step.member, self.progress())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_follows_the_speed_and_is_never_guessed() {
        let (mut timer, start) = (StepTimer::default(), Instant::now());
        let mut at = |second: u64, done: u64, total: Option<u64>| -> String {
            let (member, key) = (MemberName::from("node1"), Key::new("image", "a"));
            let step = RunningStep { member, key, text: "copying".to_owned(), done, total };
            timer.observe(vec![step], start + Duration::from_secs(second));
            timer.all().map(TimedStep::progress).collect()
        };
        assert_eq!(at(0, 20, Some(100)), "20 % · copying");
        assert_eq!(at(2, 20, Some(100)), "20 % · copying", "it stands still");
        assert_eq!(at(4, 40, Some(100)), "40 % · 12 s left · copying");
        assert_eq!(at(5, 10, Some(100)), "10 % · copying", "it has started again");
        assert_eq!(at(9, 50, None), "copying");
    }
}
