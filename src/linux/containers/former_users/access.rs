//! The ways in which a container can still write to a volume, and how to end each.

use std::io;
use std::path::PathBuf;

use seedbed_host::{HostError, VolumeId};
use seedbed_model::ReasonCode;

/// What holds a move. Programs are given by their names.
#[derive(Debug, PartialEq, Eq)]
pub enum WriteAccess {
    /// It uses a directory of the volume, or has a file open for writing.
    Program(String),
    /// A file that is open for writing, by its path in the volume.
    OpenFile(PathBuf),
    /// Another mount of the volume.
    Mount(PathBuf),
    /// An overlay. The kernel shows its upper layer only by the path that was typed, so that may be on any disk.
    Overlay(PathBuf),
    /// A program uses a directory whose mount is in no table. That may be an overlay, or have the volume below it.
    DetachedMount(String),
    /// A program has yet to receive descriptors from a socket. The kernel tells only their number.
    InTransit(String),
    /// Why the search is incomplete.
    Unknown(String),
}

impl WriteAccess {
    pub fn refusal(&self, volume: &VolumeId, container: &str) -> HostError {
        let (end, unmount) = ("end that program", "unmount it");
        let (evidence, remedy) = match self {
            Self::Program(name) => (format!("the program {name:?} uses its files"), end),
            Self::OpenFile(path) => (format!("its file {path:?} is open for writing"), "close that file"),
            Self::Mount(at) => (format!("it is mounted at {at:?}"), unmount),
            Self::Overlay(at) => (format!("the overlay at {at:?} may have its upper layer there"), unmount),
            Self::DetachedMount(name) => (format!("the program {name:?} uses a directory of a detached mount"), end),
            Self::InTransit(name) => (format!("open files wait in a socket of the program {name:?}"), end),
            Self::Unknown(cause) => (format!("the check has failed: {cause}"), "try again"),
        };
        let cause = format!("the container `{container}` may still write to the volume: {evidence}");
        HostError::permanent(format!("move the volume `{volume}`"), ReasonCode::VolumeInUse, cause)
            .hinting(format!("{remedy}, or restart the container"))
    }
}

impl From<io::Error> for WriteAccess {
    fn from(cause: io::Error) -> Self {
        Self::Unknown(cause.to_string())
    }
}

impl From<rustix::io::Errno> for WriteAccess {
    fn from(cause: rustix::io::Errno) -> Self {
        io::Error::from(cause).into()
    }
}
