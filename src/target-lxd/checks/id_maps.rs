//! Volumes whose containers have different ID maps.
//!
//! A server gives the files of a volume the ID map of the container that mounts it. It refuses to change that map while another
//! container with a different one has the volume, even a stopped container. A volume with `security.shifted` or
//! `security.unmapped` is never changed.

use std::collections::BTreeMap;

use super::reached::{is_started, whole};
use crate::mapping::instance::STATE;
use crate::snapshot::ServerSnapshot;
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::{Instance, PowerState, effective, power};
use seedbed_model::{ClusterState, Code, Config, Finding, Key, Object, read_bool};
use seedbed_plan::PlannedChange;

/// How a server writes the map of a privileged container.
const EMPTY_MAP: &str = "[]";

/// The ID map of a container, as far as a client can tell.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IdMap {
    Privileged,
    Unprivileged,
    /// A range that no other container has.
    Isolated,
}

/// What a plan does with the power of a container.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Power {
    /// It is started or restarted.
    Starts,
    KeepsRunning,
    Stopped,
}

/// A container that has a volume after the plan.
struct VolumeUser<'a> {
    key: &'a Key,
    power: Power,
    /// The map with which it runs after the plan, or would start.
    map: IdMap,
    /// The map with which it has mounted the volume before the plan.
    mounted_with: Option<IdMap>,
    had_volume: bool,
}

/// The volumes that containers share after a plan.
pub struct SharedVolumes<'a> {
    users: BTreeMap<Key, Vec<VolumeUser<'a>>>,
    snapshot: &'a ServerSnapshot,
}

impl IdMap {
    fn of(config: &Config) -> Self {
        if is_set(config, "security.privileged") {
            Self::Privileged
        } else if is_set(config, "security.idmap.isolated") && config.value("security.idmap.base").is_none() {
            Self::Isolated
        } else {
            Self::Unprivileged
        }
    }

    /// The map of a running container. Its keys take effect only when it starts.
    fn of_running(instance: &Object, state: &ClusterState, snapshot: &ServerSnapshot) -> Self {
        let current = server_key(snapshot, &instance.key, "volatile.idmap.current");
        if current == server_key(snapshot, &instance.key, "volatile.idmap.next") {
            Self::of(&whole(instance, state).config)
        } else if current == Some(EMPTY_MAP) {
            Self::Privileged
        } else {
            Self::Unprivileged
        }
    }

    fn differs_from(self, other: Self) -> bool {
        self != other || self == Self::Isolated
    }

    fn word(self) -> &'static str {
        match self {
            Self::Privileged => "privileged",
            Self::Unprivileged => "unprivileged",
            Self::Isolated => "isolated",
        }
    }
}

impl VolumeUser<'_> {
    fn mounts(&self) -> bool {
        self.power == Power::Starts || (self.power == Power::KeepsRunning && !self.had_volume)
    }

    /// Whether the server refuses this mount, in any order of the writes. `is_mapped` says whether the files have a map now.
    fn is_refused_for(&self, other: &Self, is_mapped: bool) -> bool {
        let differs = self.map.differs_from(other.map);
        match other.power {
            Power::KeepsRunning => differs,
            // Of two restarts, the first one meets the earlier map of the other container.
            Power::Starts => {
                let meets_earlier_map = other.mounted_with.is_some_and(|earlier| self.map.differs_from(earlier));
                differs || (self.mounted_with.is_some() && meets_earlier_map)
            }
            Power::Stopped => {
                let changes_files = is_mapped == (self.map == IdMap::Privileged);
                differs && other.had_volume && changes_files
            }
        }
    }
}

impl<'a> SharedVolumes<'a> {
    /// `planned` are the changes that turn `before` into `after`.
    pub fn of(
        planned: &BTreeMap<&Key, &PlannedChange>,
        before: &ClusterState,
        after: &'a ClusterState,
        snapshot: &'a ServerSnapshot,
    ) -> Self {
        let mut users: BTreeMap<Key, Vec<VolumeUser<'a>>> = BTreeMap::new();
        let containers =
            after.of_kind(Instance::KIND).filter(|instance| instance.spec.text("type") != "virtual-machine");
        for instance in containers {
            let volumes = mapped_volumes(instance, after);
            if volumes.is_empty() {
                continue;
            }
            let change = planned.get(&instance.key).copied();
            let stored = before.get(&change.map_or_else(|| instance.key.clone(), PlannedChange::stored_key));
            let earlier_volumes = stored.map(|stored| mapped_volumes(stored, before)).unwrap_or_default();
            let running = stored.filter(|stored| power::is_up(stored));
            let current = running.map(|running| IdMap::of_running(running, before, snapshot));
            let power = if change.is_some_and(|change| is_started(change, stored, instance)) {
                Power::Starts
            } else if running.is_some() && instance.spec.text(STATE) != PowerState::Stopped.word() {
                Power::KeepsRunning
            } else {
                Power::Stopped
            };
            let kept = current.filter(|_| power == Power::KeepsRunning);
            let map = kept.unwrap_or_else(|| IdMap::of(&whole(instance, after).config));
            for volume in volumes {
                let had_volume = earlier_volumes.contains(&volume);
                let mounted_with = current.filter(|_| had_volume);
                let user = VolumeUser { key: &instance.key, power, map, mounted_with, had_volume };
                users.entry(volume).or_default().push(user);
            }
        }
        Self { users, snapshot }
    }

    /// The error for an instance that could not mount one of its volumes.
    pub fn refusal(&self, instance: &Key) -> Option<Finding> {
        self.users.iter().find_map(|(volume, users)| {
            let own = users.iter().find(|user| user.key == instance && user.mounts())?;
            let is_mapped = server_key(self.snapshot, volume, "volatile.idmap.last").is_some_and(|map| map != EMPTY_MAP);
            let other = users.iter().find(|other| other.key != instance && own.is_refused_for(other, is_mapped))?;
            let other_map = other.mounted_with.filter(|_| !own.map.differs_from(other.map)).unwrap_or(other.map);
            let text = format!(
                "{instance} could not mount {volume}: it is {}, and the {} {} has that volume with another ID map",
                own.map.word(),
                other_map.word(),
                other.key
            );
            let help = "stop its containers and set `security.shifted` on the volume, or give them one ID map while they are stopped";
            Some(Code::CannotStart.error(text).helping(help))
        })
    }
}

/// The volumes of an instance whose files get its ID map. It starts without an optional disk that fails.
pub fn mapped_volumes(instance: &Object, state: &ClusterState) -> Vec<Key> {
    let member = instance.assigned().next().map(|(member, _)| member);
    let volume_of = |device: &Config| {
        let named = effective(&VolumeName::attached(|key| device.value(key))?.key(&instance.key.project), state);
        let local = member.and_then(|member| state.get(&named.clone().located(member)));
        local.or_else(|| state.get(&named))
    };
    let is_mapped = |volume: &&Object| {
        let config = volume.spec.config();
        !is_set(&config, "security.shifted") && !is_set(&config, "security.unmapped")
    };
    let devices = whole(instance, state).devices;
    let required = devices.values().filter(|device| device.value("required").and_then(read_bool) != Some(false));
    required.filter_map(volume_of).filter(is_mapped).map(|volume| volume.key.clone()).collect()
}

fn is_set(config: &Config, key: &str) -> bool {
    config.value(key).and_then(read_bool) == Some(true)
}

/// A key that the server sets by itself. The planner's state has none of them.
fn server_key<'a>(snapshot: &'a ServerSnapshot, object: &Key, name: &str) -> Option<&'a str> {
    snapshot.objects.get(object)?.shared["config"][name].as_str().filter(|value| !value.is_empty())
}
