//! The instances that other objects wait for. Their members are asked whether they are ready: after a power failure, the stored
//! conditions are those from before it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use seedbed_host::{Containers, HostError, HostFuture, NameMarks, Power, Prerequisites, VolumeId, VolumeKind};
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::{Instance, PowerState, machine_name, power};
use serde_json::json;

use super::connections::{Channel, Peers};
use crate::error::store_failed;
use crate::replica::Replica;
use seedbed_api::{ApiError, internal};
use seedbed_host::health::Probes;
use seedbed_kinds::instance::service::order;
use seedbed_model::{Key, MemberName, Phase, ReadSet, ReasonCode};
use seedbed_plan::detaching;

const ANSWER_MAX: Duration = Duration::from_secs(2);

/// The instances of all members.
pub struct MemberInstances {
    /// The replica, which knows their members.
    pub replica: Arc<Replica>,
    /// The connections to the members.
    pub peers: Arc<Peers>,
    /// The containers of this member.
    pub containers: Arc<dyn Containers>,
    /// Their health checks.
    pub probes: Arc<Probes>,
    /// Those that a person starts without their `after`.
    pub waived: NameMarks,
}

impl Prerequisites for MemberInstances {
    fn waive(&self, instance: &Key) -> Arc<()> {
        self.waived.mark(&machine_name(instance))
    }

    fn detaching(&self, volume: &VolumeId) -> Result<Option<Key>, HostError> {
        let names = self.containers.users_of(volume);
        if names.is_empty() || volume.kind != VolumeKind::Custom {
            return Ok(None);
        }
        let failed =
            |error| HostError::transient("read its users", ReasonCode::Unreadable, store_failed(error).message);
        let (store, member) = (self.replica.store(), &self.replica.node().name);
        let all = store.list(Instance::KIND).map_err(failed)?.into_iter().map(|it| it.key);
        let users: Vec<Key> = all.filter(|key| names.contains(&machine_name(key))).collect();
        let state = store.part(&|known| detaching::read_set(&users, known)).map_err(failed)?;
        let is_volume = |key: &Key| VolumeName::of(key).is_some_and(|name| name.id(&key.project) == *volume);
        Ok(users
            .into_iter()
            .find(|key| state.get(key).is_some_and(|it| detaching::is_due(it, member, &is_volume, &state))))
    }

    fn unmet<'a>(&'a self, instance: &'a Key, after: &'a [String]) -> HostFuture<'a, Option<String>> {
        let failed =
            |error: ApiError| HostError::transient("read what it starts after", ReasonCode::Unreadable, error.message);
        Box::pin(async move {
            for entry in after.iter().filter(|_| !self.waived.has(&machine_name(instance))) {
                let (awaited, mut causes) = (self.awaited(instance, entry).map_err(failed)?, Vec::new());
                let spare = order::spare(entry, awaited.values().map(Vec::len).sum());
                for (member, keys) in awaited {
                    let unready = match member == self.replica.node().name {
                        true => unready_here(&self.replica, (self.containers.as_ref(), &self.probes), &keys).await.ok(),
                        false => self.unready_on(&member, &keys).await,
                    };
                    match unready {
                        Some(unready) => causes
                            .extend(unready.iter().map(|key| format!("{key}, which is not running or not healthy"))),
                        None => causes
                            .extend(keys.iter().map(|key| format!("{key}, whose member {member} does not answer"))),
                    }
                    if causes.len() > spare {
                        return Ok(Some(format!("it starts after {}", causes[..=spare].join(", or "))));
                    }
                }
            }
            Ok(None)
        })
    }
}

impl MemberInstances {
    /// The named instances by member. One that is missing, lost or meant to be stopped holds nobody back.
    fn awaited(&self, instance: &Key, entry: &str) -> Result<BTreeMap<MemberName, Vec<Key>>, ApiError> {
        let keys = order::candidates(instance, entry).collect();
        let reads = ReadSet { keys, ..ReadSet::default() };
        let state = self.replica.store().part(&|_| reads.clone()).map_err(store_failed)?;
        let named = order::meant(instance, entry, &|key| state.get(key).is_some()).into_iter();
        let mut awaited: BTreeMap<MemberName, Vec<Key>> = BTreeMap::new();
        for other in named.filter(|key| key != instance).filter_map(|key| state.get(&key)) {
            let is_to_run = other.phase != Phase::Deleting && power::wanted(other) == PowerState::Running;
            for (member, _) in other.assigned().filter(|_| is_to_run) {
                awaited.entry(member.clone()).or_default().push(other.key.clone());
            }
        }
        Ok(awaited)
    }

    async fn unready_on(&self, member: &MemberName, keys: &[Key]) -> Option<Vec<Key>> {
        let client = self.peers.client(self.replica.member(member).ok()?.spec.text("address"), Channel::Calls).ok()?;
        client.with_timeout(ANSWER_MAX).post(internal::UNREADY, &json!(keys)).await.ok()
    }
}

/// Those of the instances that do not run on this member, or whose health check does not pass.
///
/// # Errors
/// When the replica cannot be read.
pub async fn unready_here(
    replica: &Replica,
    (containers, probes): (&dyn Containers, &Probes),
    keys: &[Key],
) -> Result<Vec<Key>, ApiError> {
    let mut unready = Vec::new();
    for key in keys {
        let (name, stored) = (machine_name(key), replica.store().get(key).map_err(store_failed)?);
        let is_healthy = stored.is_some_and(|it| {
            HealthCheck::of(&InstanceTurn::in_force(&it.spec)).is_empty() || probes.is_healthy(&name)
        });
        if !is_healthy || containers.power_of(&name).await != Ok(Power::Running) {
            unready.push(key.clone());
        }
    }
    Ok(unready)
}
