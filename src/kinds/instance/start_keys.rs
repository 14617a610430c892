//! The keys that a running instance takes up only when it is restarted.

use super::power;
use crate::device::unsupported::ENVIRONMENT;
use seedbed_model::{Key, Object};

/// The beginnings of these keys on a member of Seedbed.
const ON_SEEDBED: [&str; 12] = [
    ENVIRONMENT,
    "limits.kernel.",
    "linux.kernel_modules",
    "linux.sysctl.",
    "raw.apparmor",
    "raw.idmap",
    "raw.lxc",
    "raw.seccomp",
    "security.idmap.base",
    "security.idmap.size",
    "security.nesting",
    "security.privileged",
];

/// The same for the further keys of LXD and Incus.
const ON_LXD: [&str; 5] = ["nvidia.", "oci.", "raw.qemu", "security.idmap.", "security.syscalls."];

/// Those that LXD and Incus apply at once.
const LIVE_ON_LXD: [&str; 2] = ["linux.kernel_modules", "raw.apparmor"];

/// The keys that the guest reads when it boots. No apply restarts an instance for them: cloud-init would provision it again.
const OF_CLOUD_INIT: [&str; 4] = ["cloud-init.", "user.network-config", "user.user-data", "user.vendor-data"];

/// Whether this is such a key on a member of Seedbed.
pub fn is_read_at_start(key: &str) -> bool {
    ON_SEEDBED.iter().any(|start| key.starts_with(start))
}

/// The same on LXD and Incus.
pub fn is_read_at_start_on_lxd(key: &str) -> bool {
    let is_hwaddr = key.starts_with("volatile.") && key.ends_with(".hwaddr");
    is_hwaddr
        || is_read_at_start(key) && !LIVE_ON_LXD.contains(&key)
        || ON_LXD.iter().any(|start| key.starts_with(start))
}

/// Whether an instance needs a restart after these keys of itself, or of one of its profiles, have changed.
pub fn needs_restart(instance: &Object, changed: &Key, config_keys: &[&str], is_start_key: fn(&str) -> bool) -> bool {
    let own = instance.spec.config();
    // Its own keys win over those of its profiles.
    let counts = |key: &&str| *changed == instance.key || !own.contains_key(*key);
    let mut keys = config_keys.iter().copied().filter(counts);
    power::is_up(instance)
        && keys.any(|key| is_start_key(key) || OF_CLOUD_INIT.iter().any(|start| key.starts_with(start)))
}
