//! Memory, in all and by NUMA node.

use schemars::JsonSchema;
use serde::Serialize;

/// The memory of a machine. All sizes are in bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct MemoryResources {
    /// The NUMA nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<MemoryNode>,
    /// Memory that is reserved for huge pages.
    pub hugepages_total: u64,
    /// Huge pages in use.
    pub hugepages_used: u64,
    /// The size of one huge page.
    pub hugepages_size: u64,
    /// Memory in use, without caches and buffers.
    pub used: u64,
    /// All memory.
    pub total: u64,
}

/// The memory of a NUMA node. All sizes are in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct MemoryNode {
    /// The number of the node.
    pub numa_node: u64,
    /// Huge pages in use.
    pub hugepages_used: u64,
    /// Memory that is reserved for huge pages.
    pub hugepages_total: u64,
    /// Memory in use.
    pub used: u64,
    /// All memory.
    pub total: u64,
}
