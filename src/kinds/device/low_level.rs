//! The values of `raw.lxc`, `raw.idmap` and `limits.kernel.*` that would fail a start. They are refused before a container is stopped
//! for them.

use seedbed_host::IdMap;

/// The keys of lxc.container.conf(5) after `lxc.`, separated by blanks. One that ends with a dot is the beginning of many.
const LXC_KEYS: &str = "apparmor apparmor.allow_incomplete apparmor.allow_nesting apparmor.profile apparmor.raw arch autodev \
    autodev.tmpfs.size cap.drop cap.keep cgroup cgroup. cgroup2 cgroup2. console.buffer.size console.logfile console.path console.rotate \
    console.size environment environment. ephemeral execute.cmd group hook hook. idmap include init.cmd init.cwd init.gid init.groups init.uid \
    keyring.session log.file log.level log.syslog monitor.signal.pdeath monitor.unshare mount.auto mount.entry mount.fstab \
    namespace.clone namespace.keep namespace.share. net net. no_new_privs prlimit prlimit. proc proc. pty.max rootfs.managed rootfs.mount \
    rootfs.options rootfs.path sched.core seccomp.allow_nesting seccomp.notify.cookie seccomp.notify.proxy seccomp.profile \
    selinux.context selinux.context.keyring signal.halt signal.reboot signal.stop start.auto start.delay start.order sysctl sysctl. \
    time.offset.boot time.offset.monotonic tty.dir tty.max uts.name";

/// The resources of setrlimit(2).
const RESOURCES: [&str; 16] = [
    "as",
    "core",
    "cpu",
    "data",
    "fsize",
    "locks",
    "memlock",
    "msgqueue",
    "nice",
    "nofile",
    "nproc",
    "rss",
    "rtprio",
    "rttime",
    "sigpending",
    "stack",
];

/// Why no container starts with this value.
pub fn fault(key: &str, value: &str) -> Option<String> {
    match key.strip_prefix("limits.kernel.") {
        _ if value.is_empty() => None,
        Some(resource) if !RESOURCES.contains(&resource) => {
            Some(format!("the limits of the kernel are {}", RESOURCES.join(", ")))
        }
        Some(_) => (!is_limit(value))
            .then(|| "write LIMIT or SOFT:HARD, each a number or `unlimited`, with SOFT at most HARD".to_owned()),
        None if key == "raw.lxc" => {
            unknown_lxc_key(value).map(|name| format!("liblxc has no key `{}`", name.escape_debug()))
        }
        None if key == "raw.idmap" => IdMap::read(value).err(),
        None => None,
    }
}

fn is_limit(value: &str) -> bool {
    let number = |text: &str| if text == "unlimited" { Some(u64::MAX) } else { text.parse().ok() };
    let (soft, hard) = value.split_once(':').unwrap_or((value, value));
    number(soft).zip(number(hard)).is_some_and(|(soft, hard)| soft <= hard)
}

fn unknown_lxc_key(lines: &str) -> Option<&str> {
    let is_known =
        |name: &str| LXC_KEYS.split(' ').any(|known| known == name || known.ends_with('.') && name.starts_with(known));
    let mut keys = lines.lines().filter_map(|line| Some(line.split_once('=')?.0.trim()));
    keys.find(|key| key.strip_prefix("lxc.").is_some_and(|name| !is_known(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_is_found_and_the_lines_of_published_profiles_pass() {
        let usual = "# k8s\nlxc.apparmor.profile=unconfined\nlxc.cap.drop=\n lxc.cgroup2.devices.allow = a\nlxc.mount.auto=proc:rw sys:rw";
        assert_eq!(fault("raw.lxc", usual), None);
        assert_eq!(fault("raw.lxc", "lxc.cap.dorp=").as_deref(), Some("liblxc has no key `lxc.cap.dorp`"));
        for (value, is_valid) in [("9", true), ("1:unlimited", true), ("", true), ("abc", false), ("2:1", false)] {
            assert_eq!(fault("limits.kernel.nofile", value).is_none(), is_valid, "{value}");
        }
        assert!(fault("limits.kernel.nofiel", "9").is_some());
    }
}
