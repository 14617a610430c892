//! Tells a controller when to look for drift: after changes on its server, and at an interval, because events get lost.

use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout};

use crate::session::Session;
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::SourceKind;
use seedbed_model::{Key, Revision};
use seedbed_remote::{LxdTarget, ServerChange, ServerEvents};

/// How long to wait for the stream of events to open, and after a server has not answered.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The events of this time after the first one lead to one round.
const GATHERING_TIME: Duration = Duration::from_millis(500);
/// The events that are kept for one round. They only name who has changed an object.
const CHANGES_MAX: usize = 1_000;
/// The time limit of one wait for the next revision of a cluster.
const POLL_LIMIT: Duration = Duration::from_secs(20);

pub struct DriftHints<'a> {
    session: &'a Session,
    /// The stream of an LXD or Incus.
    events: Option<ServerEvents>,
    /// The source, and the last revision that a Seedbed cluster has reported.
    source: [Key; 1],
    revision: Revision,
    interval: Duration,
    due: Instant,
    /// When the whole server is read again, however many events arrive until then.
    whole_due: Instant,
    changes: Vec<ServerChange>,
}

impl<'a> DriftHints<'a> {
    pub async fn open(session: &'a Session, source: &str, interval: Duration) -> Self {
        let events = listen(session.lxd()).await;
        let due = Instant::now() + interval;
        let source = [SourceKind::key(source)];
        Self {
            session,
            events,
            source,
            revision: Revision::default(),
            interval,
            due,
            whole_due: due,
            changes: Vec::new(),
        }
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
        if self.session.lxd().is_none() {
            self.wait_for_revision().await;
        }
        sleep_until(self.due).await;
        self.catch_up();
        if self.events.is_none() {
            self.events = listen(self.session.lxd()).await;
        }
        self.due = self.whole_due;
        std::mem::take(&mut self.changes)
    }

    /// Waits until the hint is due, which each new revision of a Seedbed cluster makes it soon.
    async fn wait_for_revision(&mut self) {
        loop {
            let reply = tokio::select! {
                biased;
                () = sleep_until(self.due) => return,
                reply = self.session.target().wait(&self.source, self.revision, POLL_LIMIT) => reply,
            };
            let Ok(reply) = reply else {
                self.due = self.due.min(Instant::now() + RETRY_INTERVAL);
                return;
            };
            if std::mem::replace(&mut self.revision, reply.revision) != reply.revision {
                self.due = self.due.min(Instant::now() + GATHERING_TIME);
            }
        }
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

async fn listen(lxd: Option<&LxdTarget>) -> Option<ServerEvents> {
    timeout(RETRY_INTERVAL, lxd?.follow()).await.ok()?.ok()
}
