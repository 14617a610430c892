//! Whether an instance is ready after a restart or a rebuild: it stays up, has an address again, and cloud-init has finished.

use std::time::Duration;

use serde_json::Value;
use tokio::io::AsyncReadExt as _;
use tokio::time::{Instant, sleep};

use crate::follow_up::InstanceTurn;
use seedbed_host::{ContainerState, FoundContent, Host, HostError, Link, Power, Reach, Stability};
use seedbed_model::{Key, ReasonCode, suggest};

/// How long it must have stayed up.
const UPTIME_MIN: Duration = Duration::from_secs(3);
/// So many early exits in a row are a crash loop.
const CRASH_LOOP_EXITS: u32 = 3;

/// After this time the attempt fails, which stops the rollout until a later attempt finds the instance ready.
const READY_WITHIN: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The guest writes the file.
const RESULT_BYTES_MAX: u64 = 64 << 10;

const CLOUD_INIT: &str = "/etc/cloud/cloud.cfg";
const CLOUD_INIT_OFF: [&str; 2] = ["/etc/cloud/cloud-init.disabled", "/run/cloud-init/disabled"];
/// cloud-init links its result here when it has finished in this boot.
const FINISHED: &str = "/run/cloud-init/result.json";
const RESULT: &str = "/var/lib/cloud/data/result.json";

/// The kinds of interfaces that a guest builds on top of its devices.
const MADE_BY_GUESTS: [&str; 3] = ["bond", "bridge", "vlan"];

/// Why an instance is not ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unready {
    Stopped,
    JustStarted,
    NoAddress,
    CloudInitRuns,
    CloudInitFailed,
    CloudInitUnreadable,
}

/// The error of a running instance that keeps ending. The backoff after it delays the next start.
pub fn crash_loop(key: &Key, Stability { uptime, early_exits }: Stability) -> Option<HostError> {
    (early_exits >= CRASH_LOOP_EXITS && uptime < Stability::STABLE_AFTER).then(|| {
        let (name, project, stable_s) = (&key.name, key.project.option_words(), Stability::STABLE_AFTER.as_secs());
        let cause = format!("it keeps ending within {stable_s} s of its start");
        HostError::permanent(format!("keep the instance `{name}` running"), ReasonCode::CrashLoop, cause)
            .hinting(format!("see its output: {}", suggest!("console {} --show-log {}", name, project)))
    })
}

/// Whether an interface has an address that others can reach.
fn has_address(link: &Link) -> bool {
    link.addresses.iter().any(|address| address.scope == Reach::Global)
}

/// The value of [`InstanceTurn::addressed_interfaces`] for a container; `None` if it has no address.
pub fn addressed_interfaces(state: &ContainerState) -> Option<Vec<String>> {
    let links: Vec<&Link> = state.links.iter().filter(|link| has_address(link)).collect();
    // If an interface that the guest makes is missing after a restart, the guest has failed to make it.
    let are_devices = links.iter().all(|link| !MADE_BY_GUESTS.contains(&link.kind.as_str()));
    (!links.is_empty()).then(|| links.iter().filter(|_| are_devices).map(|link| link.name.clone()).collect())
}

/// Whether a container has yet to get an address again. The same apply may have removed the interfaces that had one.
fn lacks_address(state: &ContainerState, turn: &InstanceTurn) -> bool {
    let had_one = |link: &Link| match turn.addressed_interfaces.as_slice() {
        [] => link.name != "lo",
        names => names.contains(&link.name),
    };
    turn.needs_address && state.links.iter().any(had_one) && !state.links.iter().any(has_address)
}

/// Why a container is not ready now; `None` when it is.
pub async fn unready(host: &Host, name: &str, turn: &InstanceTurn) -> Result<Option<Unready>, HostError> {
    let state = host.containers.state(name).await?;
    Ok(match state.power {
        Power::Stopped => Some(Unready::Stopped),
        _ if host.containers.stability(name).uptime < UPTIME_MIN => Some(Unready::JustStarted),
        Power::Running | Power::Frozen if lacks_address(&state, turn) => Some(Unready::NoAddress),
        Power::Running | Power::Frozen => cloud_init(host, name).await,
    })
}

/// Waits until a container is ready. `doing` is for errors.
pub async fn wait(host: &Host, name: &str, turn: &InstanceTurn, doing: &str) -> Result<(), HostError> {
    let deadline = Instant::now() + READY_WITHIN;
    loop {
        let limit_s = READY_WITHIN.as_secs();
        let cause = match unready(host, name, turn).await? {
            None => return Ok(()),
            Some(Unready::JustStarted | Unready::NoAddress | Unready::CloudInitRuns) if Instant::now() < deadline => {
                sleep(POLL_INTERVAL).await;
                continue;
            }
            Some(Unready::NoAddress) => format!("it has no address after {limit_s} s"),
            Some(Unready::CloudInitRuns) => format!("cloud-init has not finished after {limit_s} s"),
            // Its errors may quote user data.
            Some(Unready::CloudInitFailed) => format!("cloud-init has reported errors in {RESULT}"),
            Some(Unready::CloudInitUnreadable) => {
                format!(
                    "cannot read {CLOUD_INIT} or {RESULT}, or the latter is malformed or larger than {} KiB",
                    RESULT_BYTES_MAX >> 10
                )
            }
            Some(Unready::Stopped | Unready::JustStarted) => "it has ended right after its start".to_owned(),
        };
        let hint =
            "later waves wait for it: correct the manifest, or declare it with `state: stopped` to continue without it";
        return Err(HostError::permanent(doing, ReasonCode::NotReady, cause).hinting(hint));
    }
}

async fn cloud_init(host: &Host, name: &str) -> Option<Unready> {
    let exists = async |path: &str| host.containers.read_file(name, path).await.is_ok();
    match host.containers.read_file(name, CLOUD_INIT).await {
        Ok(_) => {}
        Err(error) if ReasonCode::is_any(error.reason, &[ReasonCode::FileMissing, ReasonCode::NotADirectory]) => {
            return None;
        }
        Err(_) => return Some(Unready::CloudInitUnreadable),
    }
    if exists(CLOUD_INIT_OFF[0]).await || exists(CLOUD_INIT_OFF[1]).await {
        return None;
    }
    if !exists(FINISHED).await {
        return Some(Unready::CloudInitRuns);
    }
    let errors = cloud_init_errors(host, name).await;
    errors.map_or(Some(Unready::CloudInitUnreadable), |count| (count > 0).then_some(Unready::CloudInitFailed))
}

async fn cloud_init_errors(host: &Host, name: &str) -> Option<usize> {
    let FoundContent::File { bytes, .. } = host.containers.read_file(name, RESULT).await.ok()?.content else {
        return None;
    };
    let mut text = Vec::new();
    bytes.take(RESULT_BYTES_MAX).read_to_end(&mut text).await.ok()?;
    let result: Value = serde_json::from_slice(&text).ok()?;
    result["v1"]["errors"].as_array().map(Vec::len)
}

#[cfg(test)]
mod tests {
    use seedbed_host::{Counters, LinkAddress};

    use super::*;

    /// A container with interfaces that are written `NAME`, or `NAME=KIND` if they have an address.
    fn container(interfaces: &str) -> ContainerState {
        let address = LinkAddress { cidr: "10.0.0.2/24".parse().expect("an address"), scope: Reach::Global };
        let link = |text: &str| {
            let (name, kind) = text.split_once('=').unwrap_or((text, ""));
            Link {
                name: name.to_owned(),
                index: 0,
                kind: kind.to_owned(),
                alias: None,
                mtu: 1500,
                hwaddr: None,
                up: true,
                controller: None,
                addresses: Vec::from_iter((!kind.is_empty()).then_some(address)),
                counters: Counters::default(),
            }
        };
        ContainerState { links: interfaces.split(' ').map(link).collect(), ..ContainerState::default() }
    }

    #[test]
    fn an_instance_waits_for_an_address_only_while_it_has_an_interface_that_had_one() {
        for (before, after, waits) in [
            ("lo eth0=unknown eth1", "lo eth0 eth1", true),
            ("lo eth0=unknown eth1", "lo eth0", true),
            ("lo eth0=unknown eth1", "lo eth1", false),
            ("lo eth0=unknown eth1", "lo eth0 eth1=physical", false),
            ("lo eth0=unknown eth1=physical", "lo eth1", true),
            ("lo eth0 br0=bridge", "lo eth0", true),
            ("lo eth0 br0=bridge", "lo", false),
            ("lo eth0", "lo eth0", false),
        ] {
            let addressed = addressed_interfaces(&container(before));
            let turn = InstanceTurn {
                needs_address: addressed.is_some(),
                addressed_interfaces: addressed.unwrap_or_default(),
                ..InstanceTurn::default()
            };
            assert_eq!(lacks_address(&container(after), &turn), waits, "{before}, then {after}");
        }
    }
}
