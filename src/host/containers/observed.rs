//! The observed state of containers, and what they use.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::id_range::IdRange;
use crate::{HostError, Link, VolumeId};
use seedbed_model::{ReasonCode, Revision};

/// What runs containers on a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Engine {
    /// The version of liblxc; empty when there is none.
    pub version: String,
    /// What is missing, by tool and Debian package or by part of the kernel: no container starts.
    pub missing: Option<String>,
    /// The numbers of the machine that containers may have: see [`IdRange::free`].
    pub ids: Option<IdRange>,
}

/// A container in the list of all.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainerEntry {
    /// Its name on this machine.
    pub name: String,
    /// The object that it was made for; `None` where that cannot be read.
    pub uid: Option<Revision>,
    /// Whether it runs.
    pub power: Power,
}

/// What exists under the name of a container.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedContainer {
    /// Whose it is.
    pub medium: ContainerMedium,
    /// The volume with its root, as it is written down; `None` where that cannot be read.
    pub root: Option<VolumeId>,
    /// Whether it runs.
    pub power: Power,
    /// Whether the recorded state is the desired one. The settings count only while it runs: a start records them.
    pub is_configured: bool,
    /// Whether it has the limits that are asked for. One that does not run has them.
    pub is_limited: bool,
    /// Whether it has the devices that are asked for. Of one that does not run: whether nothing is left of them.
    pub has_devices: bool,
    /// What differs until it is started again, as [`DesiredContainer::needs_restart`](super::DesiredContainer::needs_restart)
    /// names it.
    pub needs_restart: Vec<String>,
    /// How it ended; `None` while it runs, when it has never run, and when it ended with the machine.
    pub ended: Option<Ending>,
}

/// Whose a container is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ContainerMedium {
    /// Made for this very object.
    #[default]
    Ours,
    /// An earlier object's: never touched.
    Foreign {
        /// What it is.
        what: String,
        /// What to do.
        hint: String,
    },
}

/// Whether a container runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Power {
    /// It does not.
    #[default]
    Stopped,
    /// It does.
    Running,
    /// It does, and its programs are frozen.
    Frozen,
}

/// How a container ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    /// It was switched off, from inside or outside.
    Halt,
    /// It was restarted from inside. It is to be started again, with what is written down now.
    Reboot,
}

/// How well a container stays up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stability {
    /// The time since its last start.
    pub uptime: std::time::Duration,
    /// How many runs in a row before that start have ended by themselves within [`Self::STABLE_AFTER`]. A stop and a new
    /// configuration reset it.
    pub early_exits: u32,
}

impl Stability {
    /// A shorter run counts as a crash.
    pub const STABLE_AFTER: std::time::Duration = std::time::Duration::from_secs(60);
    /// That of a host whose containers run no real programs, or that does not measure them.
    pub const STABLE: Self = Self { uptime: Self::STABLE_AFTER, early_exits: 0 };
}

/// What a container uses, and where it can be reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainerState {
    /// Whether it runs.
    pub power: Power,
    /// The number on the machine of its first process; 0 when it does not run.
    pub pid: i32,
    /// How many processes and threads it has.
    pub processes: u64,
    /// How long it has used processors, in nanoseconds.
    pub cpu_ns: u64,
    /// Its memory.
    pub memory: MemoryUse,
    /// Its interfaces, as it sees them itself.
    pub links: Vec<Link>,
}

/// The memory of a container, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryUse {
    /// In use now.
    pub used: u64,
    /// In use at most since it was started; 0 where the kernel does not count it.
    pub peak: u64,
    /// Swapped out now.
    pub swap: u64,
}

/// What a running container uses, in the detail of metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ContainerUsage {
    /// For each processor, the nanoseconds in user mode and in the kernel. Where the kernel has only sums, there is one.
    pub cpu_ns: Vec<[u64; 2]>,
    /// How many processes and threads it has.
    pub processes: u64,
    /// Its memory.
    pub memory: MemoryUse,
    /// The most memory that it may use, in bytes: its limit, or all that the machine has.
    pub memory_max: u64,
    /// The kinds of memory in bytes, by the names that `memory.stat` has in version 2 of control groups.
    pub memory_kinds: BTreeMap<String, u64>,
    /// For each interface: the bytes, packets, errors and drops that it has received, and then those that it has sent.
    pub interfaces: BTreeMap<String, [u64; 8]>,
    /// For each block device: the bytes read and written, and the numbers of reads and of writes.
    pub disks: BTreeMap<String, [u64; 4]>,
    /// The file systems of its root and its disks.
    pub file_systems: Vec<FileSystemUsage>,
}

/// The space of a file system that a container has.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileSystemUsage {
    /// Where the container has it.
    pub path: String,
    /// What the machine has mounted.
    pub device: String,
    /// Its type: `ext4`.
    pub kind: String,
    /// Its size, its free space, and what is available of that to others than root, in bytes.
    pub bytes: [u64; 3],
}

/// What is written down while a container runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ContainerLog {
    /// What it writes to its console.
    Console,
    /// What the engine says of its latest start.
    Engine,
}

impl ContainerMedium {
    /// Refuses to touch what is somebody else's.
    ///
    /// # Errors
    /// Whose it is, and what to do.
    pub fn refuse(&self, doing: impl Into<String>) -> Result<(), HostError> {
        match self {
            Self::Ours => Ok(()),
            Self::Foreign { what, hint } => {
                Err(HostError::permanent(doing, ReasonCode::ContainerTaken, what).hinting(hint))
            }
        }
    }
}
