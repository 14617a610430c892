//! The settings in a desired container: its guest API, its halt policy, its start options and its host devices.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tokio::net::UnixListener;
use tokio::sync::watch;

use super::direct_nic::DirectNic;
use super::nic_filter::NicFilter;
use super::start_options::{DeviceNode, DeviceQuery, StartOptions};
use seedbed_model::Config;

/// The settings of one container. A machine records them in a file of their own, which it reads without the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ContainerSettings {
    /// How it is stopped when the machine halts.
    pub halt: HaltPolicy,
    /// What its guest API shows; `None` when it has none.
    pub guest: Option<GuestData>,
    /// The options of its next start.
    pub start: StartOptions,
    /// Its device nodes, by the names of their devices.
    pub nodes: BTreeMap<String, DeviceNode>,
    /// The same for its GPU and USB devices.
    pub queries: BTreeMap<String, DeviceQuery>,
    /// The same for its macvlan, physical and routed interfaces.
    pub interfaces: BTreeMap<String, DirectNic>,
    /// How much swap it may use; `None` for no limit.
    pub swap_bytes: Option<u64>,
    /// Whether other containers with this setting may have the same range of ids.
    pub shares_ids: bool,
    /// The disk devices that also show the mounts below their sources.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub recursive_disks: BTreeSet<String>,
    /// The filters of its bridged interfaces.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub filters: Vec<NicFilter>,
}

impl ContainerSettings {
    /// Whether a running container with the `recorded` settings has these. Release a5b9871b recorded none: such a container
    /// gets its guest API with its next start, which is no drift.
    pub fn are_met_by(&self, recorded: Option<&Self>) -> bool {
        match recorded {
            Some(recorded) => recorded == self,
            None => *self == Self { guest: self.guest.clone(), ..Self::default() },
        }
    }
}

/// How a container is stopped when the machine halts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HaltPolicy {
    /// Higher ones are stopped first, equal ones together.
    pub priority: i64,
    /// The seconds that it gets to shut down before it is killed.
    pub timeout_s: u32,
}

impl Default for HaltPolicy {
    fn default() -> Self {
        Self { priority: 0, timeout_s: 30 }
    }
}

/// Everything that a container can read through its guest API.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuestData {
    /// The member that it runs on.
    pub location: String,
    /// Its name.
    pub hostname: String,
    /// When this changes, cloud-init sets the container up again at its next start.
    pub instance_id: String,
    /// Its `user.*` and `cloud-init.*` keys.
    pub config: BTreeMap<String, String>,
    /// Its devices by name.
    pub devices: BTreeMap<String, Config>,
}

impl GuestData {
    /// The prefixes of the keys that a guest may read, as in LXD.
    pub const PREFIXES: [&str; 2] = ["cloud-init.", "user."];

    /// Whether a guest may read this key.
    pub fn shows(key: &str) -> bool {
        Self::PREFIXES.iter().any(|prefix| key.starts_with(prefix))
    }
}

/// The guest API socket of one container, to be served.
pub struct GuestSocket {
    /// Only the root user of that container can connect.
    pub listener: UnixListener,
    /// The current data. The channel closes when the socket is no longer to be served.
    pub data: watch::Receiver<Arc<GuestData>>,
}
