//! Starting and stopping. What is asked for is committed, and the member of the instance does it, again and again until
//! it has succeeded: so it is also done when the daemon dies in between.

use serde_json::Value;

use super::place;
use super::progress::follow;
use seedbed_api::{ApiError, InstanceStatePut};
use seedbed_host::Power;
use seedbed_kinds::instance::power::wanted;
use seedbed_kinds::instance::service::order;
use seedbed_kinds::instance::{PowerState, StopRequest, machine_name, start_obstacle};
use seedbed_model::{Key, Object, suggest};
use seedbed_service::access::caller::Caller;
use seedbed_service::machine::failed;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::server::ServerCore;

/// What a client wants to happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PowerAction {
    /// It is to run.
    Start,
    /// It is to end.
    Stop(StopRequest),
    /// It is to end, and to run again.
    Restart(StopRequest),
    /// Its programs are to be frozen.
    Freeze,
    /// Its programs are to go on.
    Unfreeze,
}

impl PowerAction {
    /// The action that a request names.
    ///
    /// # Errors
    /// 400 when there is no such action.
    pub fn read(put: &InstanceStatePut) -> Result<Self, ApiError> {
        if put.stateful {
            return Err(ApiError::bad_request("the memory of containers cannot be stored: omit --stateful"));
        }
        // A negative time is the usual one, and no time at all is force.
        let timeout_s = u32::try_from(put.timeout).ok().filter(|_| !put.force);
        let stop = StopRequest { force: put.force || put.timeout == 0, timeout_s, restart: false };
        match put.action.as_str() {
            "start" => Ok(Self::Start),
            "stop" => Ok(Self::Stop(stop)),
            "restart" => Ok(Self::Restart(stop)),
            "freeze" => Ok(Self::Freeze),
            "unfreeze" => Ok(Self::Unfreeze),
            other => Err(ApiError::bad_request(format!("Unknown action: '{other}'"))),
        }
    }

    /// LXD's description of the operation.
    pub fn description(self) -> &'static str {
        match self {
            Self::Start => "Starting instance",
            Self::Stop(_) => "Stopping instance",
            Self::Restart(_) => "Restarting instance",
            Self::Freeze => "Freezing instance",
            Self::Unfreeze => "Unfreezing instance",
        }
    }

    /// Refuses what is so already, in LXD's words.
    fn check(self, now: Power) -> Result<(), ApiError> {
        let refusal = match (self, now) {
            (Self::Start, Power::Running | Power::Frozen) => "The instance is already running",
            (Self::Stop(_) | Self::Restart(_), Power::Stopped) => "The instance is already stopped",
            (Self::Freeze | Self::Unfreeze, Power::Stopped) => "The container isn't running",
            (Self::Freeze, Power::Frozen) => "The container is already frozen",
            (Self::Unfreeze, Power::Running) => "The container is already running",
            (Self::Start, Power::Stopped)
            | (Self::Stop(_) | Self::Restart(_), Power::Running | Power::Frozen)
            | (Self::Freeze, Power::Running)
            | (Self::Unfreeze, Power::Frozen) => return Ok(()),
        };
        Err(ApiError::bad_request(refusal))
    }
}

/// Whether an instance of this member runs.
///
/// # Errors
/// When the machine cannot be asked.
pub async fn now(server: &ServerCore, instance: &Key) -> Result<Power, ApiError> {
    server.host.containers.power_of(&machine_name(instance)).await.map_err(failed)
}

/// Does it with an instance of this member, and waits until it is done. An ephemeral instance is gone once it has
/// stopped.
///
/// # Errors
/// When it is so already, and why the member cannot do it.
pub async fn change(
    server: &ServerCore,
    caller: &Caller,
    instance: &Object,
    action: PowerAction,
    handle: &OperationHandle,
) -> Result<(), ApiError> {
    // A request that its member has not fulfilled yet can be taken back.
    if is_settled(instance) {
        action.check(now(server, &instance.key).await?)?;
    }
    let after: Vec<String> = order::names(&instance.spec).map(str::to_owned).collect();
    if matches!(action, PowerAction::Start | PowerAction::Restart(_))
        && !after.is_empty()
        && let Some(why) = server.cluster.prerequisites.unmet(&instance.key, &after).await.map_err(failed)?
    {
        let (key, verb) = (&instance.key, if action == PowerAction::Start { "start" } else { "restart" });
        return Err(ApiError::conflict(format!(
            "{key} stays as it is: {why}; to {verb} it anyway: {}",
            suggest!("{} {} --ignore-after {}", verb, key.name, key.project.option_words())
        )));
    }
    let path = place::path(instance.key.project.clone(), &instance.key.name);
    let switch = Switch { server, caller, path: &path, handle };
    match action {
        PowerAction::Start => switch.to(PowerState::Running, None).await,
        PowerAction::Unfreeze => switch.to(PowerState::Running, None).await,
        PowerAction::Freeze => switch.to(PowerState::Frozen, None).await,
        PowerAction::Restart(stop) => {
            if let Some(condition) = start_obstacle(instance) {
                let text =
                    format!("{} would not start again, so it was not stopped: {}", instance.key, condition.message);
                return Err(ApiError::conflict(text));
            }
            if let Err(error) = switch.attempt(PowerState::Stopped, Some(StopRequest { restart: true, ..stop })).await?
            {
                // Otherwise its member would stop it at some later time, and nobody would start it.
                change::begin_power(server, caller, &path, wanted(instance), None).await?;
                let message = format!("{}; {} was not restarted", error.message, instance.key);
                return Err(ApiError { message, ..error });
            }
            switch.to(PowerState::Running, None).await
        }
        PowerAction::Stop(stop) => {
            switch.to(PowerState::Stopped, Some(stop)).await?;
            if is_ephemeral(instance) {
                // Its member deletes it, also when the daemon dies in between.
                change::wait_until_gone(server, &(instance.key.clone(), Some(instance.uid))).await?;
            }
            Ok(())
        }
    }
}

fn is_settled(instance: &Object) -> bool {
    instance.assigned().all(|(_, placement)| placement.has_made(instance.generation))
}

/// Whether an instance is gone once it has stopped.
pub fn is_ephemeral(instance: &Object) -> bool {
    instance.spec.0.get("ephemeral").and_then(Value::as_bool) == Some(true)
}

/// Sets the power of one instance.
struct Switch<'a> {
    server: &'a ServerCore,
    caller: &'a Caller,
    path: &'a ObjectPath,
    handle: &'a OperationHandle,
}

impl Switch<'_> {
    /// Commits the request, and waits for the member. The inner error leaves the request open.
    async fn attempt(&self, state: PowerState, stop: Option<StopRequest>) -> Result<Result<(), ApiError>, ApiError> {
        let key = change::begin_power(self.server, self.caller, self.path, state, stop).await?;
        let followed = follow(self.server, &key, self.handle).await;
        // What else is wrong with its declaration stays in its condition.
        if followed.is_err() && state == PowerState::Stopped && self.has_stopped(&key).await {
            return Ok(Ok(()));
        }
        Ok(followed)
    }

    async fn to(&self, state: PowerState, stop: Option<StopRequest>) -> Result<(), ApiError> {
        let key = self.path.key(&self.server.replica.store())?;
        self.attempt(state, stop).await?.map_err(|error| {
            let (aim, verb) = if state == PowerState::Stopped { ("let it run", "start") } else { ("give up", "stop") };
            let back = suggest!("{} {} {}", verb, key.name, key.project.option_words());
            let message = format!("{}; its member tries again; to {aim}: {back}", error.message);
            ApiError { message, ..error }
        })
    }

    async fn has_stopped(&self, key: &Key) -> bool {
        now(self.server, key).await.ok() == Some(Power::Stopped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_read_as_lxd_reads_them() {
        let put = |action: &str, timeout, force| InstanceStatePut {
            action: action.to_owned(),
            timeout,
            force,
            ..InstanceStatePut::default()
        };
        for (request, force, timeout_s) in [
            (put("stop", -1, false), false, None),
            (put("stop", 30, false), false, Some(30)),
            (put("stop", 0, false), true, Some(0)),
            (put("stop", -1, true), true, None),
        ] {
            assert_eq!(
                PowerAction::read(&request),
                Ok(PowerAction::Stop(StopRequest { force, timeout_s, restart: false })),
                "{request:?}"
            );
        }
        assert_eq!(
            PowerAction::read(&put("explode", -1, false)).expect_err("refused").message,
            "Unknown action: 'explode'"
        );
    }

    #[test]
    fn what_is_so_already_is_refused_in_the_words_of_lxd() {
        let refusal = |action: PowerAction, now| action.check(now).err().map(|error| error.message);
        let stop = || PowerAction::Stop(StopRequest::default());
        assert_eq!(refusal(stop(), Power::Stopped).as_deref(), Some("The instance is already stopped"));
        assert_eq!(refusal(PowerAction::Start, Power::Running).as_deref(), Some("The instance is already running"));
        assert_eq!(refusal(PowerAction::Freeze, Power::Stopped).as_deref(), Some("The container isn't running"));
        assert_eq!((refusal(stop(), Power::Frozen), refusal(PowerAction::Start, Power::Stopped)), (None, None));
    }
}
