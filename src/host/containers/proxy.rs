//! Proxy devices: what arrives at an address on one side of a container is passed on to one on the other side.

use serde::{Deserialize, Serialize};

use super::proxy_address::ProxyAddress;

/// A proxy device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proxy {
    /// Where clients arrive.
    pub listen: ProxyAddress,
    /// Where they are led to: one port for all, or one for each.
    pub connect: ProxyAddress,
    /// Who listens, and who passes on.
    pub mode: ProxyMode,
    /// Whether each connection begins with a line that names the client: version 1 of HAProxy's PROXY protocol.
    pub sends_header: bool,
    /// Whose the file of a Unix socket is, on the side that listens.
    pub socket_owner: Account,
    /// The permissions of that file.
    pub socket_mode: u32,
    /// Who connects, on the other side.
    pub run_as: Account,
}

/// How a proxy device works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProxyMode {
    /// A process listens on the machine and connects in the container: `bind: host`.
    Inbound,
    /// A process listens in the container and connects on the machine: `bind: instance`.
    Outbound,
    /// The kernel changes the destination of packets, so that the container sees who its clients are: `nat: true`.
    Nat,
}

/// A user with a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The number of the user.
    pub uid: u32,
    /// The number of the group.
    pub gid: u32,
}
