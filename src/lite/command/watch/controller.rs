//! `seedbed watch` as the controller of an LXD or Incus. Of all processes that watch one source, only the holder of its lock acts.

use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::feed::SetFeed;
use super::follow;
use super::round::Watcher;
use crate::session::failure;
use seedbed_remote::{LxdTarget, ServerChange, ServerEvents, ServerLock};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// How often a controller that waits asks for the lock, and how long it waits for the stream of events to open.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The events of this time after the first one lead to one round.
const GATHERING_TIME: Duration = Duration::from_millis(500);
/// The events that are kept for one round. They only name who has changed an object.
const CHANGES_MAX: usize = 1_000;

/// Follows the sets whenever this process has the lock. `lease` outlives a cancellation, so that the caller can release it.
pub async fn run(
    lxd: &LxdTarget,
    lease: &mut Option<ServerLock>,
    watch: &mut Watcher<'_>,
    feed: &mut SetFeed,
) -> Result<Option<Exit>, Failure> {
    loop {
        let held = lease.insert(lead(lxd, watch).await);
        watch.health.set_active(true);
        let hints = DriftHints::open(lxd, watch.args.interval()).await;
        let lost = tokio::select! {
            biased;
            lost = held.keep() => lost,
            ended = follow(watch, feed, Some(hints)) => return ended,
        };
        *lease = None;
        watch.health.set_active(false);
        watch.line(&format!("no longer the controller: {lost}"));
        feed.request_round();
    }
}

/// Waits until this process has the lock.
async fn lead(lxd: &LxdTarget, watch: &mut Watcher<'_>) -> ServerLock {
    let (source, mut named) = (watch.source().unwrap_or_default(), None);
    loop {
        let answer = lxd.lead(&source).await;
        watch.health.set_answered(answer.is_ok());
        match answer {
            Ok(Ok(lease)) => {
                watch.line(&format!("now the controller of the source {source} on {}", lxd.info.display_name()));
                return lease;
            }
            Ok(Err(holder)) if named.as_ref() != Some(&holder) => {
                watch.line(&format!("standing by: {holder} is the controller of the source {source}"));
                named = Some(holder);
            }
            Ok(Err(_)) => {}
            Err(error) => watch.show_once(&failure(error)),
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// Tells when to look for drift: after events of the server, and at an interval, because events get lost.
pub struct DriftHints<'a> {
    lxd: &'a LxdTarget,
    events: Option<ServerEvents>,
    interval: Duration,
    due: Instant,
    /// When the whole server is read again, however many events arrive until then.
    whole_due: Instant,
    changes: Vec<ServerChange>,
}

impl<'a> DriftHints<'a> {
    async fn open(lxd: &'a LxdTarget, interval: Duration) -> Self {
        let (events, due) = (listen(lxd).await, Instant::now() + interval);
        Self { lxd, events, interval, due, whole_due: due, changes: Vec::new() }
    }

    /// Waits for the next hint, at most until a retry is due, and returns the events since the last one. Cancel-safe.
    pub async fn next(&mut self, retry: Option<Instant>) -> Vec<ServerChange> {
        self.due = retry.map_or(self.due, |retry| self.due.min(retry));
        while let Some(events) = &mut self.events {
            let change = tokio::select! {
                biased;
                () = sleep_until(self.due) => break,
                change = events.next() => change,
            };
            self.add(change);
        }
        sleep_until(self.due).await;
        self.catch_up();
        if self.events.is_none() {
            self.events = listen(self.lxd).await;
        }
        self.due = self.whole_due;
        std::mem::take(&mut self.changes)
    }

    /// Prepares a plan: takes the events that have arrived during the last round.
    pub fn catch_up(&mut self) {
        while let Some(change) = self.events.as_mut().and_then(ServerEvents::next_if_ready) {
            self.add(change);
        }
        if self.whole_due <= Instant::now() {
            self.events.iter().for_each(ServerEvents::assume_lost);
            self.whole_due = Instant::now() + self.interval;
        }
    }

    /// Adds an event, or with `None` the loss of the stream.
    fn add(&mut self, change: Option<ServerChange>) {
        self.due = self.due.min(Instant::now() + if change.is_some() { GATHERING_TIME } else { RETRY_INTERVAL });
        self.events = self.events.take().filter(|_| change.is_some());
        self.changes.extend(change.filter(|_| self.changes.len() < CHANGES_MAX));
    }
}

async fn listen(lxd: &LxdTarget) -> Option<ServerEvents> {
    timeout(RETRY_INTERVAL, lxd.follow()).await.ok()?.ok()
}
