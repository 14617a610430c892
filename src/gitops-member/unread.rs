//! Why a set could not be parsed, and whether another attempt may succeed.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::time::Duration;

use rustix::process::Signal;

use seedbed_gitops::ParserFailure;
use seedbed_linux::Bounds;
use seedbed_model::{Code, Finding, Place};

/// The exit code of a program that has met a bug.
const BUG: i32 = 70;
/// The message of Rust when it runs out of memory, before it aborts.
const NO_MEMORY: &str = "memory allocation of";

/// A set that could not be parsed.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct Unread {
    /// The reason.
    pub why: Why,
    /// The file that was being parsed, if known.
    pub path: Option<String>,
}

/// Why a set could not be parsed.
#[derive(Debug, thiserror::Error)]
pub enum Why {
    /// The process could not start.
    #[error("the process that parses it cannot begin: {0}")]
    Start(io::Error),
    /// The machine is too busy.
    #[error("it was not parsed within {} s", .0.as_secs())]
    Late(Duration),
    /// The process was killed, perhaps by the kernel when memory was short.
    #[error("the process that parses it was killed, by a user or because this machine is short of memory")]
    Killed,
    /// The text needs more than the limit.
    #[error("parsing it takes more than {} MiB of memory", .0 >> 20)]
    Memory(u64),
    /// The text needs more than the limit.
    #[error("parsing it takes more than {0} s of processor time")]
    Processor(u64),
    /// The program has a bug.
    #[error("the process that parses it has hit a bug, which does not affect the daemon: {0}")]
    Crashed(String),
    /// The set declares too much.
    #[error("what it declares takes more than {} MiB", .0 >> 20)]
    TooMuch(u64),
    /// The process has sent an invalid answer.
    #[error("the process that parses it gave an invalid answer: {0}")]
    Garbled(String),
}

impl Why {
    /// The reason why a process has failed; `None` when it has succeeded.
    pub fn of_end(status: ExitStatus, complaint: &str, bounds: Bounds) -> Option<Self> {
        let is = |signal: Signal| status.signal() == Some(signal.as_raw());
        let words = || complaint.lines().next().unwrap_or_default().to_owned();
        if status.success() {
            return None;
        }
        Some(match status.code() {
            Some(BUG) => Self::Crashed(words()),
            Some(code) => Self::Start(io::Error::other(match complaint {
                "" => format!("it ended with exit code {code}"),
                _ => words(),
            })),
            None if is(Signal::KILL) || is(Signal::TERM) => Self::Killed,
            None if is(Signal::XCPU) => Self::Processor(bounds.processor_s),
            None if is(Signal::ABORT) && complaint.contains(NO_MEMORY) => Self::Memory(bounds.memory_bytes),
            None => Self::Crashed(format!("{status}")),
        })
    }
}

impl Unread {
    /// A failure without a known file.
    pub fn at_all(why: Why) -> Self {
        Self { why, path: None }
    }

    /// Whether another attempt may parse the same content.
    pub fn is_passing(&self) -> bool {
        match self.why {
            Why::Start(_) | Why::Late(_) | Why::Killed => true,
            Why::Memory(_) | Why::Processor(_) | Why::Crashed(_) | Why::TooMuch(_) | Why::Garbled(_) => false,
        }
    }

    /// The same as a finding.
    pub fn finding(&self) -> Finding {
        let finding = Code::UnparsedSet.error(self.to_string());
        match &self.path {
            Some(path) => finding.at(Place::of_file(path)),
            None => finding,
        }
    }
}

impl From<Unread> for ParserFailure {
    fn from(unread: Unread) -> Self {
        Self { message: unread.to_string(), finding: unread.finding(), is_passing: unread.is_passing() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUNDS: Bounds = Bounds { memory_bytes: 64 << 20, processor_s: 7 };

    fn ended(raw: i32, complaint: &str) -> Unread {
        Unread::at_all(Why::of_end(ExitStatus::from_raw(raw), complaint, BOUNDS).expect("a bad end"))
    }

    #[test]
    fn a_failure_is_final_only_when_the_text_has_caused_it() {
        for (raw, complaint, is_passing, text) in [
            (9, "", true, "was killed"),
            (15, "", true, "was killed"),
            (24, "", false, "more than 7 s of processor time"),
            (6, "memory allocation of 1048576 bytes failed", false, "more than 64 MiB of memory"),
            (6, "", false, "has hit a bug"),
            (11, "", false, "has hit a bug"),
            (70 << 8, "seedbed 0.1.0 has hit a bug: index\nmore", false, "hit a bug: index"),
            (1 << 8, "cannot give up new rights: no", true, "cannot give up new rights"),
            (1 << 8, "", true, "exit code 1"),
        ] {
            let unread = ended(raw, complaint);
            assert!(unread.to_string().contains(text), "{raw}: {unread}");
            assert_eq!(unread.is_passing(), is_passing, "{raw}: {unread}");
        }
        assert!(Why::of_end(ExitStatus::from_raw(0), "words", BOUNDS).is_none());
    }

    #[test]
    fn the_file_stands_in_the_finding() {
        let finding = Unread { why: Why::Memory(64 << 20), path: Some("base/a.yaml".to_owned()) }.finding();
        assert_eq!(
            (finding.code.as_str(), finding.place.as_ref().map(|at| at.file.as_str())),
            ("SB197", Some("base/a.yaml"))
        );
    }
}
