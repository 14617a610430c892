//! Lock files: only one process uses a directory.

use std::fs::{File, TryLockError};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

/// How long a lock may outlive its process. A child that was being started when the daemon was killed has copies of all its
/// files and ports, until its own program runs.
const WAIT_MAX: Duration = Duration::from_secs(3);
const RETRY_EVERY: Duration = Duration::from_millis(10);

/// A held lock file. Dropping it releases the lock.
#[derive(Debug)]
pub struct DirLock(File);

impl DirLock {
    /// Locks the file `path`, and creates it when it is missing.
    ///
    /// # Errors
    /// `WouldBlock` when another process still holds the lock after 3 s, for which this blocks; otherwise the error of the system.
    pub fn take(path: &Path) -> Result<Self, TryLockError> {
        let file = File::options()
            .create(true)
            .truncate(false)
            .write(true)
            .mode(0o600)
            .open(path)
            .map_err(TryLockError::Error)?;
        let begun = Instant::now();
        loop {
            match file.try_lock() {
                Err(TryLockError::WouldBlock) if begun.elapsed() < WAIT_MAX => std::thread::sleep(RETRY_EVERY),
                outcome => return outcome.map(|()| Self(file)),
            }
        }
    }
}

impl Drop for DirLock {
    /// Unlocks explicitly: closing the file is not enough, because a child process has a copy of it until its program
    /// starts.
    fn drop(&mut self) {
        if let Err(error) = self.0.unlock() {
            tracing::debug!(%error, "cannot unlock a lock file: the lock ends when the file is closed");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_is_free_at_once_though_a_child_still_has_a_copy_of_its_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("lock");
        let lock = DirLock::take(&path).expect("the lock");
        assert!(matches!(DirLock::take(&path), Err(TryLockError::WouldBlock)));
        let copy = lock.0.try_clone().expect("a copy");
        drop(lock);
        DirLock::take(&path).expect("the lock");
        drop(copy);
    }

    #[test]
    fn a_lock_that_only_the_child_of_a_killed_process_holds_is_waited_for() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("lock");
        let file = File::create(&path).expect("a file");
        file.lock().expect("the lock");
        let mut child = std::process::Command::new("sleep").arg("0.2").stdout(file).spawn().expect("a child");
        let taken = DirLock::take(&path);
        child.wait().expect("it ends");
        taken.expect("the lock");
    }
}
