//! The keys that a running instance takes up only when it is restarted.

use super::power;
use crate::device::unsupported::ENVIRONMENT;
use seedbed_model::{Key, Object};

/// The beginnings of the further keys that LXD and Incus read only at a start.
const ON_LXD: [&str; 11] = [
    "limits.kernel.",
    "linux.sysctl.",
    "nvidia.",
    "oci.",
    "raw.idmap",
    "raw.lxc",
    "raw.qemu",
    "raw.seccomp",
    "security.idmap.",
    "security.privileged",
    "security.syscalls.",
];

/// Whether this is such a key on a member of Seedbed.
pub fn is_read_at_start(key: &str) -> bool {
    key == "security.nesting" || key.starts_with(ENVIRONMENT)
}

/// The same on LXD and Incus.
pub fn is_read_at_start_on_lxd(key: &str) -> bool {
    is_read_at_start(key) || ON_LXD.iter().any(|start| key.starts_with(start))
}

/// Whether an instance needs a restart after these paths of itself, or of one of its profiles, have changed.
pub fn needs_restart(instance: &Object, (changed, paths): (&Key, &[&str]), is_start_key: fn(&str) -> bool) -> bool {
    let own = instance.spec.config();
    // Its own keys win over those of its profiles.
    let counts = |key: &&str| *changed == instance.key || !own.contains_key(*key);
    let mut keys = paths.iter().filter_map(|path| path.strip_prefix("config.")).filter(counts);
    power::is_up(instance) && keys.any(is_start_key)
}
