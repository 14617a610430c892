//! Whether an instance is ready after a restart or a rebuild: it runs, has an address again, and cloud-init has finished.

use std::time::Duration;

use serde_json::Value;
use tokio::io::AsyncReadExt as _;
use tokio::time::{Instant, sleep};

use seedbed_host::{ContainerState, FoundContent, Host, HostError, Power, Reach};
use seedbed_model::ReasonCode;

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
    NoAddress,
    CloudInitRuns,
    CloudInitFailed,
}

/// Whether a container has an address that others can reach.
pub fn has_address(state: &ContainerState) -> bool {
    state.links.iter().flat_map(|link| &link.addresses).any(|address| address.scope == Reach::Global)
}

/// Why a container is not ready now; `None` when it is.
pub async fn unready(host: &Host, name: &str, needs_address: bool) -> Result<Option<Unready>, HostError> {
    let state = host.containers.state(name).await?;
    Ok(match state.power {
        Power::Stopped => Some(Unready::Stopped),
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
            Some(Unready::NoAddress | Unready::CloudInitRuns) if Instant::now() < deadline => {
                sleep(POLL_INTERVAL).await;
                continue;
            }
            Some(Unready::NoAddress) => format!("it has no address after {limit_s} s"),
            Some(Unready::CloudInitRuns) => format!("cloud-init has not finished after {limit_s} s"),
            // Its errors may quote user data.
            Some(Unready::CloudInitFailed) => format!("cloud-init has reported errors in {RESULT}"),
            Some(Unready::Stopped) => "it has ended right after its start".to_owned(),
        };
        let hint = "later waves wait for it: correct the manifest, or stop the instance to go on without it";
        return Err(HostError::permanent(doing, ReasonCode::NotReady, cause).hinting(hint));
    }
}

async fn cloud_init(host: &Host, name: &str) -> Option<Unready> {
    let exists = async |path: &str| host.containers.read_file(name, path).await.is_ok();
    if !exists(CLOUD_INIT).await || exists(CLOUD_INIT_OFF[0]).await || exists(CLOUD_INIT_OFF[1]).await {
        return None;
    }
    if !exists(FINISHED).await {
        return Some(Unready::CloudInitRuns);
    }
    let FoundContent::File { bytes, .. } = host.containers.read_file(name, RESULT).await.ok()?.content else {
        return None;
    };
    let mut text = Vec::new();
    bytes.take(RESULT_BYTES_MAX).read_to_end(&mut text).await.ok()?;
    let result: Value = serde_json::from_slice(&text).ok()?;
    result["v1"]["errors"].get(0).map(|_| Unready::CloudInitFailed)
}
