//! Low-level options that a container gets at its start, and the device nodes that it gets at any time.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::id_mapping::IdMap;
use super::proxy::Account;

/// The options of one container. A change takes effect at its next start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StartOptions {
    /// The modules that the machine loads first.
    pub kernel_modules: Vec<String>,
    /// The limits of setrlimit(2) for its first process: `nofile` and `1024:4096`.
    pub process_limits: BTreeMap<String, String>,
    /// The values of sysctl(8) that are set in it.
    pub sysctls: BTreeMap<String, String>,
    /// Lines that end the configuration of liblxc.
    pub raw_lxc: String,
    /// Rules that end its AppArmor profile.
    pub raw_apparmor: String,
    /// A policy that replaces the usual one for system calls; empty for none.
    pub raw_seccomp: String,
    /// Users and groups of the machine that it has beside its own range.
    pub raw_idmap: IdMap,
    /// What stands for the subnets and the fixed addresses that it leases; empty until an apply changes those.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub leases: String,
}

impl StartOptions {
    /// The keys in which these differ from the options that a container was started with.
    pub fn differences(&self, started: &Self) -> Vec<&'static str> {
        let parts = [
            ("linux.kernel_modules", self.kernel_modules != started.kernel_modules),
            ("limits.kernel", self.process_limits != started.process_limits),
            ("linux.sysctl", self.sysctls != started.sysctls),
            ("raw.idmap", self.raw_idmap != started.raw_idmap),
            ("raw.lxc", self.raw_lxc != started.raw_lxc),
            ("raw.apparmor", self.raw_apparmor != started.raw_apparmor),
            ("its new address", self.leases != started.leases),
            ("raw.seccomp", self.raw_seccomp != started.raw_seccomp),
        ];
        parts.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name).collect()
    }
}

/// A character or block device of the machine in a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceNode {
    /// Whether it is a block device.
    pub is_block: bool,
    /// The node of the machine.
    pub source: PathBuf,
    /// Its major and minor number; `None` for those of the source.
    pub numbers: Option<(u32, u32)>,
    /// Its absolute path in the container.
    pub path: PathBuf,
    /// Its owner in the container.
    pub owner: Account,
    /// Its permissions.
    pub mode: u32,
    /// Whether the container does not start without its source.
    pub required: bool,
}

/// Graphics cards or USB devices of the machine, whose nodes a container gets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceQuery {
    /// Whether it is for USB devices.
    pub is_usb: bool,
    /// What they must have, by LXD's keys: `vendorid`, `productid`, `pci`, `id`, `serial`, `busnum` and `devnum`.
    pub filters: BTreeMap<String, String>,
    /// The owner of the nodes in the container.
    pub owner: Account,
    /// Their permissions.
    pub mode: u32,
    /// Whether the container does not start unless one matches.
    pub required: bool,
}
