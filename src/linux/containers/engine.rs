//! What the machine has to run containers with.

use std::path::Path;

use super::cgroups::Cgroups;
use crate::{Runner, SEARCH_PATH, ToolCommand};
use seedbed_host::{Engine, HostError, IdRange};
use seedbed_model::ReasonCode;

/// The numbers that containers may have where the machine gives root none: those of LXD.
const USUAL: IdRange = IdRange { first: 1_000_000, count: 1_000_000_000 };

/// From this version on liblxc knows control groups of version 2 only.
const V2_ONLY: u32 = 7;

/// What runs containers here.
pub async fn engine(runner: &dyn Runner, cgroups: &Cgroups) -> Engine {
    let ids = Some(machine_ids());
    match runner.run(ToolCommand::new("lxc-start", ["--version"])).await {
        Err(HostError { cause, hint, .. }) => {
            let missing: Vec<String> = [Some(cause), hint].into_iter().flatten().collect();
            Engine { version: String::new(), missing: Some(missing.join("; ")), ids }
        }
        Ok(output) => {
            let version = output.stdout.trim().to_owned();
            let missing = incompatibility(&version, cgroups.is_pure_v2());
            Engine { version, missing, ids }
        }
    }
}

/// Refuses to start anything on a machine that cannot run it whole.
pub fn must_fit(engine: &Engine, doing: &str) -> Result<(), HostError> {
    match &engine.missing {
        None => Ok(()),
        Some(missing) => Err(HostError::permanent(doing, ReasonCode::NoContainers, missing)),
    }
}

/// Whether the machine has AppArmor and can load rules for it.
pub fn has_apparmor() -> bool {
    let parser = SEARCH_PATH.split(':').any(|dir| Path::new(dir).join("apparmor_parser").exists());
    parser && read("/sys/module/apparmor/parameters/enabled").starts_with('Y')
}

/// Whether the kernel can refuse system calls.
pub fn has_seccomp() -> bool {
    read("/proc/self/status").lines().any(|line| line.starts_with("Seccomp:"))
}

/// lxc#4671: what does not fit together is told before half of a container stands.
fn incompatibility(version: &str, is_pure_v2: bool) -> Option<String> {
    let major: u32 = version.split('.').next()?.parse().ok()?;
    (major >= V2_ONLY && !is_pure_v2).then(|| {
        format!("liblxc {version} needs control groups of version 2 only: start the machine with systemd.unified_cgroup_hierarchy=1")
    })
}

/// The numbers that containers of this machine may have.
pub fn machine_ids() -> IdRange {
    ids(&read("/etc/subuid"), &read("/etc/subgid"))
}

/// Refuses a range that has other numbers of the machine than these.
pub fn must_be_for_containers(range: IdRange, doing: &str) -> Result<(), HostError> {
    let all = machine_ids();
    if all.inside(range.first).is_some_and(|offset| range.count <= all.count - offset) {
        return Ok(());
    }
    let cause = format!("it requests the IDs {range}, and those for containers are {all}");
    Err(HostError::permanent(doing, ReasonCode::InvalidConfig, cause).hinting("change `security.idmap.base`"))
}

/// The numbers that subuid(5) and subgid(5) give to root, as far as they are the same.
fn ids(users: &str, groups: &str) -> IdRange {
    let of_root = |table: &str| {
        let lines = table.lines().filter_map(|line| line.strip_prefix("root:")?.split_once(':'));
        let ranges = lines.filter_map(|(first, count)| {
            Some(IdRange { first: first.parse().ok()?, count: count.trim().parse().ok()? })
        });
        ranges.filter(|range| range.count >= IdRange::COUNT).max_by_key(|range| range.count)
    };
    match (of_root(users), of_root(groups)) {
        (Some(users), Some(groups)) if users == groups => users,
        _ => USUAL,
    }
}

fn read(path: &str) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Recorded;

    #[test]
    fn an_engine_of_version_7_needs_control_groups_of_version_2() {
        assert_eq!(
            (incompatibility("5.0.2", false), incompatibility("7.0.0", true), incompatibility("", false)),
            (None, None, None)
        );
        assert!(incompatibility("7.0.0", false).expect("unfit").contains("systemd.unified_cgroup_hierarchy=1"));
    }

    #[test]
    fn root_has_the_numbers_that_both_tables_give_it() {
        let table = "me:100000:65536\nroot:200000:10\nroot:2000000:131072\n";
        assert_eq!(ids(table, table), IdRange { first: 2_000_000, count: 131_072 });
        assert_eq!((ids("", table), ids("root:x:y", "root")), (USUAL, USUAL));
    }

    #[tokio::test]
    async fn a_machine_without_the_engine_says_what_to_install() {
        let engine = engine(&Recorded::default().missing(), &Cgroups::new(Path::new("/"))).await;
        let error = must_fit(&engine, "start it").expect_err("refused");
        assert_eq!(
            (error.reason, error.cause.as_str()),
            ("NoContainers", "the program `lxc-start` is not installed; install it: apt install lxc")
        );
    }
}
