//! The packet filter of one bridged interface.

use std::net::{Ipv4Addr, Ipv6Addr};

use serde::{Deserialize, Serialize};

use super::nic::Nic;
use crate::AclEntry;

/// What may pass between an interface and its bridge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NicFilter {
    /// The interface.
    pub nic: Nic,
    /// Whether it may send only with its own MAC address.
    pub filters_mac: bool,
    /// The IPv4 addresses that it may send with; `None` for any.
    pub ipv4: Option<Vec<Ipv4Addr>>,
    /// The IPv6 addresses that it may send with, beside those that follow from its MAC address; `None` for any.
    pub ipv6: Option<Vec<Ipv6Addr>>,
    /// The rules of its ACLs. The first one that matches decides. Empty without ACLs.
    pub rules: Vec<AclEntry>,
}
