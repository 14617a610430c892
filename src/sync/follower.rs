//! Follower of watched directories: carries out the tracker's actions and returns each set that its caller must load.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until, timeout};

use super::hints::Hints;
use super::tracker::{Observation, Tracker, TrackerAction, TrackerCounters, TrackerEvent, Verdict, WatchTiming};
use super::tree::{Digest, ReadOutcome, Tree, TreeRead, scan};

/// How often a tree is read in a row because new directories keep appearing. The next round covers the rest.
const READS_MAX: usize = 3;
/// A file system that takes longer counts as absent.
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// A result of [`Follower::next`].
#[derive(Debug)]
pub enum FollowerEvent {
    /// A set to load. The caller must report the outcome with [`Follower::took`].
    Load(Tree),
    /// Nothing can be loaded, with the reason. Reported once for each reason.
    Nothing(String),
    /// The files keep changing for longer than [`WatchTiming::settle_max`], with the reason. Reported once for each reason.
    Moving(String),
    /// The tree is the applied set again, after another result was reported.
    Unchanged(Digest),
}

/// The paths that are read as one set.
#[derive(Clone, Debug)]
pub struct Roots {
    /// Directories or files.
    pub paths: Vec<PathBuf>,
    /// No file outside of this directory is read, not even through links. Without it, the limit is each path that is a
    /// directory.
    pub top: Option<PathBuf>,
}

impl Roots {
    /// Reads the roots, with a time limit.
    pub async fn scan(&self) -> Option<TreeRead> {
        match timeout(READ_TIMEOUT, self.begin()).await {
            Ok(scan) => scan.ok(),
            Err(_) => Some(too_slow()),
        }
    }

    fn begin(&self) -> JoinHandle<TreeRead> {
        let Self { paths, top } = self.clone();
        tokio::task::spawn_blocking(move || scan(&paths, top.as_deref()))
    }
}

fn too_slow() -> TreeRead {
    let why = format!("its file system did not answer within {} s", READ_TIMEOUT.as_secs());
    TreeRead { watch: BTreeSet::new(), outcome: ReadOutcome::Nothing(why) }
}

/// Follows one set of roots.
pub struct Follower {
    roots: Roots,
    hints: Hints,
    tracker: Tracker,
    start: Instant,
    due: TrackerAction,
    tree: Option<Tree>,
    reported: Option<String>,
    moving_since: Option<Instant>,
    /// Whether the present look has found a directory that was not watched. It outlives a cancelled look.
    has_new_directory: bool,
    timing: WatchTiming,
    /// The read in progress. One that hangs is awaited again, never started twice.
    pending_read: Option<JoinHandle<TreeRead>>,
}

impl Follower {
    /// Follows these directories or files. `known` is the digest of the set that is applied already.
    pub fn new(roots: Roots, timing: WatchTiming, known: Option<Digest>) -> Self {
        Self {
            roots,
            pending_read: None,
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

    fn begun(mut self) -> Self {
        self.step(TrackerEvent::Clock);
        self
    }

    /// Counters since the start.
    pub fn counters(&self) -> TrackerCounters {
        self.tracker.counters()
    }

    /// Requests a round now, even if nothing changed.
    pub fn request_round(&mut self) {
        self.reported = None;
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
            if !self.hints.arm(&seen.watch) {
                break;
            }
            self.has_new_directory |= was_armed;
            seen = self.read().await?;
        }
        let has_new_directory = std::mem::take(&mut self.has_new_directory);
        match seen.outcome {
            // Writes into a new directory raised no notifications, so the quiet time before this read proves nothing.
            ReadOutcome::Whole(_) if has_new_directory && !self.has_moved_for_long() => {
                self.step(TrackerEvent::Seen(Observation::Moving));
                None
            }
            ReadOutcome::Whole(tree) => {
                self.moving_since = None;
                let digest = tree.digest.clone();
                self.tree = Some(tree);
                self.step(TrackerEvent::Seen(Observation::Whole(digest.clone())));
                let is_at_rest = self.tracker.is_known(&digest) && self.due != TrackerAction::Load;
                let was_reported = is_at_rest && self.reported.take().is_some();
                was_reported.then_some(FollowerEvent::Unchanged(digest))
            }
            ReadOutcome::Moving(why) => {
                self.step(TrackerEvent::Seen(Observation::Moving));
                (self.has_moved_for_long() && self.is_new(&why)).then_some(FollowerEvent::Moving(why))
            }
            ReadOutcome::Nothing(why) => {
                self.moving_since = None;
                self.step(TrackerEvent::Seen(Observation::Nothing));
                self.is_new(&why).then_some(FollowerEvent::Nothing(why))
            }
        }
    }

    /// Notes that the tree is changing, and tells whether it has done so for `settle_max`.
    fn has_moved_for_long(&mut self) -> bool {
        self.moving_since.get_or_insert_with(Instant::now).elapsed() >= self.timing.settle_max
    }

    async fn read(&mut self) -> Option<TreeRead> {
        let pending_read = self.pending_read.get_or_insert_with(|| self.roots.begin());
        let done = timeout(READ_TIMEOUT, pending_read).await;
        if done.is_ok() {
            self.pending_read = None;
        }
        match done {
            Ok(scan) => scan.ok(),
            Err(_) => Some(too_slow()),
        }
    }

    fn is_new(&mut self, why: &str) -> bool {
        let is_new = self.reported.as_deref() != Some(why);
        self.reported = Some(why.to_owned());
        is_new
    }
}
