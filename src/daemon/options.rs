//! How a daemon is started.

use std::path::PathBuf;

use seedbed_gitops_member::SourceReading;
use seedbed_service::{Failpoints, TraceExporter};
use seedbed_store::Timing;

/// The options of the command line.
#[derive(Clone, Debug)]
pub struct DaemonOptions {
    /// The state directory.
    pub state_dir: PathBuf,
    /// The host to work on.
    pub host: HostChoice,
    /// The group that may use the unix socket besides root.
    pub group: Option<String>,
    /// The time limits of Raft.
    pub timing: Timing,
    /// The value of `NOTIFY_SOCKET`: the socket of a service manager that waits for the daemon.
    pub notify_socket: Option<String>,
    /// Where traces of applies go, if anywhere.
    pub traces: Option<TraceExporter>,
    /// Which process parses the manifests of sources.
    pub sources: SourceReading,
    /// Where a test crashes this daemon.
    pub crash: Failpoints,
}

/// Which machine the daemon works on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HostChoice {
    /// This one. Needs root.
    Linux,
    /// One in memory, which is kept in files of the state directory. Needs nothing.
    Fake,
}
