//! The options and the result of [`load`](super::load).

use std::collections::BTreeMap;

use super::dialect::Dialect;
use super::lint::suppress::SuppressedFinding;
use super::set::cluster::DeclaredCluster;
use seedbed_model::{Desired, Finding, Timestamp};

/// The result of loading a set of sources.
#[derive(Clone, Debug, Default)]
pub struct Loaded {
    /// The declared objects. Valid only if [`is_usable`](Self::is_usable).
    pub desired: Desired,
    /// The `cluster:` section; a set has at most one.
    pub cluster: Option<DeclaredCluster>,
    /// All findings, ordered by source and line.
    pub findings: Vec<Finding>,
    /// The suppressed findings, which are not among `findings`.
    pub allowed: Vec<SuppressedFinding>,
    /// The amount of loaded data.
    pub counts: Counts,
    /// The file that declares each key of the server.
    pub server_keys: BTreeMap<String, String>,
}

/// The amount of loaded data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// The number of sources.
    pub files: usize,
    /// The number of documents that are not empty.
    pub documents: usize,
    /// The number of declared objects, including those with errors.
    pub objects: usize,
    /// The number of objects without an error.
    pub valid: usize,
}

/// The options of loading.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The dialect of the set.
    pub dialect: Dialect,
    /// Limits against exhaustion of memory.
    pub limits: InputLimits,
    /// Whether only the findings are needed. Then the desired state has only the instances and profiles that refer to
    /// other files or have an `after`, and needs little memory.
    pub only_findings: bool,
    /// The current time, for the expiry of join tokens. `None` skips that check.
    pub now: Option<Timestamp>,
}

/// Limits against inputs that exhaust memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InputLimits {
    /// The maximum size of one source, in bytes.
    pub source_bytes_max: usize,
    /// The maximum number of values in one source, including those that aliases repeat.
    pub source_nodes_max: usize,
    /// The maximum size of all sources, in bytes.
    pub set_bytes_max: usize,
    /// The maximum number of objects, subnets and volumes in a set.
    pub set_objects_max: usize,
    /// The maximum size of the desired state in memory, in bytes.
    pub desired_bytes_max: usize,
    /// The maximum size of a batch, in bytes. Larger sets are parsed in several batches and twice.
    pub batch_bytes_max: usize,
}

impl Default for InputLimits {
    fn default() -> Self {
        Self {
            source_bytes_max: 40 << 20,
            source_nodes_max: 500_000,
            set_bytes_max: 64 << 20,
            set_objects_max: 200_000,
            desired_bytes_max: 48 << 20,
            batch_bytes_max: 1 << 20,
        }
    }
}

impl Loaded {
    /// Whether there is no error among the findings.
    pub fn is_usable(&self) -> bool {
        !self.findings.iter().any(Finding::is_error)
    }
}
