//! The record that an instance is to have, and the member that a forward is to be on. Pure.

use std::collections::BTreeMap;

use crate::records::{CheckedChange, member_of};
use seedbed_host::{DesiredVolume, VolumeId, VolumeKind};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::instance::{self, Expanded, Instance, machine_name};
use seedbed_kinds::replication::{
    ReplicatedPart, Replication, ReplicationPhase, ReplicationSettings, followed_instance,
};
use seedbed_kinds::{Resource as _, effective_key_of};
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Config, Expect, Generation, Key, MemberName, Object, Phase,
};
use seedbed_plan::failover::successor;

/// An instance with its keys and devices, and the volumes that it has attached.
pub struct InstanceFiles<'a> {
    pub instance: &'a Object,
    pub expanded: Expanded,
    /// The member that has it, or that it was lost with.
    pub member: &'a MemberName,
    pub volumes: Vec<&'a Object>,
}

impl<'a> InstanceFiles<'a> {
    pub fn of(instance: &'a Object, state: &'a ClusterState) -> Option<Self> {
        let member = member_of(instance).or_else(|| instance.placements.keys().next())?;
        let expanded = instance::expanded(&instance.key, &instance.spec.read().ok()?, state);
        let volume = |device| state.get(&attached(device, &instance.key, state)?.located(member));
        let volumes: BTreeMap<&Key, &Object> =
            expanded.devices.values().filter_map(volume).map(|it| (&it.key, it)).collect_map();
        Some(Self { instance, member, volumes: volumes.into_values().collect(), expanded })
    }

    pub fn all(state: &'a ClusterState) -> Vec<Self> {
        state
            .of_kind(Instance::KIND)
            .filter(|it| it.phase != Phase::Deleting)
            .filter_map(|it| Self::of(it, state))
            .collect()
    }

    pub fn root(&self) -> Option<ReplicatedPart> {
        let pool = self.expanded.roots().find_map(|root| root.value("pool"))?.to_owned();
        let id = VolumeId { pool, kind: VolumeKind::Container, name: machine_name(&self.instance.key) };
        Some(part(self.instance, id))
    }

    /// The root, then the volumes.
    pub fn parts(&self) -> Option<Vec<ReplicatedPart>> {
        Some([self.root()?].into_iter().chain(self.volumes.iter().filter_map(|it| part_of_volume(it))).collect())
    }

    /// Why the standby cannot take over, whatever its replica has. `all` are all instances.
    pub fn obstacle(&self, standby: &MemberName, all: &[Self], state: &ClusterState) -> Option<String> {
        if state.get(&Key::member(standby)).is_none_or(|record| record.phase != Phase::Created) {
            return Some(format!("{standby} is not a member of the cluster"));
        }
        self.volumes.iter().find_map(|Object { key, spec, phase, .. }| {
            let shares = |other: &&Self| {
                other.instance.key != self.instance.key && other.volumes.iter().any(|it| it.key == *key)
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

pub fn part_of_volume(volume: &Object) -> Option<ReplicatedPart> {
    Some(part(volume, VolumeName::of(&volume.key)?.id(&volume.key.project)))
}

fn part(object: &Object, id: VolumeId) -> ReplicatedPart {
    ReplicatedPart { key: object.key.clone(), volume: DesiredVolume { id, uid: object.uid, size: None } }
}

/// The record of an instance; `None` for one that is not replicated, has no root yet, or is moving.
pub fn record(
    files: &InstanceFiles<'_>,
    stored: Option<&Replication>,
    (all, state): (&[InstanceFiles<'_>], &ClusterState),
    active_answers: bool,
) -> Option<Replication> {
    let InstanceFiles { instance, member, .. } = *files;
    let settings = ReplicationSettings::of(&files.expanded.config)?;
    let is_paused = stored.is_some_and(|it| it.is_paused);
    let stored = stored.filter(|it| it.uid == instance.uid && it.active == *member);
    let has_root = instance.assigned().any(|(_, placement)| placement.applied_generation > Generation(0));
    if instance.is_moving() || !(has_root || stored.is_some()) {
        return None;
    }
    // The replica may be all that is left, so it is not given up for one that cannot be seeded.
    let (named, is_member) = (settings.standby(member), |name: &MemberName| state.get(&Key::member(name)).is_some());
    let stays = |it: &&Replication| !active_answers || !is_member(named) && is_member(&it.standby);
    let standby = stored.filter(stays).map_or(named, |it| &it.standby);
    let has_standby = is_member(standby);
    let phase =
        stored.filter(|it| it.standby == *standby && has_standby).map_or(ReplicationPhase::Seeding, |it| it.phase);
    let mut record = Replication {
        instance: instance.key.clone(),
        uid: instance.uid,
        active: member.clone(),
        standby: standby.clone(),
        phase,
        parts: files.parts()?,
        interval: settings.interval,
        max_loss: settings.max_loss,
        is_automatic: settings.is_automatic,
        is_paused,
        obstacle: files.obstacle(if active_answers { named } else { standby }, all, state),
    };
    if record.needs_lease() && !record.is_to_be_armed() {
        record.phase = ReplicationPhase::Ready;
    }
    Some(record)
}

/// The changes that bring a forward to the member of the instance that it follows.
pub fn follow(forward: &Object, state: &ClusterState) -> Vec<CheckedChange> {
    let instance = followed_instance(&forward.spec.config()).and_then(|key| state.get(&key));
    let member = instance.filter(|it| !it.is_moving() && it.phase != Phase::Deleting).and_then(member_of);
    let is_live = !matches!(forward.phase, Phase::Deleting | Phase::Pending);
    let Some(member) = member.filter(|member| is_live && forward.key.location.as_ref() != Some(member)) else {
        return Vec::new();
    };
    let key = forward.key.unlocated().located(member);
    let there = Expect::at(key.clone(), state.get(&key).map(Object::version));
    let delete = Change::Delete { key: forward.key.clone() };
    vec![(there, Change::Put(successor(forward, key, member))), (Expect::unchanged(forward), delete)]
}
