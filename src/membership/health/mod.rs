//! The health of the machines: each member measures its own, and the leader turns the samples into conditions, which
//! reach the others with its liveness report.

pub(crate) mod full_pools;
pub mod monitor;
pub mod sample;
