//! Interfaces of a container that are on no bridge.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::{Cidr, Mac};

/// An interface that uses one of the machine, or its routing table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirectNic {
    /// Its name in the container.
    pub name: String,
    /// The interface of the machine. Only a routed interface may have none.
    pub parent: Option<String>,
    /// The VLAN of the parent that it is in.
    pub vlan: Option<u16>,
    /// Its hardware address; `None` for that of the parent.
    pub hwaddr: Option<Mac>,
    /// The largest packet in bytes; `None` for that of the parent.
    pub mtu: Option<u32>,
    /// How it is connected.
    pub connection: NicConnection,
}

/// How an interface is connected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NicConnection {
    /// It has its own hardware address on the parent, in this mode of macvlan: `bridge`.
    Macvlan(String),
    /// It is the parent itself, which the machine gets back afterwards.
    Physical,
    /// The machine routes to a point-to-point interface, which is among the devices of the container.
    Routed {
        /// The end on the machine.
        host_name: String,
        /// The families that have addresses.
        families: Vec<RoutedFamily>,
    },
}

/// The addresses of one family on a routed interface.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoutedFamily {
    /// The addresses of the container; at least one.
    pub addresses: Vec<IpAddr>,
    /// More subnets that are routed to the first of them.
    pub routes: Vec<Cidr>,
    /// The address of the end on the machine.
    pub host_address: IpAddr,
    /// Whether that is the container's default gateway.
    pub is_gateway: bool,
}
