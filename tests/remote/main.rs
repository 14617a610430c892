//! Seedbed against real LXD and Incus.
//!
//! `SEEDBED_REMOTE` chooses the product and the number of members: `lxd-1`, which is the default, `lxd-3`, `incus-1`, `incus-2`,
//! `incus7-1` or `incus-newest-1`. CI runs `incus-1`, and the suite `lxd` runs `lxd-1`. `make test-remote` runs the others, and the ignored tests.

mod access;
mod certificates;
mod controller;
mod drift;
mod failures;
mod formation;
mod images;
mod instances;
mod kept;
mod keys;
mod kinds;
mod laws;
mod members;
mod migration;
mod moves;
mod order;
mod ovn;
mod ownership;
mod pitfalls;
mod previews;
mod releases;
mod replaced_data;
mod rollbacks;
mod server;
mod service;
mod unit;
mod versions;
