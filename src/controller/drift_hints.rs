//! Tells a controller when to look for drift: after changes on its server, and at an interval, because events get lost.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout};

use seedbed_commands::session::Session;
use seedbed_target::{ChangeStream, ServerChange};

/// How long to wait for the stream of events to open, and after a server has not answered.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The events of this time after the first one lead to one round.
const GATHERING_TIME: Duration = Duration::from_millis(500);
/// The events that are kept for one round. They only name who has changed an object.
const CHANGES_MAX: usize = 1_000;
/// The longest pause after a repair.
const REST_MAX: Duration = Duration::from_secs(2);

pub struct DriftHints<'a> {
    session: &'a Session,
    source: &'a str,
    /// `None` while the server does not answer.
    events: Option<Box<dyn ChangeStream>>,
    interval: Duration,
    due: Instant,
    /// When the whole server is read again, however many events arrive until then.
    whole_due: Instant,
    /// No hint comes before this.
    rests_until: Instant,
    changes: Vec<ServerChange>,
    /// The declared objects that the running apply does not touch.
    pub bystanders: BTreeSet<String>,
}

impl<'a> DriftHints<'a> {
    pub async fn open(session: &'a Session, source: &'a str, interval: Duration) -> Self {
        let events = listen(session, source).await;
        let due = Instant::now() + interval;
        Self {
            session,
            source,
            events,
            interval,
            due,
            whole_due: due,
            rests_until: Instant::now(),
            changes: Vec::new(),
            bystanders: BTreeSet::new(),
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
        sleep_until(self.due.max(self.rests_until)).await;
        self.catch_up();
        if self.events.is_none() {
            self.events = listen(self.session, self.source).await;
        }
        self.due = self.whole_due;
        std::mem::take(&mut self.changes)
    }

    /// Waits for an event about one of the bystanders. The next hint has it too. Cancel-safe.
    pub async fn until_bystander_changes(&mut self) {
        while let Some(events) = &mut self.events {
            let change = events.next().await;
            let object = change.as_ref().and_then(|change| change.object.as_ref());
            let is_bystander = object.is_some_and(|object| self.bystanders.contains(object));
            self.add(change);
            if is_bystander {
                return;
            }
        }
        std::future::pending().await
    }

    /// Pauses after a repair that has taken this long. On a slow server, repairs would otherwise leave no time to read a commit.
    pub fn rest(&mut self, taken: Duration) {
        self.rests_until = Instant::now() + taken.min(REST_MAX);
    }

    /// Makes the next hint due now.
    pub fn hurry(&mut self) {
        self.due = Instant::now();
    }

    /// Prepares a plan: takes the events that have arrived during the last round.
    pub fn catch_up(&mut self) {
        while let Some(change) = self.events.as_mut().and_then(|events| events.next_if_ready()) {
            self.add(change);
        }
        if self.whole_due <= Instant::now() {
            self.events.iter().for_each(|events| events.assume_lost());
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

async fn listen(session: &Session, source: &str) -> Option<Box<dyn ChangeStream>> {
    timeout(RETRY_INTERVAL, session.target().follow_changes(source)).await.ok()?.ok()
}
