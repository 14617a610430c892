//! Watches the roots of pools with inotify(7). A subdirectory that is removed, or a pool that is unmounted, is reported
//! at once, not at the next full check.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, Reader, WatchFlags};
use rustix::io::Errno;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::time::{Instant, sleep_until};

/// Only losses are watched. Users may create, open and change files in a pool.
const LOSSES: WatchFlags = WatchFlags::DELETE
    .union(WatchFlags::MOVED_FROM)
    .union(WatchFlags::DELETE_SELF)
    .union(WatchFlags::MOVE_SELF)
    .union(WatchFlags::ONLYDIR);

/// The pause between a loss and its report. Files are often removed one after the other, and `rm -r` would fail if the
/// daemon restored a directory meanwhile.
const SETTLE: Duration = Duration::from_millis(500);

/// The watched roots.
#[derive(Default)]
pub struct RootWatch {
    /// `None` when the kernel's limit of inotify instances is reached.
    inotify: OnceLock<Option<OwnedFd>>,
    /// The pool of each watched root, by watch descriptor.
    roots: Mutex<BTreeMap<i32, String>>,
    /// When the last loss is to be reported. It is kept here, so that the loss is reported even when the caller cancels
    /// its wait.
    settled: Mutex<Option<Instant>>,
}

impl RootWatch {
    /// Watches the root of a complete pool.
    pub fn watch_pool(&self, pool: &str, root: &Path) {
        let Some(inotify) = self.inotify() else { return };
        match inotify::add_watch(inotify, root, LOSSES) {
            Ok(number) => drop(self.roots().insert(number, pool.to_owned())),
            Err(error) => {
                tracing::debug!(pool, %error, "the root of a pool cannot be watched; it is checked once a minute")
            }
        }
    }

    /// Stops watching a pool that the daemon removes.
    pub fn forget_pool(&self, pool: &str) {
        let Some(inotify) = self.inotify() else { return };
        self.roots().retain(|number, name| {
            let is_other = name != pool;
            if !is_other {
                // An error is ignored: the kernel removes the watch of a removed directory by itself.
                let _forgotten = inotify::remove_watch(inotify, *number);
            }
            is_other
        });
    }

    /// Waits until a pool has lost something that the daemon did not remove.
    pub async fn disturbed(&self) {
        let ready = self.inotify().and_then(|inotify| registered(inotify).ok());
        let Some(ready) = ready else { return pending().await };
        let settled = loop {
            if let Some(settled) = *self.settled() {
                break settled;
            }
            let Ok(mut guard) = ready.readable().await else { return pending().await };
            let changed_pools = self.changed_pools(ready.get_ref());
            guard.clear_ready();
            if !changed_pools.is_empty() {
                tracing::warn!(pools = ?changed_pools, "a pool has lost a subdirectory, or was unmounted");
                *self.settled() = Some(Instant::now() + SETTLE);
            }
        };
        sleep_until(settled).await;
        // Further losses during the pause belong to the same report.
        self.changed_pools(ready.get_ref());
        *self.settled() = None;
    }

    /// The pools of all pending notifications.
    fn changed_pools(&self, inotify: impl AsFd) -> BTreeSet<String> {
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut events = Reader::new(inotify, &mut buffer);
        let (mut changed_pools, mut roots) = (BTreeSet::new(), self.roots());
        loop {
            match events.next() {
                Ok(event) if event.events().contains(ReadFlags::QUEUE_OVERFLOW) => {
                    changed_pools.extend(roots.values().cloned())
                }
                Ok(event) if event.events().contains(ReadFlags::IGNORED) => {
                    changed_pools.extend(roots.remove(&event.wd()))
                }
                Ok(event) => changed_pools.extend(roots.get(&event.wd()).cloned()),
                Err(Errno::INTR) => {}
                Err(_) => return changed_pools,
            }
        }
    }

    fn inotify(&self) -> Option<&OwnedFd> {
        let open = || {
            let opened = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK);
            opened
                .inspect_err(|error| tracing::warn!(%error, "pools cannot be watched; they are checked once a minute"))
                .ok()
        };
        self.inotify.get_or_init(open).as_ref()
    }

    fn settled(&self) -> MutexGuard<'_, Option<Instant>> {
        self.settled.lock()
    }

    fn roots(&self) -> MutexGuard<'_, BTreeMap<i32, String>> {
        self.roots.lock()
    }
}

/// The notifications, registered for the duration of one wait.
#[expect(unsafe_code, reason = "tokio cannot know that a descriptor stays open")]
fn registered(inotify: &OwnedFd) -> std::io::Result<AsyncFd<BorrowedFd<'_>>> {
    // SAFETY: the descriptor is borrowed, and so open and the same, for as long as the registration lives.
    Ok(unsafe { AsyncFd::register_with_interest(inotify.as_fd(), Interest::READABLE) }?)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn losses_are_reported_but_not_use_and_removal() {
        let dir = tempfile::tempdir().expect("a directory");
        let (watch, root) = (RootWatch::default(), dir.path().join("data"));
        let make = || fs::create_dir_all(root.join("custom")).expect("directories");
        let (long, short) = (Duration::from_secs(90), 2 * SETTLE);
        make();
        watch.watch_pool("data", &root);
        fs::create_dir(root.join("custom/volume")).expect("a volume");
        fs::remove_dir(root.join("custom/volume")).expect("it goes");
        fs::write(root.join("more"), "").expect("a file");
        assert!(timeout(short, watch.disturbed()).await.is_err(), "what users do is no loss");
        fs::remove_dir(root.join("custom")).expect("it goes");
        timeout(long, watch.disturbed()).await.expect("a directory is missed");
        fs::remove_dir_all(&root).expect("all of it goes");
        timeout(long, watch.disturbed()).await.expect("the root is missed");
        make();
        watch.watch_pool("data", &root);
        watch.forget_pool("data");
        fs::remove_dir_all(&root).expect("it goes");
        assert!(timeout(short, watch.disturbed()).await.is_err(), "a removal is no loss");
    }
}
