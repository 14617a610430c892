//! The next step of a trial. The leader of a cluster calls it with the conditions of members, and whoever has the lock of an LXD or
//! Incus with its probes.

use std::time::Duration;

use super::trial::TrialProgress;

/// Where a trial stands in its time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrialClock {
    /// For how long its own objects have been healthy.
    pub healthy_for: Duration,
    /// Whether its deadline has passed.
    pub is_late: bool,
}

/// What is to be done with a trial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrialStep {
    /// Nothing, while an object is not yet healthy.
    Wait,
    /// Nothing, while its own objects are healthy and the checks of its witnesses may still fail or recover.
    Watch,
    /// It is final.
    Pass,
    /// It is rolled back, for this cause.
    Undo(String),
}

impl TrialProgress {
    /// The next step of a trial whose witnesses are watched for `watch_time`. The deadline ends every wait.
    pub fn next_step(self, watch_time: Duration, clock: TrialClock) -> TrialStep {
        let goes_on = |time: Duration| !clock.is_late && clock.healthy_for < time;
        match self {
            Self::Done if goes_on(watch_time) => TrialStep::Watch,
            Self::Done => TrialStep::Pass,
            Self::Harmful(recovery, _) if goes_on(recovery) => TrialStep::Watch,
            Self::Harmful(_, cause) | Self::Failed(cause) => TrialStep::Undo(cause),
            Self::Queued(_) | Self::Pending(_) if !clock.is_late => TrialStep::Wait,
            Self::Queued(cause) | Self::Pending(cause) => {
                TrialStep::Undo(format!("it was not healthy in time: {cause}"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trial_is_watched_for_its_time_and_ends_at_its_deadline() {
        let seconds = Duration::from_secs;
        let step = |progress: &TrialProgress, healthy_s, is_late| {
            progress.clone().next_step(seconds(45), TrialClock { healthy_for: seconds(healthy_s), is_late })
        };
        let undo = TrialStep::Undo("web".to_owned());
        assert_eq!(step(&TrialProgress::Done, 44, false), TrialStep::Watch);
        assert_eq!(step(&TrialProgress::Done, 45, false), TrialStep::Pass);
        assert_eq!(step(&TrialProgress::Done, 0, true), TrialStep::Pass);

        let harmful = TrialProgress::Harmful(seconds(30), "web".to_owned());
        assert_eq!(step(&harmful, 29, false), TrialStep::Watch);
        assert_eq!(step(&harmful, 30, false), undo);
        assert_eq!(step(&harmful, 0, true), undo);
        assert_eq!(step(&TrialProgress::Failed("web".to_owned()), 0, false), undo);

        let pending = TrialProgress::Pending("web".to_owned());
        assert_eq!(step(&pending, 600, false), TrialStep::Wait);
        assert_eq!(step(&pending, 0, true), TrialStep::Undo("it was not healthy in time: web".to_owned()));
    }
}
