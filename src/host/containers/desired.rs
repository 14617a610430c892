//! The desired state of a container, and what can be done to it.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::id_range::IdRange;
use super::limits::Limits;
use super::nic::Nic;
use super::proxy::Proxy;
use super::settings::ContainerSettings;
use crate::{VolumeId, VolumeKind};
use seedbed_model::Revision;

/// The desired state of a container on one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredContainer {
    /// Its name on this machine, with the project's where LXD writes that: `web1`, `shop_web1`.
    pub name: String,
    /// Distinguishes it from an earlier container of the same name.
    pub uid: Revision,
    /// The host name inside the container.
    pub hostname: String,
    /// The architecture, as the kernel names it: `x86_64`.
    pub architecture: String,
    /// The volume with its root.
    pub root: VolumeId,
    /// The user and group ids on the machine, or [`IdRange::ANY`].
    pub ids: IdRange,
    /// The resource limits.
    pub limits: Limits,
    /// The environment of its programs.
    pub environment: BTreeMap<String, String>,
    /// The devices by name, without those of LXD's type `none`.
    pub devices: BTreeMap<String, Device>,
    /// Whether it may have containers of its own: `security.nesting`.
    pub nesting: bool,
    /// Its guest API, halt policy, start options and host devices. A machine records them separately.
    #[serde(skip)]
    pub settings: ContainerSettings,
}

/// A device of a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Device {
    /// Files of the machine.
    Disk(Disk),
    /// An interface on a bridge.
    Nic(Nic),
    /// The limits of an interface. They are a device of their own, so that they change while the interface stays.
    Bandwidth(Bandwidth),
    /// A way for connections into or out of the container.
    Proxy(Proxy),
}

impl Device {
    /// Whether the engine makes it at a start, and it is gone when the container has ended.
    pub fn is_of_engine(&self) -> bool {
        matches!(self, Self::Disk(_) | Self::Nic(_))
    }

    /// Where a disk is in the container.
    pub fn mount_point(&self) -> Option<&Path> {
        if let Self::Disk(disk) = self { Some(Path::new(&disk.path)) } else { None }
    }

    /// Devices in the order in which they are attached: each after those that it may need.
    pub fn in_order(devices: &BTreeMap<String, Self>) -> Vec<(&String, &Self)> {
        let mut devices: Vec<(&String, &Self)> = devices.iter().collect();
        devices.sort_by_key(|&(_, device)| (!device.is_of_engine(), device.mount_point()));
        devices
    }
}

/// How fast an interface may be. What is `None` has no limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bandwidth {
    /// The interface.
    pub nic: Nic,
    /// What the container may receive, in bits a second.
    pub ingress_bps: Option<u64>,
    /// What it may send, in bits a second.
    pub egress_bps: Option<u64>,
}

/// Files of the machine that the container sees.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disk {
    /// What it sees.
    pub source: DiskSource,
    /// Where it sees it: an absolute path in the container.
    pub path: String,
    /// Whether it may only read.
    pub read_only: bool,
    /// Whether the container does not start without it.
    pub required: bool,
}

/// What a disk device shows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskSource {
    /// A custom volume. Its files belong to the container's users.
    Volume(VolumeId),
    /// A file or directory of the machine.
    Path {
        /// Its absolute path.
        path: PathBuf,
        /// Whether users of the machine are those of the same number in the container: LXD's `shift`. All of them are nobody
        /// otherwise.
        shift: bool,
        /// Whether a path with a symbolic link in it is refused: a tenant may have put it there.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        refuses_links: bool,
    },
}

/// One thing to do with a container.
///
/// A restart is [`Stop`](Self::Stop) or [`Kill`](Self::Kill), and then [`Start`](Self::Start). A new name is a new
/// container: [`Configure`](Self::Configure) that one and [`Remove`](Self::Remove) the other, while their volume is renamed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ContainerStep {
    /// Records the desired state. Of a running container, only the guest API and the halt policy change at once.
    Configure,
    /// Lets a running container have what [`DesiredContainer::limits`] say.
    Limit,
    /// Lets a running container have [`DesiredContainer::devices`]; removes what those of one that has ended have left.
    Plug,
    /// Starts it, with its devices. It must have been configured.
    Start,
    /// Asks it to end. One that still runs after this time fails, and goes on running.
    Stop {
        /// How long it may take.
        within: Duration,
    },
    /// Ends it at once.
    Kill,
    /// Freezes its programs.
    Freeze,
    /// Lets them go on.
    Unfreeze,
    /// Removes what is kept of it beside its volume. It must not run.
    Remove,
}

impl DesiredContainer {
    /// The minimum that is needed to find, end and remove a container.
    pub fn bare(name: String, uid: Revision) -> Self {
        Self {
            root: VolumeId { pool: String::new(), kind: VolumeKind::Container, name: name.clone() },
            name,
            uid,
            hostname: String::new(),
            architecture: std::env::consts::ARCH.to_owned(),
            ids: IdRange::ANY,
            limits: Limits::default(),
            environment: BTreeMap::new(),
            devices: BTreeMap::new(),
            nesting: false,
            settings: ContainerSettings::default(),
        }
    }

    /// What a container that was started as `started` has only once it is started again, in LXD's words where it has some.
    pub fn needs_restart(&self, started: &Self) -> Vec<&'static str> {
        let parts = [
            ("hostname", self.hostname != started.hostname),
            ("architecture", self.architecture != started.architecture),
            ("root", self.root != started.root),
            ("security.privileged", self.is_privileged() != started.is_privileged()),
            ("idmap", self.ids != started.ids && self.is_privileged() == started.is_privileged()),
            ("environment", self.environment != started.environment),
            ("security.nesting", self.nesting != started.nesting),
        ];
        parts.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name).collect()
    }

    /// The same with the numbers that the container has on this machine already, unless others are asked for.
    #[must_use]
    pub fn with_ids_of(&self, known: Option<&Self>) -> Self {
        let ids =
            known.filter(|known| self.ids.to_choose() == Some(known.ids.count)).map_or(self.ids, |known| known.ids);
        Self { ids, ..self.clone() }
    }

    /// Whether its root is the machine's.
    pub fn is_privileged(&self) -> bool {
        self.ids == IdRange::MACHINE
    }

    /// Whether a volume is its root or one of its disks.
    pub fn has_volume(&self, volume: &VolumeId) -> bool {
        let is_it = |disk: &Disk| matches!(&disk.source, DiskSource::Volume(id) if id == volume);
        self.root == *volume || self.devices.values().any(|device| matches!(device, Device::Disk(disk) if is_it(disk)))
    }

    /// Its interfaces.
    pub fn nics(&self) -> impl Iterator<Item = &Nic> {
        self.devices.values().filter_map(|device| match device {
            Device::Nic(nic) => Some(nic),
            Device::Disk(_) | Device::Bandwidth(_) | Device::Proxy(_) => None,
        })
    }
}

impl fmt::Display for ContainerStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Configure => f.write_str("write its configuration"),
            Self::Limit => f.write_str("change its limits"),
            Self::Plug => f.write_str("bring its devices up to date"),
            Self::Start => f.write_str("start it"),
            Self::Stop { within } => write!(f, "stop it within {} s", within.as_secs()),
            Self::Kill => f.write_str("force it to stop"),
            Self::Freeze => f.write_str("freeze it"),
            Self::Unfreeze => f.write_str("resume it"),
            Self::Remove => f.write_str("remove it"),
        }
    }
}
