//! An interface of a container on a bridge.

use serde::{Deserialize, Serialize};

use crate::Mac;

/// An interface of a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Nic {
    /// Its name in the container: `eth0`.
    pub name: String,
    /// The bridge of the machine that it is on; empty for a point-to-point interface.
    pub bridge: String,
    /// The name of its other end on the machine, of up to 15 characters. No other container has it.
    pub host_name: String,
    /// Its hardware address.
    pub hwaddr: Mac,
    /// The largest packet in bytes; `None` for that of the bridge.
    pub mtu: Option<u32>,
}
