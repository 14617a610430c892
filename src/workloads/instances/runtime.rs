//! The observed state of the instances now. It is asked of their members, and stored nowhere.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};

use seedbed_api::{ApiError, internal};
use seedbed_host::{ContainerEntry, ContainerState, Power};
use seedbed_kinds::instance::machine_name;
use seedbed_model::{CollectMap as _, MemberName, Object, Revision};
use seedbed_service::machine::failed;
use seedbed_service::peers::fanout;
use seedbed_service::server::ServerCore;

/// The time limit for each member. The instances of a slower one are shown as failed.
const LIMIT: Duration = Duration::from_secs(5);
/// How many containers are looked at in parallel.
const PARALLEL: usize = 16;

/// How much is to be known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// Only what runs.
    Power,
    /// Also addresses and usage, which take longer.
    State,
}

/// A container as it is on its member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainerRuntime {
    /// Its name on the member.
    #[serde(default)]
    pub name: String,
    /// The instance that it was made for; `None` where that cannot be read.
    pub uid: Option<Revision>,
    /// Whether it runs.
    pub power: Power,
    /// Its addresses and what it uses. One that does not run has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<ContainerState>,
}

/// The containers of each member by their names; `None` for a member that could not be asked.
pub struct ContainersByMember(BTreeMap<MemberName, Option<BTreeMap<String, ContainerRuntime>>>);

/// What is known of one instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuntimeState {
    /// Its container; the default for one that has none yet.
    Now(ContainerRuntime),
    /// Its member could not be asked.
    Unknown,
}

impl ContainersByMember {
    /// What is known of an instance on this member.
    pub fn of(&self, object: &Object, member: Option<&MemberName>) -> RuntimeState {
        match member.and_then(|member| self.0.get(member)) {
            Some(Some(containers)) => {
                let own = containers.get(&machine_name(&object.key)).filter(|it| it.uid == Some(object.uid));
                RuntimeState::Now(own.cloned().unwrap_or_default())
            }
            Some(None) | None => RuntimeState::Unknown,
        }
    }
}

/// Asks all members, offline ones excepted.
///
/// # Errors
/// When the members cannot be read.
pub async fn everywhere(server: &ServerCore, detail: Detail) -> Result<ContainersByMember, ApiError> {
    let path = match detail {
        Detail::Power => internal::INSTANCES.to_owned(),
        Detail::State => format!("{}?recursion=1", internal::INSTANCES),
    };
    let answers = fanout::get::<Vec<ContainerRuntime>>(server, &path, LIMIT, here(server, detail)).await?;
    let by_name = |containers: Vec<ContainerRuntime>| {
        containers.into_iter().map(|container| (container.name.clone(), container)).collect_map()
    };
    Ok(ContainersByMember(answers.into_iter().map(|(member, answer)| (member, answer.ok().map(by_name))).collect_map()))
}

/// What is known of an instance of this member.
pub async fn one(server: &ServerCore, instance: &Object) -> RuntimeState {
    let containers = &server.host.containers;
    let name = machine_name(&instance.key);
    match containers.state(&name).await {
        Ok(state) if state.power != Power::Stopped => RuntimeState::Now(ContainerRuntime {
            name,
            uid: Some(instance.uid),
            power: state.power,
            state: Some(state),
        }),
        // One that does not run may not be there at all.
        Ok(_) => {
            let all = containers.list().await.unwrap_or_default();
            let is_there = all.iter().any(|entry| entry.name == name && entry.uid == Some(instance.uid));
            RuntimeState::Now(ContainerRuntime {
                name,
                uid: is_there.then_some(instance.uid),
                power: Power::Stopped,
                state: None,
            })
        }
        Err(error) => {
            tracing::debug!(%error, instance = %instance.key, "its state is not known");
            RuntimeState::Unknown
        }
    }
}

/// The containers of this member.
///
/// # Errors
/// When the machine cannot be asked.
pub async fn here(server: &ServerCore, detail: Detail) -> Result<Vec<ContainerRuntime>, ApiError> {
    let entries = server.host.containers.list().await.map_err(failed)?;
    if detail == Detail::Power {
        return Ok(entries.iter().map(plain).collect());
    }
    let mut all = Vec::with_capacity(entries.len());
    for some in entries.chunks(PARALLEL) {
        all.extend(join_all(some.iter().map(|entry| with_state(server, entry))).await);
    }
    Ok(all)
}

fn plain(entry: &ContainerEntry) -> ContainerRuntime {
    ContainerRuntime { name: entry.name.clone(), uid: entry.uid, power: entry.power, state: None }
}

async fn with_state(server: &ServerCore, entry: &ContainerEntry) -> ContainerRuntime {
    if entry.power == Power::Stopped {
        return plain(entry);
    }
    match server.host.containers.state(&entry.name).await {
        Ok(state) => ContainerRuntime { power: state.power, state: Some(state), ..plain(entry) },
        Err(error) => {
            tracing::debug!(%error, container = entry.name, "its state is not shown");
            plain(entry)
        }
    }
}
