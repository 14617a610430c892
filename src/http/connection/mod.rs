//! Ports, TLS and connections: what happens before a request is routed.

pub mod limits;
pub mod listen;
pub mod ports;
pub mod serve;
pub mod tls;
