//! Processors, by socket, core and thread.

use schemars::JsonSchema;
use serde::Serialize;

/// The processors of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Processors {
    /// The name of the architecture: `x86_64`.
    pub architecture: String,
    /// The sockets, in the order of their numbers.
    pub sockets: Vec<CpuSocket>,
    /// The number of threads in all.
    pub total: u64,
}

/// A socket with its processor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct CpuSocket {
    /// The name of the model.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The vendor: `GenuineIntel`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub vendor: String,
    /// The number of the socket.
    pub socket: u64,
    /// The caches of its first core.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cache: Vec<CpuCache>,
    /// The cores.
    pub cores: Vec<Core>,
    /// The average frequency of the cores now, in MHz.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frequency: Option<u64>,
    /// The lowest frequency, in MHz.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frequency_minimum: Option<u64>,
    /// The highest frequency, in MHz.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frequency_turbo: Option<u64>,
}

/// A cache of a processor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct CpuCache {
    /// Its level, from 1.
    pub level: u64,
    /// `Data`, `Instruction` or `Unified`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Its size, in bytes.
    pub size: u64,
}

/// A core of a processor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Core {
    /// Its number in the die.
    pub core: u64,
    /// The number of its die in the socket.
    pub die: u64,
    /// Its threads.
    pub threads: Vec<Thread>,
    /// Its frequency now, in MHz.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frequency: Option<u64>,
}

/// A thread of a core: what the kernel calls a CPU.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Thread {
    /// The number of the CPU, as in `limits.cpu`.
    pub id: u64,
    /// Its NUMA node.
    pub numa_node: u64,
    /// Its number in the core.
    pub thread: u64,
    /// Whether it is switched on.
    pub online: bool,
    /// Whether the scheduler leaves it out.
    pub isolated: bool,
}
