//! Paces the leader's messages to the learners of a large cluster. No commit waits for a learner, so each gets its entries
//! in batches, and the leader's work for all of them together stays bounded. A learner on which somebody waits is not paced.
//!
//! Messages are only delayed, never dropped or answered here: an outdated list of learners costs time, and nothing else.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use crate::options::Timing;
use seedbed_model::CollectMap as _;

/// Fewer learners cost too little to be paced.
const LEARNERS_MIN: usize = 3;
/// The pause between two appends to one learner grows by this with each learner, up to the time between two heartbeats.
const PAUSE_PER_LEARNER: Duration = Duration::from_millis(5);
/// How long a learner is not paced after it has joined, or has asked for the commit index.
const URGENT_FOR: Duration = Duration::from_millis(250);
/// How long the heartbeats to learners wait, so that those to voters are sent and answered first.
const VOTERS_FIRST: Duration = Duration::from_millis(2);
/// The least pause before a member repeats a call to the leader.
const RETRY_PAUSE_MIN: Duration = Duration::from_millis(20);

/// The learners, and when each may get its next message. Clones share them.
#[derive(Clone)]
pub struct Pacing {
    heartbeat: Duration,
    learners: Arc<Mutex<BTreeMap<u64, Learner>>>,
}

struct Learner {
    urgent_until: watch::Sender<Instant>,
    /// When the pauses of all appends so far are over.
    rested_at: Instant,
    last_heartbeat: Instant,
    /// When the newest call that it has answered was sent.
    heard: Option<Instant>,
}

impl Pacing {
    pub fn new(timing: &Timing) -> Self {
        Self { heartbeat: Duration::from_millis(timing.heartbeat_ms), learners: Arc::default() }
    }

    /// Replaces the list of learners. A message that waits for one that has become a voter goes at once.
    pub fn set_learners(&self, ids: impl Iterator<Item = u64>) {
        let (mut learners, now) = (self.learners.lock(), Instant::now());
        let new = || Learner {
            urgent_until: watch::Sender::new(now + URGENT_FOR),
            rested_at: now,
            last_heartbeat: now,
            heard: None,
        };
        *learners = ids.map(|id| (id, learners.remove(&id).unwrap_or_else(new))).collect_map();
    }

    /// Whether the cluster has enough learners for pacing.
    pub fn is_active(&self) -> bool {
        self.learners.lock().len() >= LEARNERS_MIN
    }

    /// Whether the messages to this member are paced.
    pub fn applies_to(&self, id: u64) -> bool {
        self.with_learner(id, |_, _| ()).is_some()
    }

    /// Suspends the pacing of a learner, on which somebody waits.
    pub fn expedite(&self, id: u64) {
        self.with_learner(id, |learner, _| learner.urgent_until.send_replace(Instant::now() + URGENT_FOR));
    }

    /// Waits until a member may get an append. Two may follow each other at once: an entry, and the news of its commit.
    pub async fn before_append(&self, id: u64) {
        self.wait(id, |learner, pause| learner.rested_at.checked_sub(pause).unwrap_or_else(Instant::now)).await;
    }

    /// Records an append.
    pub fn appended(&self, id: u64) {
        let now = Instant::now();
        self.with_learner(id, |learner, pause| learner.rested_at = learner.rested_at.clamp(now, now + pause) + pause);
    }

    /// Waits until a member may get a heartbeat: openraft sends one to all for each linearizable read. The wait counts
    /// against the time limit of the heartbeat, so it is much shorter than that.
    pub async fn before_heartbeat(&self, id: u64) {
        let due = |learner: &Learner, pause: Duration| learner.last_heartbeat + pause.min(self.heartbeat * 2 / 5);
        self.wait(id, |learner, pause| due(learner, pause).max(Instant::now() + VOTERS_FIRST)).await;
        self.with_learner(id, |learner, _| learner.last_heartbeat = Instant::now());
    }

    /// Records the answer to a call that was sent at this time.
    pub fn answered(&self, id: u64, sent: Instant) {
        self.with_learner(id, |learner, _| learner.heard = learner.heard.max(Some(sent)));
    }

    /// When a paced learner was last heard. Unlike openraft's record, this includes late answers.
    pub fn heard(&self, id: u64) -> Option<Instant> {
        self.with_learner(id, |learner, _| learner.heard).flatten()
    }

    /// The pause before a member repeats a call to the leader. All learners retry at once when the leader is in trouble.
    pub fn retry_pause(&self, id: u64) -> Duration {
        self.with_learner(id, |_, pause| pause).unwrap_or_default().max(RETRY_PAUSE_MIN)
    }

    async fn wait(&self, id: u64, due: impl FnOnce(&Learner, Duration) -> Instant) {
        let paced = self.with_learner(id, |learner, pause| (due(learner, pause), learner.urgent_until.subscribe()));
        if let Some((due, mut urgent_until)) = paced.filter(|(due, _)| *due > Instant::now()) {
            // Whichever is first. The watch ends when the member is a learner no more.
            drop(timeout_at(due, urgent_until.wait_for(|until| *until > Instant::now())).await);
        }
    }

    /// Gives `work` a paced learner, and the pause between two appends to it.
    fn with_learner<T>(&self, id: u64, work: impl FnOnce(&mut Learner, Duration) -> T) -> Option<T> {
        let mut learners = self.learners.lock();
        let count = u32::try_from(learners.len()).ok().filter(|_| learners.len() >= LEARNERS_MIN)?;
        learners.get_mut(&id).map(|learner| work(learner, self.heartbeat.min(PAUSE_PER_LEARNER * count)))
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    /// Twenty learners, 10 to 29, that have joined long ago.
    async fn twenty() -> Pacing {
        let pacing = Pacing::new(&Timing::default());
        pacing.set_learners(10..30);
        sleep(URGENT_FOR).await;
        pacing
    }

    /// How long so many appends to a member take, in milliseconds.
    async fn appends(pacing: &Pacing, id: u64, count: usize) -> u128 {
        let begun = Instant::now();
        for _ in 0..count {
            pacing.before_append(id).await;
            pacing.appended(id);
        }
        begun.elapsed().as_millis()
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_write_reaches_a_learner_at_once_and_a_flood_in_batches() {
        let pacing = twenty().await;
        assert_eq!(appends(&pacing, 10, 2).await, 0);
        assert_eq!(appends(&pacing, 10, 3).await, 300);
        assert_eq!(appends(&pacing, 1, 100).await, 0, "a voter");
        pacing.set_learners(10..12);
        assert_eq!(appends(&pacing, 10, 100).await, 0, "a small cluster");
    }

    #[tokio::test(start_paused = true)]
    async fn the_more_learners_there_are_the_less_often_each_retries() {
        let pacing = twenty().await;
        assert_eq!([1, 10].map(|id| pacing.retry_pause(id).as_millis()), [20, 100]);
        pacing.set_learners(10..110);
        assert_eq!([1, 10].map(|id| pacing.retry_pause(id).as_millis()), [20, 250]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_ends_when_the_learner_is_needed() {
        let needs: [fn(&Pacing); 2] = [|pacing| pacing.expedite(10), |pacing| pacing.set_learners(11..30)];
        for need in needs {
            let pacing = twenty().await;
            let later = async {
                sleep(Duration::from_millis(7)).await;
                need(&pacing);
            };
            assert_eq!(tokio::join!(appends(&pacing, 10, 50), later).0, 7);
        }
    }
}
