//! Follower of watched directories: carries out the tracker's actions and returns each set that its caller must load.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::hints::Hints;
use super::kept_tree::KeptTree;
use super::scan::{Failed, IgnoreScope, Roots, Scan, ScanFailure};
use super::tracker::{Observation, Tracker, TrackerAction, TrackerCounters, TrackerEvent, WatchTiming};
use super::tree::{Digest, GitLock, Scanned, Tree, TreeRead, listed, scan};
use super::unfinished::{UNSETTLED_MAX, being_written, open_for_writing};
use seedbed_target::Verdict;

/// How often a tree is read in a row because new directories keep appearing. The next round covers the rest.
const READS_MAX: usize = 3;
/// A file system that takes longer counts as absent.
pub const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// A result of [`Follower::next`].
#[derive(Debug)]
pub enum FollowerEvent {
    /// A set to load. The caller must report the outcome with [`Follower::took`].
    Load(Tree),
    /// Nothing can be loaded, or the files have not settled within a minute, with the reason. Reported once for each reason.
    Nothing(String),
    /// The files keep changing for longer than [`WatchTiming::settle_max`], with the reason. Reported once for each reason.
    Moving(String),
    /// The tree is the applied set again, after another result was reported.
    Unchanged(Digest),
}

impl Roots {
    /// Reads the roots, with a time limit.
    pub async fn scan(&self) -> Option<TreeRead> {
        self.read(IgnoreScope::Enclosing, GitLock::Respected).await.map(TreeRead::of)
    }

    pub(crate) async fn read(&self, scope: IgnoreScope, lock: GitLock) -> Option<Scanned> {
        let roots = self.clone();
        let read = spawn_blocking(move || scan(&roots, scope, lock));
        timeout(READ_TIMEOUT, read).await.map_or_else(|_| Some(too_slow()), Result::ok)
    }
}

fn too_slow() -> Scanned {
    let why = format!("its file system did not answer within {} s", READ_TIMEOUT.as_secs());
    Err((BTreeSet::new(), ScanFailure::Nothing(why)))
}

/// Reads all files. With `may_have_writers`, it fails while a process has one open for writing. Blocks.
fn read_whole(roots: &Roots, scope: IgnoreScope, may_have_writers: bool) -> Result<(Scan, Tree), Failed> {
    let (scan, tree) = listed(roots, scope, GitLock::Respected)?;
    if may_have_writers && let Some(file) = open_for_writing(&scan.real_files().collect()) {
        return Err((scan.watch(), ScanFailure::Moving(being_written(&file))));
    }
    Ok((scan, tree))
}

/// Follows one set of roots.
pub struct Follower {
    roots: Roots,
    scope: IgnoreScope,
    hints: Hints,
    tracker: Tracker,
    start: Instant,
    due: TrackerAction,
    tree: Option<Tree>,
    reported: Option<String>,
    moving_since: Option<Instant>,
    /// Whether the present look has found a directory that was not watched. It outlives a cancelled look.
    has_new_directory: bool,
    /// Whether files may have been written before their directory was watched. The processes then say which are open.
    may_have_writers: bool,
    timing: WatchTiming,
    /// The read in progress and its deadline, which outlives a cancelled wait. A read that hangs is never started twice.
    pending_read: Option<(JoinHandle<ReadExtent>, Instant)>,
    /// See [`Self::reading_only_edits`].
    reads_only_edits: bool,
    kept: Option<KeptTree>,
}

/// How much a read has covered.
enum ReadExtent {
    Whole(Result<(Scan, Tree), Failed>),
    Edits(KeptTree),
}

impl Follower {
    /// Follows these directories or files. `known` is the digest of the set that is applied already.
    pub fn new(roots: Roots, timing: WatchTiming, known: Option<Digest>) -> Self {
        Self {
            roots,
            scope: IgnoreScope::Enclosing,
            may_have_writers: true,
            pending_read: None,
            reads_only_edits: false,
            kept: None,
            hints: Hints::new(),
            tracker: Tracker::new(timing, known),
            start: Instant::now(),
            due: TrackerAction::Scan,
            tree: None,
            reported: None,
            moving_since: None,
            has_new_directory: false,
            timing,
        }
        .begun()
    }

    /// Reads only the reported files after an edit, and all of them at the interval and on request.
    ///
    /// A write without a notification is then missing from the set for a while. So a caller that prunes must not enable this:
    /// an object that has moved into such a file would be deleted.
    #[must_use]
    pub fn reading_only_edits(self, reads_only_edits: bool) -> Self {
        Self { reads_only_edits, ..self }
    }

    /// Chooses which ignore files hold.
    pub(crate) fn with_scope(self, scope: IgnoreScope) -> Self {
        Self { scope, ..self }
    }

    /// Another follower of the same files, to which the set with this digest is known.
    pub(crate) fn twin(&self, known: Option<Digest>) -> Self {
        Self::new(self.roots.clone(), self.timing, known).with_scope(self.scope)
    }

    fn begun(mut self) -> Self {
        self.step(TrackerEvent::Clock);
        self
    }

    /// Counters since the start.
    pub fn counters(&self) -> TrackerCounters {
        self.tracker.counters()
    }

    /// Whether the last read has found the files changing, open for writing, or in the hands of git.
    pub fn is_unsettled(&self) -> bool {
        self.moving_since.is_some()
    }

    /// Requests a round now, even if nothing changed.
    pub fn request_round(&mut self) {
        (self.reported, self.kept) = (None, None);
        self.step(TrackerEvent::Requested);
    }

    /// Reports the outcome of the last [`FollowerEvent::Load`].
    pub fn took(&mut self, verdict: Verdict) {
        self.step(TrackerEvent::Took(verdict));
    }

    /// Waits for the next result. Cancel-safe: the future may be dropped, and `next` called again.
    pub async fn next(&mut self) -> FollowerEvent {
        loop {
            match self.due {
                TrackerAction::Scan => {
                    if let Some(round) = self.scan().await {
                        return round;
                    }
                }
                TrackerAction::Load => match self.tree.take() {
                    Some(tree) => {
                        self.reported = None;
                        return FollowerEvent::Load(tree);
                    }
                    // The caller did not report the outcome of the last load: it counts as a temporary failure.
                    None => self.step(TrackerEvent::Took(Verdict::Later)),
                },
                TrackerAction::Wait(until) => {
                    let event = tokio::select! {
                        () = self.hints.next() => TrackerEvent::Hint,
                        () = sleep_until(self.start + until) => TrackerEvent::Clock,
                    };
                    self.step(event);
                }
            }
        }
    }

    fn step(&mut self, event: TrackerEvent) {
        self.due = self.tracker.step(self.start.elapsed(), event);
    }

    async fn scan(&mut self) -> Option<FollowerEvent> {
        let (mut seen, was_armed) = (self.read().await?, self.hints.is_armed());
        // Changes between a read and the start of its watches raise no notification, so the tree is read again.
        for _ in 0..READS_MAX {
            let (Ok((watch, _)) | Err((watch, _))) = &seen;
            if !self.hints.arm(watch) {
                break;
            }
            self.has_new_directory |= was_armed;
            self.may_have_writers = true;
            seen = self.read().await?;
        }
        self.may_have_writers = (self.may_have_writers && seen.is_err()) || !self.hints.is_armed();
        let has_new_directory = std::mem::take(&mut self.has_new_directory);
        match seen {
            // Writes into a new directory raised no notifications, so the quiet time before this read proves nothing.
            Ok(_) if has_new_directory && !self.has_moved_for_long() => {
                self.step(TrackerEvent::Seen(Observation::Moving));
                None
            }
            Ok((_, tree)) => self.whole(tree),
            Err((_, ScanFailure::Moving(why))) => {
                self.step(TrackerEvent::Seen(Observation::Moving));
                self.unsettled(why)
            }
            Err((_, failure)) => {
                self.moving_since = matches!(failure, ScanFailure::Locked(_)).then(Instant::now);
                self.step(TrackerEvent::Seen(Observation::Nothing));
                let why = failure.to_string();
                self.is_new(&why).then_some(FollowerEvent::Nothing(why))
            }
        }
    }

    fn whole(&mut self, tree: Tree) -> Option<FollowerEvent> {
        let digest = tree.digest.clone();
        let before = self.tree.replace(tree).map(|it| it.digest).filter(|it| !self.tracker.is_known(it));
        self.step(TrackerEvent::Seen(Observation::Whole(digest.clone())));
        let (is_known, is_waiting) = (self.tracker.is_known(&digest), self.due != TrackerAction::Load);
        if is_waiting && !is_known && before.is_some_and(|it| it != digest) {
            return self.unsettled("the files differ each time they are read".to_owned());
        }
        self.moving_since = None;
        (is_known && is_waiting && self.reported.take().is_some()).then_some(FollowerEvent::Unchanged(digest))
    }

    /// What to report of a tree that is changing.
    fn unsettled(&mut self, why: String) -> Option<FollowerEvent> {
        if self.moving_since.is_some_and(|since| since.elapsed() >= UNSETTLED_MAX) {
            let why = format!("the files have not settled within {} s: {why}", UNSETTLED_MAX.as_secs());
            return self.is_new(&why).then_some(FollowerEvent::Nothing(why));
        }
        (self.has_moved_for_long() && self.is_new(&why)).then_some(FollowerEvent::Moving(why))
    }

    /// Notes that the tree is changing, and tells whether it has done so for `settle_max`.
    fn has_moved_for_long(&mut self) -> bool {
        self.moving_since.get_or_insert_with(Instant::now).elapsed() >= self.timing.settle_max
    }

    async fn read(&mut self) -> Option<Scanned> {
        loop {
            if self.pending_read.is_none() {
                self.pending_read = Some((self.begin_read(), Instant::now() + READ_TIMEOUT));
            }
            let (read, deadline) = self.pending_read.as_mut()?;
            let Ok(done) = timeout_at(*deadline, read).await else { return Some(too_slow()) };
            self.pending_read = None;
            let kept = match done.ok()? {
                ReadExtent::Whole(Ok((scan, tree))) if self.reads_only_edits => KeptTree::new(scan, tree),
                ReadExtent::Whole(Ok((scan, tree))) => {
                    return Some(self.check_closed(&scan).map(|()| (scan.watch(), tree)));
                }
                ReadExtent::Whole(Err(failed)) => return Some(Err(failed)),
                ReadExtent::Edits(kept) if self.hints.is_quiet() => kept,
                // Other files have changed meanwhile.
                ReadExtent::Edits(_) => continue,
            };
            return Some(self.check_closed(kept.scan()).and_then(|()| self.kept.insert(kept).scanned()));
        }
    }

    /// Fails while the kernel has reported a write to one of the files, and not its close.
    fn check_closed(&self, scan: &Scan) -> Result<(), Failed> {
        match self.hints.open_among(scan.real_files()) {
            Some(file) => Err((scan.watch(), ScanFailure::Moving(being_written(file)))),
            None => Ok(()),
        }
    }

    fn begin_read(&mut self) -> JoinHandle<ReadExtent> {
        let edits = self.kept.take().filter(|kept| kept.age() < self.timing.poll).zip(self.hints.take_reported());
        let roots = self.roots.clone();
        let scope = self.scope;
        let may_have_writers = self.may_have_writers;
        spawn_blocking(move || match edits.and_then(|(kept, reported)| kept.edited(&reported)) {
            Some(kept) => ReadExtent::Edits(kept),
            None => ReadExtent::Whole(read_whole(&roots, scope, may_have_writers)),
        })
    }

    fn is_new(&mut self, why: &str) -> bool {
        let is_new = self.reported.as_deref() != Some(why);
        self.reported = Some(why.to_owned());
        is_new
    }
}
