//! Namespaces, daemons and real servers for all Rust tests. Each ends with its value, also on a panic.

mod namespace;
mod network;
mod process;
mod product;

pub use namespace::{Namespace, can_run};
pub use network::Network;
pub use process::{PATIENCE, Process, eventually, wait_within};
pub use product::Product;
