//! Lets a container reach itself through a published port. With `br_netfilter`, the bridge itself carries the translated packet,
//! and sends it back through the port that it came from only in hairpin mode.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use rtnetlink::LinkBridgePort;

use super::kernel::Kernel;
use seedbed_host::{HostError, Link};

/// The directory with the records of all forwards. A forward may be removed after its bridge.
pub fn forward_records(state: &Path) -> PathBuf {
    state.join("forwards")
}

/// How the tables and the records of a bridge's forwards begin.
pub fn forward_prefix(bridge: &str) -> String {
    format!("seedbed-forward.{bridge}.")
}

/// Whether this member has a forward on a bridge.
pub fn has_forwards(state: &Path, bridge: &str) -> bool {
    let mut records = std::fs::read_dir(forward_records(state)).into_iter().flatten().flatten();
    records.any(|record| record.file_name().to_string_lossy().starts_with(&forward_prefix(bridge)))
}

/// The rule that gives a packet from a target to itself another source. The target would drop it otherwise.
pub fn masquerade(listen: IpAddr, target: IpAddr) -> String {
    let ip = if target.is_ipv4() { "ip" } else { "ip6" };
    format!("ct status dnat ct original {ip} daddr {listen} {ip} saddr {target} {ip} daddr {target} masquerade")
}

/// Enables the mode on the port of one container.
pub async fn enable(kernel: &Kernel, port: &str) -> Result<(), HostError> {
    enable_ports(kernel, kernel.find(port).await?.into_iter().collect()).await
}

/// Enables the mode on the ports of all containers on a bridge. One with a `host_name` looks like an uplink, and gets it at its start.
pub async fn enable_all(kernel: &Kernel, bridge: &str) -> Result<(), HostError> {
    let Some(bridge) = kernel.find(bridge).await? else { return Ok(()) };
    let mut ports = kernel.links().await?;
    ports.retain(|link| link.controller == Some(bridge.index) && link.name.starts_with("veth"));
    enable_ports(kernel, ports).await
}

async fn enable_ports(kernel: &Kernel, ports: Vec<Link>) -> Result<(), HostError> {
    // The mode also reflects broadcasts, so it stays off where it is not needed.
    if !Path::new("/proc/sys/net/bridge").exists() {
        return Ok(());
    }
    for port in ports.iter().filter(|port| port.controller.is_some()) {
        let doing = format!("enable the hairpin mode of `{}`", port.name);
        kernel.set_port(&doing, LinkBridgePort::new(port.index).hairpin(true).build()).await?;
    }
    Ok(())
}
