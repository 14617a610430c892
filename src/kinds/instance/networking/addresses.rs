//! Addresses that two containers of one member want at the same time.

use std::time::Duration;

use crate::registry::Notice;
use seedbed_host::{Host, HostError, Nic, Power, Reservation};
use seedbed_model::ReasonCode;

/// An address that changes hands in one apply is released by another attempt, which runs beside this one.
const RELEASE_POLLS: u32 = 10;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Reserves the addresses of a container, and waits a moment for those that another one still has.
pub async fn reserve(host: &Host, container: &str, wanted: &[Reservation]) -> Result<(), HostError> {
    for _ in 0..RELEASE_POLLS {
        match host.network.reserve(container, wanted).await {
            Err(error) if error.reason == ReasonCode::AddressInUse => tokio::time::sleep(POLL_INTERVAL).await,
            done => return done,
        }
    }
    host.network.reserve(container, wanted).await
}

/// The notice for a container with the MAC address that another running one has on the same bridge.
pub async fn shared_hwaddr(host: &Host, container: &str) -> Option<Notice> {
    let own = host.containers.configured(container)?;
    let is_shared = |theirs: &&Nic| own.nics().any(|nic| (nic.hwaddr, &nic.bridge) == (theirs.hwaddr, &theirs.bridge));
    let all = host.containers.list().await.ok()?;
    let mut running = all.iter().filter(|it| it.name != container && it.power != Power::Stopped);
    let Nic { hwaddr, bridge, .. } =
        running.find_map(|it| host.containers.configured(&it.name)?.nics().find(is_shared).cloned())?;
    let message =
        format!("another running instance has the MAC address {hwaddr} on `{bridge}`; give each its own `hwaddr`");
    Some(Notice { reason: ReasonCode::SharedHwaddr.as_str(), message })
}
