//! The types of instances in LXD's API.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::envelope::null_as_default;
use seedbed_model::Config;

/// One instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Instance {
    /// Its name.
    pub name: String,
    /// The fields that a `PUT` replaces.
    #[serde(flatten)]
    pub put: InstancePut,
    /// When it was created, in RFC 3339.
    pub created_at: String,
    /// When it was last started, in RFC 3339; 1970 when that is not known.
    pub last_used_at: String,
    /// Its keys together with those of its profiles.
    pub expanded_config: Config,
    /// Its devices together with those of its profiles.
    pub expanded_devices: BTreeMap<String, Config>,
    /// The name of `status_code`.
    pub status: String,
    /// See [`InstanceStatus`].
    pub status_code: u16,
    /// Its member; `none` on a server without a cluster.
    pub location: String,
    /// `container`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Its project.
    pub project: String,
    /// What it uses now. Only with `recursion=2`, and for one instance with `recursion=1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<InstanceState>,
    /// Its snapshots, the oldest first. Shown together with `state`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshots: Option<Vec<InstanceSnapshot>>,
}

/// A snapshot of an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceSnapshot {
    /// Its name, without that of the instance.
    pub name: String,
    /// The instance as it was configured then.
    #[serde(flatten)]
    pub put: InstancePut,
    /// When it was made, in RFC 3339.
    pub created_at: String,
    /// When it is deleted by itself, in RFC 3339; in the year 1 for never.
    pub expires_at: String,
    /// When the instance was last started before it, in RFC 3339; 1970 when that is not known.
    pub last_used_at: String,
    /// The keys together with those of the profiles.
    pub expanded_config: Config,
    /// The devices together with those of the profiles.
    pub expanded_devices: BTreeMap<String, Config>,
    /// Its size in bytes; -1 when that is not known.
    pub size: i64,
}

/// The fields of an instance that clients can change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstancePut {
    /// `x86_64`.
    #[serde(deserialize_with = "null_as_default")]
    pub architecture: String,
    /// Its own keys.
    #[serde(deserialize_with = "null_as_default")]
    pub config: Config,
    /// Its own devices by name.
    #[serde(deserialize_with = "null_as_default")]
    pub devices: BTreeMap<String, Config>,
    /// Whether it is deleted when it stops.
    pub ephemeral: bool,
    /// The names of its profiles. Later ones win.
    #[serde(deserialize_with = "null_as_default")]
    pub profiles: Vec<String>,
    /// Whether the memory of its programs is stored. It never is.
    pub stateful: bool,
    /// Free text.
    #[serde(deserialize_with = "null_as_default")]
    pub description: String,
}

/// The status of an instance, with LXD's names and numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum InstanceStatus {
    /// 102.
    Stopped,
    /// 103.
    Running,
    /// 110.
    Frozen,
    /// 112: its member cannot be asked, or could not make it.
    Error,
}

impl InstanceStatus {
    /// LXD's name of the status.
    pub fn word(self) -> &'static str {
        match self {
            Self::Stopped => "Stopped",
            Self::Running => "Running",
            Self::Frozen => "Frozen",
            Self::Error => "Error",
        }
    }

    /// LXD's number of the status.
    pub fn code(self) -> u16 {
        match self {
            Self::Stopped => 102,
            Self::Running => 103,
            Self::Frozen => 110,
            Self::Error => 112,
        }
    }
}

/// The body of `POST /1.0/instances`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstancesPost {
    /// Its name; empty for one that the server chooses.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// What its root begins with.
    pub source: InstanceSource,
    /// `container`, or empty.
    #[serde(rename = "type", deserialize_with = "null_as_default")]
    pub kind: String,
    /// A size of a public cloud, such as `t2.micro`.
    #[serde(deserialize_with = "null_as_default")]
    pub instance_type: String,
    /// See [`InstancePut::architecture`].
    #[serde(deserialize_with = "null_as_default")]
    pub architecture: String,
    /// See [`InstancePut::config`].
    #[serde(deserialize_with = "null_as_default")]
    pub config: Config,
    /// See [`InstancePut::devices`].
    #[serde(deserialize_with = "null_as_default")]
    pub devices: BTreeMap<String, Config>,
    /// See [`InstancePut::ephemeral`].
    pub ephemeral: bool,
    /// Its profiles. `None` for those of the image, or `default`; an empty list for none at all.
    pub profiles: Option<Vec<String>>,
    /// See [`InstancePut::description`].
    #[serde(deserialize_with = "null_as_default")]
    pub description: String,
}

/// What the root of a new instance begins with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceSource {
    /// Which of the other fields matter.
    #[serde(rename = "type")]
    pub kind: SourceType,
    /// The alias of the image.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub alias: String,
    /// The fingerprint of the image, or the beginning of it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub fingerprint: String,
    /// The server that has the image; empty for this one.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub server: String,
    /// What that server speaks: `simplestreams` or `lxd`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub protocol: String,
    /// Its certificate in PEM; empty when authorities vouch for it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub certificate: String,
    /// What is made from the image: `container`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub image_type: String,
    /// The instance to copy, or its snapshot: `c1`, `c1/s1`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub source: String,
    /// The project of that instance; empty for that of the new one.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub project: String,
    /// Whether its snapshots are left out.
    pub instance_only: bool,
    /// Whether an earlier copy is brought up to date.
    pub refresh: bool,
}

/// The body of `POST /1.0/instances/NAME/rebuild`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InstanceRebuildPost {
    /// What the new root begins with: an image, or nothing.
    pub source: InstanceSource,
}

/// The kinds of sources.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SourceType {
    /// An image.
    Image,
    /// Nothing: the root is empty.
    None,
    /// Another instance of this server.
    Copy,
    /// An instance of another server.
    Migration,
    /// Something else.
    #[default]
    #[serde(other)]
    Unknown,
}

/// The body of `POST /1.0/instances/NAME`: a new name, or a new place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstancePost {
    /// The new name.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// Whether it is to move.
    pub migration: bool,
    /// Whether its snapshots are to stay behind.
    pub instance_only: bool,
    /// The storage pool that it is to move to.
    #[serde(deserialize_with = "null_as_default")]
    pub pool: String,
    /// The project that it is to move to.
    #[serde(deserialize_with = "null_as_default")]
    pub project: String,
}

/// The body of `PUT /1.0/instances/NAME/state`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceStatePut {
    /// `start`, `stop`, `restart`, `freeze` or `unfreeze`.
    pub action: String,
    /// How many seconds it may take to end by itself: -1 for the usual time, and 0 for none.
    pub timeout: i64,
    /// Whether it is ended at once.
    pub force: bool,
    /// Whether the memory of its programs is stored.
    pub stateful: bool,
}

impl Default for InstanceStatePut {
    fn default() -> Self {
        Self { action: String::new(), timeout: -1, force: false, stateful: false }
    }
}

/// What an instance uses, and where it can be reached: `GET /1.0/instances/NAME/state`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceState {
    /// The name of `status_code`.
    pub status: String,
    /// See [`InstanceStatus`].
    pub status_code: u16,
    /// The use of its disks by the device's name.
    pub disk: BTreeMap<String, DiskUsage>,
    /// Its memory.
    pub memory: MemoryUsage,
    /// Its interfaces by name, as it sees them itself.
    #[serde(deserialize_with = "null_as_default")]
    pub network: BTreeMap<String, InstanceInterface>,
    /// The number on the member of its first process; 0 when it does not run.
    pub pid: i64,
    /// How many processes and threads it has.
    pub processes: i64,
    /// Its processors.
    pub cpu: CpuUsage,
}

/// The use of a disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DiskUsage {
    /// In bytes.
    pub usage: u64,
}

/// The use of processors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CpuUsage {
    /// In nanoseconds since it was started.
    pub usage: u64,
}

/// The use of memory, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MemoryUsage {
    /// In use now.
    pub usage: u64,
    /// In use at most since it was started.
    pub usage_peak: u64,
    /// Swapped out now.
    pub swap_usage: u64,
    /// Swapped out at most since it was started.
    pub swap_usage_peak: u64,
}

/// An interface of an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceInterface {
    /// Its addresses.
    #[serde(deserialize_with = "null_as_default")]
    pub addresses: Vec<InterfaceAddress>,
    /// Its traffic.
    pub counters: InterfaceCounters,
    /// Its hardware address.
    pub hwaddr: String,
    /// The name of its other end on the member.
    pub host_name: String,
    /// Its largest packet in bytes.
    pub mtu: u32,
    /// `up` or `down`.
    pub state: String,
    /// `broadcast` or `loopback`.
    #[serde(rename = "type")]
    pub kind: String,
}

/// An address of an interface.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InterfaceAddress {
    /// `inet` or `inet6`.
    pub family: String,
    /// The address itself.
    pub address: String,
    /// The length of its prefix.
    pub netmask: String,
    /// `global`, `link` or `local`.
    pub scope: String,
}

/// The traffic of an interface.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InterfaceCounters {
    /// Received bytes.
    pub bytes_received: u64,
    /// Sent bytes.
    pub bytes_sent: u64,
    /// Received packets.
    pub packets_received: u64,
    /// Sent packets.
    pub packets_sent: u64,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// What `lxc launch` of LXD 5.0.2 sends.
    #[test]
    fn the_request_of_lxds_client_is_read() {
        let sent = json!({
            "architecture": "", "config": {}, "devices": {}, "ephemeral": false, "profiles": null, "stateful": false,
            "description": "", "name": "c1", "instance_type": "", "type": "container",
            "source": {"type": "image", "certificate": "", "fingerprint": "ab", "allow_inconsistent": false},
        });
        let read: InstancesPost = serde_json::from_value(sent).expect("it is read");
        assert_eq!((read.name.as_str(), read.profiles, read.source.kind), ("c1", None, SourceType::Image));
        let other: InstanceSource = serde_json::from_value(json!({"type": "floppy"})).expect("it is read");
        assert_eq!(other.kind, SourceType::Unknown);
    }

    #[test]
    fn an_instance_has_its_fields_beside_those_that_can_be_changed() {
        let put = InstancePut { ephemeral: true, ..InstancePut::default() };
        let shown = json!(Instance { name: "c1".to_owned(), put, ..Instance::default() });
        assert_eq!((&shown["name"], &shown["ephemeral"], shown.get("state")), (&json!("c1"), &json!(true), None));
        let back: Instance = serde_json::from_value(shown).expect("it is read");
        assert!(back.put.ephemeral);
    }
}
