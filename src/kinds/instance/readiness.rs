//! Whether an instance is ready after a restart or a rebuild: it stays up, has an address again, and cloud-init has finished.

use std::time::Duration;

use serde_json::Value;
use tokio::io::AsyncReadExt as _;
use tokio::time::{Instant, sleep};

use seedbed_host::{ContainerState, FoundContent, Host, HostError, Power, Reach, Stability};
use seedbed_model::{Key, ReasonCode};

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
        let (name, project, stable_s) = (&key.name, key.project.option(), Stability::STABLE_AFTER.as_secs());
        let cause = format!("it keeps ending within {stable_s} s of its start");
        HostError::permanent(format!("keep the instance `{name}` running"), ReasonCode::CrashLoop, cause)
            .hinting(format!("see its output: seedbed console {name} --show-log{project}"))
    })
}

/// Whether a container has an address that others can reach.
pub fn has_address(state: &ContainerState) -> bool {
    state.links.iter().flat_map(|link| &link.addresses).any(|address| address.scope == Reach::Global)
}

/// Why a container is not ready now; `None` when it is.
pub async fn unready(host: &Host, name: &str, needs_address: bool) -> Result<Option<Unready>, HostError> {
    let state = host.containers.state(name).await?;
    // The same apply may have removed its last interface.
    let needs_address = needs_address && state.links.iter().any(|link| link.name != "lo");
    Ok(match state.power {
        Power::Stopped => Some(Unready::Stopped),
        _ if host.containers.stability(name).uptime < UPTIME_MIN => Some(Unready::JustStarted),
        Power::Running | Power::Frozen if needs_address && !has_address(&state) => Some(Unready::NoAddress),
        Power::Running | Power::Frozen => cloud_init(host, name).await,
    })
}

/// Waits until a container is ready. `doing` is for errors.
pub async fn wait(host: &Host, name: &str, needs_address: bool, doing: &str) -> Result<(), HostError> {
    let deadline = Instant::now() + READY_WITHIN;
    loop {
        let limit_s = READY_WITHIN.as_secs();
        let cause = match unready(host, name, needs_address).await? {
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
            "later waves wait for it: correct the manifest, or declare it with `state: stopped` to go on without it";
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
