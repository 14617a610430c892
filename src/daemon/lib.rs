//! The composition root: picks the real or the fake host, connects all parts, and starts and stops them.

mod certificate;
mod durable;
mod error;
mod events;
mod form;
mod format_0;
mod halt;
mod images;
mod listen;
mod liveness;
mod loops;
mod machine;
mod notify;
mod options;
mod peer_runtime;
mod ports;
pub mod recovery;
mod renew;
mod restart;
mod run;
mod shared_certificate;
mod sources;
mod state_dir;
mod tls;
mod transport;
mod webhooks;

pub use error::DaemonError;
pub use halt::stop_containers;
pub use listen::with_port;
pub use options::{DaemonOptions, HostChoice, SourceReading};
pub use run::{Daemon, run};
pub use seedbed_service::{Failpoint, Failpoints};

mod context;
mod initial_records;
mod removal_check;
#[cfg(test)]
mod tests;
