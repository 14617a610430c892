//! The devices that connect an instance: its interfaces, their rates, and its proxies.

pub mod addresses;
pub mod filters;
pub mod interfaces;
pub mod leases;
pub mod traffic;
