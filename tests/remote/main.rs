//! Seedbed against real LXD and Incus.
//!
//! `SEEDBED_REMOTE` chooses the product and the number of members: `lxd-1`, which is the default, `lxd-3`, `incus-1` or `incus-2`.
//! `make test` runs both single servers. `make test-remote` runs all four, with the tests that are ignored otherwise.

mod access;
mod certificates;
mod controller;
mod failures;
mod images;
mod instances;
mod laws;
mod members;
mod migration;
mod ovn;
mod ownership;
mod pitfalls;
mod releases;
mod server;
