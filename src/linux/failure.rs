//! Errors of the kernel and of tools, with what to do next.

use std::io;
use std::path::Path;

use seedbed_host::HostError;
use seedbed_model::ReasonCode;

/// A failed system call as a host error, with a reason for each common cause.
pub fn io_failure(doing: impl Into<String>, cause: &io::Error) -> HostError {
    use io::ErrorKind as Kind;
    match cause.kind() {
        Kind::StorageFull | Kind::QuotaExceeded | Kind::FileTooLarge => disk_full(doing),
        Kind::ReadOnlyFilesystem => HostError::permanent(doing, ReasonCode::ReadOnly, "the file system is read-only")
            .hinting("remount it read-write, or use a source on another file system"),
        Kind::PermissionDenied => HostError::permanent(doing, ReasonCode::NotPermitted, "permission denied")
            .hinting("run the daemon as root, or with `--host fake` to try things out"),
        Kind::NotFound => HostError::permanent(doing, ReasonCode::Missing, "it does not exist"),
        Kind::ResourceBusy => HostError::transient(doing, ReasonCode::Busy, "it is in use"),
        _ => HostError::transient(doing, ReasonCode::IoFailed, cause),
    }
}

/// The error of a full disk.
pub fn disk_full(doing: impl Into<String>) -> HostError {
    HostError::transient(doing, ReasonCode::DiskFull, "no space is left on the disk")
        .hinting("free some space, or enlarge the disk or its quota")
}

/// The error message of a tool as a host error, with a reason where the message is known.
pub fn tool_failure(doing: impl Into<String>, message: &str) -> HostError {
    if message.contains("No space left on device") {
        return disk_full(doing);
    }
    if message.contains("Read-only file system") {
        return io_failure(doing, &io::ErrorKind::ReadOnlyFilesystem.into());
    }
    if message.contains("target is busy") || message.contains("Device or resource busy") {
        return HostError::transient(doing, ReasonCode::Busy, message);
    }
    if message.contains("Operation not permitted") || message.contains("must be superuser") {
        return io_failure(doing, &io::ErrorKind::PermissionDenied.into());
    }
    HostError::transient(doing, ReasonCode::ToolFailed, message)
}

/// Adds the operation and the path to an error of the file system.
pub trait Doing<T> {
    /// `` make directory `/srv/x` `` from the verb and the path.
    ///
    /// # Errors
    /// The error as a host error.
    fn doing(self, verb: &str, path: &Path) -> Result<T, HostError>;
}

impl<T> Doing<T> for io::Result<T> {
    fn doing(self, verb: &str, path: &Path) -> Result<T, HostError> {
        self.map_err(|cause| io_failure(format!("{verb} `{}`", path.display()), &cause))
    }
}

impl<T> Doing<T> for rustix::io::Result<T> {
    fn doing(self, verb: &str, path: &Path) -> Result<T, HostError> {
        self.map_err(io::Error::from).doing(verb, path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_common_error_has_a_reason_and_a_hint() {
        let cases = [
            (rustix::io::Errno::NOSPC, "DiskFull"),
            (rustix::io::Errno::DQUOT, "DiskFull"),
            (rustix::io::Errno::ROFS, "ReadOnly"),
            (rustix::io::Errno::ACCESS, "NotPermitted"),
            (rustix::io::Errno::PERM, "NotPermitted"),
        ];
        for (errno, reason) in cases {
            let error = io_failure("make it", &errno.into());
            assert_eq!(error.reason, reason);
            assert!(error.hint.is_some(), "{reason}");
        }
    }

    #[test]
    fn known_messages_of_tools_have_reasons() {
        assert_eq!(tool_failure("x", "mkfs: error: No space left on device").reason, "DiskFull");
        assert_eq!(tool_failure("x", "umount: /x: target is busy.").reason, "Busy");
        assert_eq!(tool_failure("x", "odd").reason, "ToolFailed");
    }
}
