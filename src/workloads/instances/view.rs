//! Instances in the form of LXD's API.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::place::member_of;
use super::runtime::{ContainerRuntime, RuntimeState};
use seedbed_api::{
    ApiError, CpuUsage, Instance, InstanceInterface, InstancePut, InstanceSnapshot, InstanceState, InstanceStatus,
    InterfaceAddress, InterfaceCounters, MemoryUsage, NEVER,
};
use seedbed_host::{ContainerState, Counters, Link, LinkAddress, Power};
use seedbed_kinds::data::DELETE_PROTECTION;
use seedbed_kinds::instance::{Expanded, InstanceSpec, Snapshot, cloud_init_id, expand};
use seedbed_kinds::{Inputs, Local, local_of};
use seedbed_model::{
    CollectMap as _, Config, Key, MemberName, Object, OrderBy as _, PlacementPhase, Spec, Timestamp, read_bool,
};
use seedbed_service::error::store_failed;
use seedbed_service::events::rfc3339;
use seedbed_service::objects::records::{spec_of, typed};
use seedbed_service::replica::Replica;
use seedbed_store::{Store, StoreError};

/// The key under which clients look for the image of an instance.
const BASE_IMAGE: &str = "volatile.base_image";
/// What LXD calls the member of a server without a cluster.
const ALONE: &str = "none";

/// Shows instances. What several of them take from the same profile is read once.
pub struct View {
    store: Store,
    is_clustered: bool,
    read: RefCell<BTreeMap<Key, Option<Object>>>,
}

impl View {
    /// A view of this member's replica as it is now.
    ///
    /// # Errors
    /// When the replica cannot be read.
    pub fn new(replica: &Replica) -> Result<Self, ApiError> {
        Ok(Self { store: replica.store(), is_clustered: replica.is_clustered()?, read: RefCell::default() })
    }

    /// One instance. Its state and its snapshots are only there with `has_state`.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn show(&self, object: &Object, known: &RuntimeState, has_state: bool) -> Result<Instance, ApiError> {
        let spec: InstanceSpec = typed(object)?;
        let Expanded { config: expanded_config, devices: expanded_devices } = expand(&spec, &self.inputs(object)?);
        let status = status_of(object, known);
        Ok(Instance {
            name: object.key.name.clone(),
            created_at: rfc3339(object.created_at),
            last_used_at: rfc3339(Timestamp(0)),
            expanded_config: expanded_config.overlaid(&given(object, &spec)),
            expanded_devices,
            status: status.word().to_owned(),
            status_code: status.code(),
            location: self.location(object),
            kind: "container".to_owned(),
            project: object.key.project.0.clone(),
            state: has_state.then(|| state_of(status, known)),
            snapshots: has_state.then(|| self.snapshots(object)).transpose()?,
            put: put_of(object, spec),
        })
    }

    /// The snapshots of an instance, the oldest first.
    ///
    /// # Errors
    /// When they cannot be read.
    pub fn snapshots(&self, object: &Object) -> Result<Vec<InstanceSnapshot>, ApiError> {
        let spec: InstanceSpec = typed(object)?;
        let mut all: Vec<(&String, &Snapshot)> = spec.snapshots.iter().collect();
        all.order_by(|(_, snapshot)| snapshot.request);
        all.into_iter().map(|(name, snapshot)| self.snapshot(object, name, snapshot)).collect()
    }

    fn snapshot(&self, object: &Object, name: &str, snapshot: &Snapshot) -> Result<InstanceSnapshot, ApiError> {
        let spec = snapshot.instance.clone();
        let (key, placements) = (object.key.clone(), object.placements.clone());
        let then = Object { spec: spec_of(&spec)?, placements, ..Object::blank(key) };
        let Expanded { config, devices } = expand(&spec, &self.inputs(&then)?);
        Ok(InstanceSnapshot {
            name: name.to_owned(),
            created_at: rfc3339(snapshot.created_at),
            expires_at: snapshot.expires_at.map_or_else(|| NEVER.to_owned(), rfc3339),
            last_used_at: rfc3339(Timestamp(0)),
            expanded_config: config.overlaid(&given(&then, &spec)),
            expanded_devices: devices,
            size: -1,
            put: put_of(&then, spec),
        })
    }

    /// The keys and devices of an instance together with those of its profiles.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn expanded(&self, object: &Object) -> Result<Expanded, ApiError> {
        Ok(expand(&typed(object)?, &self.inputs(object)?))
    }

    /// The keys that follow from all the rest. They take too long for lists, so only a single instance has them.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn derived(&self, object: &Object) -> Result<Config, ApiError> {
        let (spec, id) = (typed::<InstanceSpec>(object)?, self.local(object)?.as_ref().and_then(cloud_init_id));
        let keys =
            [("volatile.apply_template", spec.pending_trigger()), ("volatile.cloud-init.instance-id", id.as_deref())];
        Ok(keys.into_iter().filter_map(|(key, value)| Some((key, value?))).collect())
    }

    /// Whether an instance must not be deleted: `security.protection.delete`.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn is_protected(&self, object: &Object) -> Result<bool, ApiError> {
        let expanded = self.expanded(object)?;
        Ok(expanded.config.value(DELETE_PROTECTION).and_then(read_bool) == Some(true))
    }

    fn inputs(&self, object: &Object) -> Result<Inputs, ApiError> {
        Ok(self.local(object)?.map(|local| local.inputs).unwrap_or_default())
    }

    fn local(&self, object: &Object) -> Result<Option<Local<Spec>>, ApiError> {
        let Some(member) = member_of(object) else { return Ok(None) };
        local_of(object, member, |key| self.get(key)).map_err(store_failed)
    }

    fn get(&self, key: &Key) -> Result<Option<Object>, StoreError> {
        if let Some(known) = self.read.borrow().get(key) {
            return Ok(known.clone());
        }
        let found = self.store.get(key)?;
        self.read.borrow_mut().insert(key.clone(), found.clone());
        Ok(found)
    }

    fn location(&self, object: &Object) -> String {
        if !self.is_clustered {
            return ALONE.to_owned();
        }
        let member = member_of(object).or_else(|| object.placements.keys().next());
        member.map(|member| member.0.clone()).unwrap_or_default()
    }
}

/// The fields of an instance that a `PUT` replaces, as clients see them.
pub fn put_of(object: &Object, spec: InstanceSpec) -> InstancePut {
    let config = spec.config.overlaid(&given(object, &spec));
    let InstanceSpec { architecture, devices, ephemeral, profiles, description, .. } = spec;
    InstancePut { architecture, config, devices, ephemeral, profiles, stateful: false, description }
}

/// What the `ETag` of an instance is about. What its member keeps in `volatile.*` changes by itself, and is no reason to
/// start over.
pub fn tagged(put: &InstancePut) -> InstancePut {
    let mut tagged = put.clone();
    tagged.config.retain(|key, _| !key.starts_with("volatile."));
    tagged
}

/// Takes out of a configuration what clients only send back because they have seen it.
pub fn without_given(mut config: Config, object: &Object, spec: &InstanceSpec) -> Config {
    let given = given(object, spec);
    config.retain(|key, value| given.get(key) != Some(&*value));
    config
}

/// The keys that nobody has set: the image, and what the member has chosen.
fn given(object: &Object, spec: &InstanceSpec) -> Config {
    let own = member_of(object).and_then(|member| object.placements.get(member)).map(|placement| &placement.config);
    let mut given = own.cloned().unwrap_or_default();
    if !spec.image.is_empty() {
        given.insert(BASE_IMAGE.to_owned(), spec.image.clone());
    }
    given.retain(|key, _| !spec.config.contains_key(key));
    given
}

fn status_of(object: &Object, known: &RuntimeState) -> InstanceStatus {
    let RuntimeState::Now(ContainerRuntime { uid, power, .. }) = known else { return InstanceStatus::Error };
    let member: Option<&MemberName> = member_of(object);
    let placement = member.and_then(|member| object.placements.get(member));
    let has_failed = placement.is_none_or(|placement| placement.phase == PlacementPhase::Errored);
    match power {
        Power::Running => InstanceStatus::Running,
        Power::Frozen => InstanceStatus::Frozen,
        Power::Stopped if uid.is_none() && has_failed => InstanceStatus::Error,
        Power::Stopped => InstanceStatus::Stopped,
    }
}

/// What an instance uses, in the form of LXD's API.
pub fn state_of(status: InstanceStatus, known: &RuntimeState) -> InstanceState {
    let now = match known {
        RuntimeState::Now(ContainerRuntime { state: Some(state), .. }) => state.clone(),
        RuntimeState::Now(_) | RuntimeState::Unknown => ContainerState::default(),
    };
    let (usage, usage_peak, swap_usage) = (now.memory.used, now.memory.peak, now.memory.swap);
    InstanceState {
        status: status.word().to_owned(),
        status_code: status.code(),
        disk: BTreeMap::new(),
        memory: MemoryUsage { usage, usage_peak, swap_usage, swap_usage_peak: 0 },
        network: now.links.iter().map(|link| (link.name.clone(), interface(link))).collect_map(),
        pid: i64::from(now.pid),
        processes: i64::try_from(now.processes).unwrap_or(i64::MAX),
        cpu: CpuUsage { usage: now.cpu_ns },
    }
}

fn interface(link: &Link) -> InstanceInterface {
    let Counters { bytes_received, bytes_sent, packets_received, packets_sent } = link.counters;
    InstanceInterface {
        addresses: link.addresses.iter().map(address).collect(),
        counters: InterfaceCounters { bytes_received, bytes_sent, packets_received, packets_sent },
        hwaddr: link.hwaddr.filter(|_| link.kind != "loopback").map(|hwaddr| hwaddr.to_string()).unwrap_or_default(),
        host_name: String::new(),
        mtu: link.mtu,
        state: if link.up { "up" } else { "down" }.to_owned(),
        kind: if link.kind == "loopback" { "loopback" } else { "broadcast" }.to_owned(),
    }
}

fn address(held: &LinkAddress) -> InterfaceAddress {
    let text = held.cidr.to_string();
    let (address, netmask) = text.split_once('/').unwrap_or((&text, ""));
    let family = if address.contains(':') { "inet6" } else { "inet" };
    InterfaceAddress {
        family: family.to_owned(),
        address: address.to_owned(),
        netmask: netmask.to_owned(),
        scope: held.scope.to_string(),
    }
}
