//! What a standby needs of an instance, and whether the stored state lets it take over.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::custom_volume::VolumeName;
use crate::data::{self};
use crate::follow_up::FollowUp;
use crate::instance::service::{AFTER, order};
use crate::instance::{self, Expanded, Instance, PowerState, machine_name, power};
use crate::member::Member;
use crate::records::maintenance::Evacuation;
use crate::replication::{ReplicatedPart, Replication, ReplicationSettings};
use crate::{Resource as _, effective_key_of};
use seedbed_host::{DesiredVolume, VolumeId, VolumeKind};
use seedbed_model::{ClusterState, CollectMap as _, Config, Key, MemberName, Object, Phase, suggest};
use serde_json::Value;

/// An instance with its keys and devices, and the volumes that it has attached.
pub struct InstanceFiles<'a> {
    /// The instance.
    pub instance: &'a Object,
    /// Its keys and devices, with those of its profiles.
    pub expanded: Expanded,
    /// The member that has it, or that it was lost with.
    pub member: &'a MemberName,
    /// The attached volumes that have files, or are getting them.
    pub volumes: Vec<&'a Object>,
    /// The attached volumes that the member has yet to create empty.
    pub blank: Vec<&'a Object>,
}

impl<'a> InstanceFiles<'a> {
    /// Those of one instance.
    pub fn of(instance: &'a Object, state: &'a ClusterState) -> Option<Self> {
        let member =
            instance.assigned().next().map(|(member, _)| member).or_else(|| instance.placements.keys().next())?;
        let expanded = instance::expanded(&instance.key, &instance.spec.read().ok()?, state);
        let volume = |device| state.get(&attached(device, &instance.key, state)?.located(member));
        let volumes: BTreeMap<&Key, &Object> =
            expanded.devices.values().filter_map(volume).map(|it| (&it.key, it)).collect_map();
        let (blank, volumes) =
            volumes.into_values().partition(|it| !data::holds_data(it) && !data::DataState::of(&it.spec).has_source());
        Some(Self { instance, member, volumes, blank, expanded })
    }

    /// Those of all instances that are not being deleted.
    pub fn all(state: &'a ClusterState) -> Vec<Self> {
        state
            .of_kind(Instance::KIND)
            .filter(|it| it.phase != Phase::Deleting)
            .filter_map(|it| Self::of(it, state))
            .collect()
    }

    /// The root.
    pub fn root(&self) -> Option<ReplicatedPart> {
        let pool = self.expanded.roots().find_map(|root| root.value("pool"))?.to_owned();
        let id = VolumeId { pool, kind: VolumeKind::Container, name: machine_name(&self.instance.key) };
        Some(part(self.instance, id))
    }

    /// The root, then the volumes.
    pub fn parts(&self) -> Option<Vec<ReplicatedPart>> {
        Some([self.root()?].into_iter().chain(self.volumes.iter().filter_map(|it| part_of_volume(it))).collect())
    }

    /// Whether it is to fail over by itself.
    pub fn is_automatic(&self) -> bool {
        ReplicationSettings::of(&self.expanded.config).is_some_and(|it| it.is_automatic)
    }

    fn is_paused(&self, state: &ClusterState) -> bool {
        state.get(&Replication::key(&self.instance.key)).and_then(Replication::of).is_some_and(|it| it.is_paused)
    }

    /// An [obstacle](Self::obstacle), or why it would not start by itself after the loss of its member.
    pub fn obstacle_after_crash(&self, standby: &MemberName, all: &[Self], state: &'a ClusterState) -> Option<String> {
        self.obstacle(standby, all, state).or_else(|| {
            let after = self
                .instance
                .spec
                .0
                .get(AFTER)?
                .as_array()
                .filter(|_| self.is_automatic() && !self.is_paused(state))?;

            let record = |it: &Self| state.get(&Replication::key(&it.instance.key)).and_then(Replication::of);
            let follows =
                |it: &Self| it.is_automatic() && record(it).is_none_or(|it| it.obstacle.is_none() && !it.is_paused);
            let is_lost_too = |it: &Self| it.member == self.member && !follows(it);
            let awaited = after.iter().filter_map(Value::as_str).find_map(|entry| {
                let named = order::meant(&self.instance.key, entry, &|key| state.get(key).is_some());
                let named: Vec<Self> = named
                    .iter()
                    .filter_map(|key| Self::of(state.get(key)?, state))
                    .filter(|it| power::wanted(it.instance) == PowerState::Running)
                    .collect();
                let spare = order::spare(entry, named.len());
                named.into_iter().filter(is_lost_too).nth(spare)
            })?;
            Some(format!(
                "it starts after {}, which is on {} too and does not fail over by itself",
                awaited.instance.key, self.member
            ))
        })
    }

    /// The fixed addresses that its member reserves for it, also while it is stopped, each with its bridge.
    fn fixed_addresses(&self) -> Vec<(&str, IpAddr)> {
        let mut all = Vec::new();
        for nic in self.expanded.devices.values().filter(|it| it.value("nictype").is_none_or(|kind| kind == "bridged"))
        {
            for key in ["ipv4.address", "ipv6.address"] {
                all.extend(
                    nic.value("network").or(nic.value("parent")).zip(nic.value(key).and_then(|it| it.parse().ok())),
                );
            }
        }
        all
    }

    /// The obstacle of an address that another instance has on the standby. One of another project is not named.
    fn address_clash(&self, standby: &MemberName, all: &[Self]) -> Option<String> {
        let (key, own) = (&self.instance.key, self.fixed_addresses());
        all.iter().filter(|it| !own.is_empty() && it.member == standby && it.instance.key != *key).find_map(|other| {
            let (bridge, address) = other.fixed_addresses().into_iter().find(|it| own.contains(it))?;
            let holder = match &other.instance.key {
                other if other.project == key.project => other.to_string(),
                _ => "an instance of another project".to_owned(),
            };
            Some(format!("{holder} on {standby} has {address} on `{bridge}` too (give one of them another address)"))
        })
    }

    /// Why the standby cannot take over, whatever its replica has. `all` are all instances.
    pub fn obstacle(&self, standby: &MemberName, all: &[Self], state: &ClusterState) -> Option<String> {
        if state.get(&Key::member(standby)).is_none_or(|record| record.phase != Phase::Created) {
            return Some(format!("{standby} is not a member of the cluster"));
        }
        if Evacuation::of(state, standby).is_some_and(|it| it.is_cordoned()) {
            return Some(format!("{standby} is evacuated (to end that: {})", suggest!("cluster restore {}", standby)));
        }
        let architecture = |name| {
            Some(state.get(&Key::member(name))?.spec.read::<Member>().ok()?.architecture).filter(|it| !it.is_empty())
        };
        if let Some((there, here)) =
            architecture(standby).zip(architecture(self.member)).filter(|(there, here)| there != here)
        {
            return Some(format!("{standby} has the architecture {there}, not {here}"));
        }
        if let Some(clash) = self.address_clash(standby, all) {
            return Some(clash);
        }
        self.volumes.iter().chain(&self.blank).find_map(|Object { key, spec, phase, .. }| {
            let shares = |other: &&Self| {
                other.instance.key != self.instance.key
                    && other.volumes.iter().chain(&other.blank).any(|it| it.key == *key)
            };
            let there = key.unlocated().located(standby);
            match all.iter().find(shares) {
                Some(other) => Some(format!("{} uses {key} too, and would be left without it", other.instance.key)),
                None if state.get(&there).is_some() => Some(format!("{there} exists already")),
                None if FollowUp::of(spec).is_some() || *phase == Phase::Deleting => {
                    Some(format!("{key} is being moved or deleted"))
                }
                None => None,
            }
        })
    }
}

/// The key of the volume that a device of an instance attaches, without its member.
pub fn attached(device: &Config, instance: &Key, state: &ClusterState) -> Option<Key> {
    let named = VolumeName::attached(|key| device.value(key))?.key(&instance.project);
    effective_key_of(&named, |key| Ok::<_, ()>(state.get(key).cloned())).ok()
}

/// The files of a volume.
pub fn part_of_volume(volume: &Object) -> Option<ReplicatedPart> {
    Some(part(volume, VolumeName::of(&volume.key)?.id(&volume.key.project)))
}

fn part(object: &Object, id: VolumeId) -> ReplicatedPart {
    ReplicatedPart { key: object.key.clone(), volume: DesiredVolume { id, uid: object.uid, size: None } }
}
