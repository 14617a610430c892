//! On and off: what is asked for, what has happened since, and what follows from both. Pure.
//!
//! A request is followed once. The member remembers that in the placement's own key [`LAST_POWER`], so that neither a
//! restart of the daemon nor a change of the configuration starts what has ended by itself. A new request removes the
//! key.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::json;

use seedbed_host::{ContainerStep, Ending, Power};
use seedbed_model::{Config, Object, Put, Spec};

/// The key in which a member remembers what it has followed. The values are those of LXD, and [`ENDED`].
pub const LAST_POWER: &str = "volatile.last_state.power";

/// It was up as it was asked to be.
const UP: &str = "RUNNING";
/// It was off as it was asked to be.
const OFF: &str = "STOPPED";
/// It was up as it was asked to be, and has ended by itself since.
const ENDED: &str = "ENDED";

/// How long an instance may take to stop when nobody says it. LXD gives it as long.
const STOP_MAX: Duration = Duration::from_secs(30);

/// Whether an instance runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PowerState {
    /// It does.
    Running,
    /// It does not.
    Stopped,
    /// It does, and its programs are frozen.
    Frozen,
}

impl PowerState {
    /// Every state.
    pub const ALL: [Self; 3] = [Self::Running, Self::Stopped, Self::Frozen];

    /// The state in specs.
    pub fn word(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Stopped => "stopped",
            Self::Frozen => "frozen",
        }
    }
}

/// How an instance is to be stopped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StopRequest {
    /// Whether it is ended at once.
    #[serde(default)]
    pub force: bool,
    /// How many seconds it may take; `None` for the usual 30. It is asked again until it has stopped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_s: Option<u32>,
    /// Whether it is started again afterwards: an ephemeral instance stays then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restart: bool,
}

/// Whether the member of an instance has last reported that it runs or is frozen.
pub fn is_up(instance: &Object) -> bool {
    let mut last = instance.assigned().filter_map(|(_, placement)| placement.config.value(LAST_POWER));
    last.any(|last| ![OFF, ENDED].contains(&last))
}

/// The power that an instance has, or is about to get.
pub fn wanted(instance: &Object) -> PowerState {
    let is_over = instance.assigned().any(|(_, placement)| placement.config.value(LAST_POWER) == Some(ENDED));
    match PowerState::ALL.into_iter().find(|state| state.word() == instance.spec.text("state")) {
        Some(state) if !is_over => state,
        None if is_up(instance) => PowerState::Running,
        Some(_) | None => PowerState::Stopped,
    }
}

/// Whether an instance has ended for good: by itself, or because somebody has stopped it. `own` has what its member remembers.
pub fn has_ended(spec: &Spec, own: &Config) -> bool {
    let stop = spec.0.get("stop").and_then(|stop| StopRequest::deserialize(stop).ok());
    match own.value(LAST_POWER) {
        Some(ENDED) => true,
        Some(OFF) => stop.is_some_and(|stop| !stop.restart),
        Some(_) | None => false,
    }
}

/// Why an instance that its member has found off does not run, as a sentence; `None` for one that runs or is being started.
pub fn why_stopped(instance: &Object) -> Option<String> {
    let (member, placement) = instance.assigned().next()?;
    let is_declared = instance.applied.as_ref().is_some_and(|declared| declared.text("state") == "stopped");
    let why = match (instance.spec.text("state"), placement.config.value(LAST_POWER)) {
        (_, Some(ENDED)) => "It has ended by itself, or was not started again after a boot.",
        _ if is_up(instance) => return None,
        ("stopped", _) if is_declared => "Its manifest declares it stopped.",
        ("stopped", _) if instance.spec.0.contains_key("stop") => "It was stopped on request.",
        ("stopped" | "", _) => "It has not been started.",
        _ if placement.condition.message.is_empty() => return None,
        _ => return Some(format!("{member} cannot start it: {}", placement.condition.message)),
    };
    Some(why.to_owned())
}

/// Whether the member has found an instance off when it last looked. `own` has what it remembers.
pub fn is_switched_off(own: &Config) -> bool {
    matches!(own.value(LAST_POWER), Some(OFF | ENDED))
}

impl StopRequest {
    fn step(self) -> ContainerStep {
        match self.force {
            true => ContainerStep::Kill,
            false => {
                let within = self.timeout_s.map_or(STOP_MAX, |timeout_s| Duration::from_secs(timeout_s.into()));
                ContainerStep::Stop { within }
            }
        }
    }
}

/// The spec of an instance of which another state is asked.
pub fn with_power(spec: &Spec, state: PowerState, stop: Option<StopRequest>) -> Spec {
    let mut spec = spec.clone();
    spec.0.insert("state".to_owned(), json!(state));
    match stop {
        Some(stop) => drop(spec.0.insert("stop".to_owned(), json!(stop))),
        None => drop(spec.0.remove("stop")),
    }
    spec
}

/// What is asked of an instance that is ended for another reason and was up as it was asked to be: its member starts it again.
/// `own` has what the member remembers.
pub fn started_again(state: Option<PowerState>, own: &mut Config) -> Option<PowerState> {
    if own.value(LAST_POWER) != Some(UP) {
        return state;
    }
    own.remove(LAST_POWER);
    state.or(Some(PowerState::Running))
}

/// Lets a change start an instance again that was up as it was asked to be, and that its member ends for another reason.
pub fn start_again(put: &mut Put) {
    let state = PowerState::ALL.into_iter().find(|state| state.word() == put.spec.text("state"));
    for own in put.placements.values_mut() {
        put.spec.0.extend(started_again(state, own).map(|state| ("state".to_owned(), json!(state))));
    }
}

/// What a member knows of the power that an instance is to have.
#[derive(Clone, Copy, Debug, Default)]
pub struct DesiredPower<'a> {
    /// What is asked for; `None` when it is left alone.
    pub state: Option<PowerState>,
    /// How it is to be stopped.
    pub stop: StopRequest,
    /// Whether a manifest declares that it is up: then it is started again whenever it has ended.
    pub is_declared: bool,
    /// Whether it is started again with the machine: `boot.autostart`. Without it, it is if it ran.
    pub autostart: Option<bool>,
    /// The value of [`LAST_POWER`].
    pub last: Option<&'a str>,
}

impl DesiredPower<'_> {
    /// What is to be done with a container. `ended` is how it ended, if it does not run.
    pub fn steps(&self, power: Power, ended: Option<Ending>) -> Vec<ContainerStep> {
        match (self.state, power) {
            (Some(PowerState::Stopped), Power::Running | Power::Frozen) => vec![self.stop.step()],
            (Some(PowerState::Frozen), Power::Running) => vec![ContainerStep::Freeze],
            (Some(PowerState::Running), Power::Frozen) => vec![ContainerStep::Unfreeze],
            (Some(PowerState::Frozen), Power::Stopped) if self.starts(ended) => {
                vec![ContainerStep::Start, ContainerStep::Freeze]
            }
            (_, Power::Stopped) if self.starts(ended) => vec![ContainerStep::Start],
            (_, Power::Running | Power::Frozen | Power::Stopped) => Vec::new(),
        }
    }

    fn starts(&self, ended: Option<Ending>) -> bool {
        let is_up = match self.state {
            Some(PowerState::Stopped) => return false,
            Some(PowerState::Running | PowerState::Frozen) => true,
            None => false,
        };
        let is_open = matches!(self.last, None | Some(OFF));
        match ended {
            Some(Ending::Reboot) => true,
            _ if is_up && (is_open || self.is_declared) => true,
            Some(Ending::Halt) => false,
            None => self.was_up_before_boot(ended) && self.autostart.unwrap_or(self.last == Some(UP)),
        }
    }

    /// Whether a container that does not run was started in an earlier life of the machine, and nobody has stopped it since.
    pub fn was_up_before_boot(&self, ended: Option<Ending>) -> bool {
        ended.is_none() && matches!(self.last, Some(UP | ENDED))
    }

    /// The new value of [`LAST_POWER`], once there is nothing to do.
    pub fn followed(&self, power: Power) -> &'static str {
        match (power, self.state) {
            (Power::Running | Power::Frozen, _) => UP,
            (Power::Stopped, Some(PowerState::Running | PowerState::Frozen)) => ENDED,
            (Power::Stopped, Some(PowerState::Stopped) | None) => OFF,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WISH: DesiredPower<'_> = DesiredPower {
        state: None,
        stop: StopRequest { force: false, timeout_s: None, restart: false },
        is_declared: false,
        autostart: None,
        last: None,
    };

    fn words(desired_power: DesiredPower<'_>, power: Power, ended: Option<Ending>) -> String {
        desired_power.steps(power, ended).iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn what_is_asked_for_is_done_once() {
        let (running, frozen) = (Some(PowerState::Running), Some(PowerState::Frozen));
        for (desired_power, power, ended, expected) in [
            (DesiredPower { state: running, ..WISH }, Power::Stopped, None, "start it"),
            (DesiredPower { state: running, last: Some(OFF), ..WISH }, Power::Stopped, Some(Ending::Halt), "start it"),
            (DesiredPower { state: running, ..WISH }, Power::Frozen, None, "resume it"),
            (DesiredPower { state: running, last: Some(UP), ..WISH }, Power::Running, None, ""),
            (DesiredPower { state: frozen, ..WISH }, Power::Running, None, "freeze it"),
            (DesiredPower { state: frozen, ..WISH }, Power::Stopped, None, "start it, freeze it"),
            (WISH, Power::Stopped, None, ""),
            (WISH, Power::Running, None, ""),
        ] {
            assert_eq!(words(desired_power, power, ended), expected, "{desired_power:?} {power:?} {ended:?}");
        }
    }

    #[test]
    fn it_is_stopped_as_it_is_asked() {
        let stopped = DesiredPower { state: Some(PowerState::Stopped), ..WISH };
        let stop =
            |force, timeout_s| DesiredPower { stop: StopRequest { force, timeout_s, restart: false }, ..stopped };
        assert_eq!(words(stopped, Power::Running, None), "stop it within 30 s");
        assert_eq!(words(stop(false, Some(5)), Power::Frozen, None), "stop it within 5 s");
        assert_eq!(words(stop(true, Some(5)), Power::Running, None), "force it to stop");
        assert_eq!(words(stopped, Power::Stopped, Some(Ending::Reboot)), "");
    }

    #[test]
    fn what_ends_by_itself_stays_off_unless_it_was_restarted_or_is_declared() {
        let up = DesiredPower { state: Some(PowerState::Running), last: Some(UP), ..WISH };
        assert_eq!(words(up, Power::Stopped, Some(Ending::Halt)), "");
        assert_eq!(up.followed(Power::Stopped), ENDED);
        let ended = DesiredPower { last: Some(ENDED), ..up };
        assert_eq!(words(ended, Power::Stopped, Some(Ending::Halt)), "");
        assert_eq!(words(ended, Power::Stopped, None), "", "not when the machine is restarted either");
        let always = DesiredPower { autostart: Some(true), ..ended };
        assert_eq!(words(always, Power::Stopped, Some(Ending::Halt)), "");
        assert_eq!(words(always, Power::Stopped, None), "start it");
        assert_eq!(words(DesiredPower { is_declared: true, ..ended }, Power::Stopped, None), "start it");
        assert_eq!(words(DesiredPower { state: None, ..up }, Power::Stopped, Some(Ending::Reboot)), "start it");
    }

    #[test]
    fn what_ran_runs_again_after_a_restart_of_the_machine_unless_it_is_not_to() {
        for state in [None, Some(PowerState::Running)] {
            let ran = DesiredPower { state, last: Some(UP), ..WISH };
            assert_eq!(words(ran, Power::Stopped, None), "start it");
            assert_eq!(words(DesiredPower { autostart: Some(false), ..ran }, Power::Stopped, None), "");
        }
    }

    #[test]
    fn what_was_up_is_started_again_and_what_has_ended_is_not() {
        for (last, state, expected) in [
            (UP, Some(PowerState::Frozen), (Some(PowerState::Frozen), None)),
            (UP, None, (Some(PowerState::Running), None)),
            (ENDED, Some(PowerState::Running), (Some(PowerState::Running), Some(ENDED))),
        ] {
            let mut own = Config::from([(LAST_POWER, last)]);
            let asked = started_again(state, &mut own);
            assert_eq!((asked, own.value(LAST_POWER)), expected, "{last} {state:?}");
        }
    }

    #[test]
    fn a_request_is_written_into_the_spec_and_takes_the_place_of_the_last_one() {
        let stop = StopRequest { force: true, ..StopRequest::default() };
        let stopped = with_power(&Spec::default(), PowerState::Stopped, Some(stop));
        assert_eq!(json!(stopped), json!({"state": "stopped", "stop": {"force": true}}));
        assert_eq!(json!(with_power(&stopped, PowerState::Running, None)), json!({"state": "running"}));
    }
}
