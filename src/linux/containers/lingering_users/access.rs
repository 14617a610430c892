//! The ways in which a container can still write to a volume, and how to end each.

use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

use seedbed_host::HostError;
use seedbed_model::ReasonCode;

/// A process, as its container sees it.
#[derive(Debug, PartialEq, Eq)]
pub struct GuestProcess {
    pub name: String,
    pub pid: Option<u32>,
}

impl GuestProcess {
    /// The process that a path below `/proc/PID` belongs to.
    pub fn of(path: &Path) -> Self {
        let status = Path::new("/proc").join(path.iter().nth(2).unwrap_or_default()).join("status");
        let status = String::from_utf8_lossy(&fs::read(status).unwrap_or_default()).into_owned();
        let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
        let pid = field("NSpid:\t").split('\t').nth(1).and_then(|id| id.parse().ok());
        Self { name: field("Name:\t").to_owned(), pid }
    }

    /// Whether it is systemd or a fork of it. Those have names such as `(sd-pam)`.
    pub fn is_systemd(&self) -> bool {
        self.name == "systemd" || self.name.starts_with('(') && self.name.ends_with(')')
    }
}

impl fmt::Display for GuestProcess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the program {:?}", self.name)?;
        self.pid.map_or(Ok(()), |pid| write!(f, " (PID {pid})"))
    }
}

/// What holds a move.
#[derive(Debug, PartialEq, Eq)]
pub enum WriteAccess {
    /// A program uses a directory of the volume, or has one of its files open.
    Program(GuestProcess),
    /// A file that is open, by its path in the volume.
    OpenFile(PathBuf),
    /// Another mount of the volume, and a process that sees it.
    Mount(PathBuf, GuestProcess),
    /// An overlay. The kernel shows its upper layer only by the path that was typed, so that may be on any disk.
    Overlay(PathBuf, GuestProcess),
    /// A program uses a file or directory whose mount is in no table. That may be an overlay, or have the volume below it.
    DetachedMount(GuestProcess),
    /// A program has yet to receive descriptors from a socket. The kernel tells only their number.
    InTransit(GuestProcess),
    /// Why the search is incomplete.
    Unknown(String),
}

impl WriteAccess {
    pub fn refusal(&self, doing: &str, container: &str) -> HostError {
        let end = "end that program";
        let mounted = |evidence: String, process: &GuestProcess| match process.pid {
            Some(1) => (evidence, "unmount it"),
            _ => (format!("{evidence} in a mount namespace of {process}"), end),
        };
        let (evidence, remedy) = match self {
            Self::Program(process) => (format!("{process} uses its files"), end),
            Self::OpenFile(path) => (format!("the file {path:?} in the volume is open"), "close that file"),
            Self::Mount(at, process) => mounted(format!("it is mounted at {at:?}"), process),
            Self::Overlay(at, process) => {
                mounted(format!("it may be the upper layer of the overlay at {at:?}"), process)
            }
            Self::DetachedMount(process) => (format!("{process} uses a detached mount"), end),
            Self::InTransit(process) => {
                (format!("open files wait in a socket of {process}"), "try again, end that program")
            }
            Self::Unknown(cause) => (format!("the check has failed: {cause}"), "try again"),
        };
        let cause = format!("the container `{container}` may still write to the volume: {evidence}");
        HostError::permanent(doing, ReasonCode::VolumeInUse, cause)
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
