//! Programs that are run in a container for somebody outside.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;

use tokio::io::AsyncWrite;

use crate::{ByteStream, HostError, HostFuture};

/// A program to run in a container.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExecRequest {
    /// The program, looked up as the container does, and its arguments.
    pub command: Vec<String>,
    /// Variables that it begins with, beside those of the container.
    pub environment: BTreeMap<String, String>,
    /// The number of its user in the container.
    pub user: u32,
    /// The number of its group in the container.
    pub group: u32,
    /// Where it begins; `None` for `/root`, or `/` where there is none.
    pub directory: Option<String>,
    /// The size of its terminal; `None` for pipes.
    pub terminal: Option<TerminalSize>,
}

/// The size of a terminal, in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TerminalSize {
    /// How many stand in a line.
    pub columns: u16,
    /// How many lines there are.
    pub rows: u16,
}

/// A program that runs in a container.
pub struct Execution {
    /// What it reads. It sees the end when this is shut down or dropped; in a terminal, when all of this is dropped.
    pub input: Pin<Box<dyn AsyncWrite + Send>>,
    /// What it writes. It ends when the program has ended and all that it wrote was read, whatever it has left behind in
    /// the container.
    pub output: ByteStream,
    /// What it complains about; `None` with a terminal, which has one stream for both.
    pub errors: Option<ByteStream>,
    /// The way to steer it.
    pub control: Arc<dyn ExecutionControl>,
}

/// Steers a program that runs in a container. What it is not told goes on: nothing ends it but itself, its container, a signal
/// or a closed terminal.
pub trait ExecutionControl: Send + Sync {
    /// Waits until it has ended: its exit code, or 128 and the number of the signal that ended it. 127 stands for a program
    /// that is not there, 126 for one that cannot be run.
    fn ended(&self) -> HostFuture<'_, i32>;

    /// Sends it a signal, by its number.
    fn signal(&self, number: i32) -> HostFuture<'_, ()>;

    /// Kills the program and the processes that it has started.
    fn kill_all(&self) -> HostFuture<'_, ()> {
        const SIGKILL: i32 = 9;
        self.signal(SIGKILL)
    }

    /// Gives its terminal another size. Without a terminal nothing happens.
    ///
    /// # Errors
    /// When the kernel refuses.
    fn resize(&self, size: TerminalSize) -> Result<(), HostError>;
}
