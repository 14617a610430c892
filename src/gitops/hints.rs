//! Notifications of the kernel (inotify), as hints that files may have changed. The next poll finds what they missed.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use notify::event::{AccessKind, AccessMode, ModifyKind};
use notify::{EventKind, RecommendedWatcher, RecursiveMode, Watcher as _};
use parking_lot::Mutex;
use tokio::sync::Notify;

use seedbed_model::CollectMap as _;

/// With more changed paths, the whole tree is read.
const REPORTED_MAX: usize = 1000;

/// The watches of one tree.
pub struct Hints {
    watcher: Option<RecommendedWatcher>,
    /// The watched directories, each with the identity that tells it from a later one at the same path.
    watched: BTreeMap<PathBuf, Identity>,
    wake: Arc<Notify>,
    /// The paths that have changed since they were last taken; `None` if there may be others.
    reported: Arc<Mutex<Option<BTreeSet<OsString>>>>,
    /// The files that were written, and not closed since.
    open: Arc<Mutex<BTreeSet<PathBuf>>>,
}

impl Hints {
    /// Starts without watches. If the system gives no notifications, the directories are only polled.
    pub fn new() -> Self {
        let wake = Arc::new(Notify::new());
        let reported = Arc::new(Mutex::new(None::<BTreeSet<OsString>>));
        let open = Arc::new(Mutex::new(BTreeSet::new()));
        let tracked = Arc::clone(&open);
        let (sender, noted) = (Arc::clone(&wake), Arc::clone(&reported));
        let watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| match event {
            Ok(event) if is_harmless(&event) => {}
            Ok(event) => {
                track_writes(&mut tracked.lock(), &event);
                let mut noted = noted.lock();
                noted.take_if(|paths| event.need_rescan() || event.paths.is_empty() || paths.len() >= REPORTED_MAX);
                if let Some(paths) = noted.as_mut() {
                    paths.extend(event.paths.into_iter().map(PathBuf::into_os_string));
                }
                sender.notify_one();
            }
            Err(_) => *noted.lock() = None,
        });
        let watcher = watcher.inspect_err(|error| tracing::warn!(%error, "no notifications: directories are polled"));
        Self { watcher: watcher.ok(), watched: BTreeMap::new(), wake, reported, open }
    }

    /// Waits for a hint; one from before this call counts.
    pub async fn next(&self) {
        self.wake.notified().await;
    }

    /// The paths that have changed since the last call; `None` if there are none, or there may be others.
    pub fn take_reported(&self) -> Option<BTreeSet<OsString>> {
        self.reported.lock().replace(BTreeSet::new()).filter(|paths| !paths.is_empty())
    }

    /// Whether nothing was reported since then.
    pub fn is_quiet(&self) -> bool {
        self.reported.lock().as_ref().is_some_and(BTreeSet::is_empty)
    }

    /// One of these real paths that a program has written, and has not closed yet.
    pub fn open_among<'a>(&self, mut files: impl Iterator<Item = &'a Path>) -> Option<&'a Path> {
        let open = self.open.lock();
        if open.is_empty() { None } else { files.find(|file| open.contains(*file)) }
    }

    /// Whether any directory is watched.
    pub fn is_armed(&self) -> bool {
        !self.watched.is_empty()
    }

    /// Watches exactly these directories, and returns whether any of them is new. A directory that was replaced by
    /// another of its name gets a new watch.
    pub fn arm(&mut self, dirs: &BTreeSet<PathBuf>) -> bool {
        let Some(watcher) = &mut self.watcher else { return false };
        let wanted: BTreeMap<PathBuf, Identity> =
            dirs.iter().filter_map(|dir| Some((dir.clone(), identity(dir)?))).collect_map();
        for (dir, _) in self.watched.iter().filter(|(dir, mark)| wanted.get(*dir) != Some(mark)) {
            // This fails when the kernel has removed the watch together with its directory.
            let _gone = watcher.unwatch(dir);
        }
        self.watched.retain(|dir, mark| wanted.get(dir) == Some(mark));
        self.open.lock().retain(|file| file.parent().is_some_and(|dir| self.watched.contains_key(dir)));
        let mut has_new = false;
        for (dir, mark) in wanted {
            if self.watched.contains_key(&dir) {
                continue;
            }
            // What happens in a directory without a watch is not reported.
            *self.reported.lock() = None;
            match watcher.watch(&dir, RecursiveMode::NonRecursive) {
                Ok(()) => {
                    self.watched.insert(dir, mark);
                    has_new = true;
                }
                Err(error) => tracing::warn!(%error, dir = %dir.display(), "cannot watch; it is polled"),
            }
        }
        has_new
    }
}

/// Only inotify reports the close of a file.
fn track_writes(open: &mut BTreeSet<PathBuf>, event: &notify::Event) {
    match event.kind {
        _ if event.need_rescan() => open.clear(),
        EventKind::Modify(ModifyKind::Data(_)) if cfg!(target_os = "linux") => open.extend(event.paths.iter().cloned()),
        EventKind::Access(AccessKind::Close(AccessMode::Write))
        | EventKind::Modify(ModifyKind::Name(_))
        | EventKind::Remove(_) => open.retain(|file| !event.paths.contains(file)),
        _ => {}
    }
}

/// Device, inode and creation time of a directory. File systems reuse the inode numbers of removed directories.
type Identity = (u64, u64, Option<SystemTime>);

fn identity(dir: &PathBuf) -> Option<Identity> {
    let metadata = fs::metadata(dir).ok().filter(fs::Metadata::is_dir)?;
    Some((metadata.dev(), metadata.ino(), metadata.created().ok()))
}

// Reads cause access events: a reaction to them would never end. An overflow of the queue is an event of another kind.
fn is_harmless(event: &notify::Event) -> bool {
    match event.kind {
        EventKind::Access(AccessKind::Close(AccessMode::Write)) => false,
        EventKind::Access(_) => true,
        EventKind::Any | EventKind::Create(_) | EventKind::Modify(_) | EventKind::Remove(_) | EventKind::Other => false,
    }
}

#[cfg(test)]
mod tests {
    use notify::event::{CreateKind, Flag};

    use super::*;

    #[test]
    fn reading_gives_no_hint_and_an_overflow_does() {
        let event = notify::Event::new;
        assert!(is_harmless(&event(EventKind::Access(AccessKind::Open(AccessMode::Any)))));
        assert!(!is_harmless(&event(EventKind::Other).set_flag(Flag::Rescan)), "the queue of the kernel ran over");
        assert!(!is_harmless(&event(EventKind::Access(AccessKind::Close(AccessMode::Write)))));
        assert!(!is_harmless(&event(EventKind::Create(CreateKind::File))));
    }
}
