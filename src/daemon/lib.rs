//! The composition root: picks the real or the fake host, connects all parts, and starts and stops them.

mod assembly;
mod halt;
mod loops;
mod notify;
mod options;
mod run;

pub use halt::stop_containers;
pub use options::{DaemonOptions, HostChoice};
pub use run::{Daemon, run};
pub use seedbed_gitops_member::SourceReading;
pub use seedbed_membership::error::DaemonError;
pub use seedbed_service::{Failpoint, Failpoints};

#[cfg(test)]
mod tests;
