//! Delivers messages to one webhook, one after the other, while this member leads.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::outbox::{Outbox, WatchedStatus, record_of};
use super::retry::{StatusChange, hold_ms, wait_ms};
use super::watched_status::statuses;
use crate::message::NextAttempt;
use crate::status::set_webhook_status;
use crate::workload_status;
use seedbed_api::ApiError;
use seedbed_client::ExternalServer;
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_kinds::webhook::{WebhookSpec, WebhookStatus};
use seedbed_model::{ChainedEntry, Generation, Key, Object, Revision, Version, millis};
use seedbed_service::{LocalMember, ServerCore, SystemRng, store_failed, typed};
use seedbed_store::StoreError;

/// Writes come in bursts: the state is read once they have settled.
pub const SETTLE: Duration = Duration::from_millis(100);

/// How often the status of members and sources is checked, because silence causes no entry in the log.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often all instances are read, for a webhook that wants their events.
const WORKLOAD_INTERVAL: Duration = Duration::from_secs(2);
/// The most entries of the log that are read at once.
const BATCH: usize = 500;
/// The time limit for storing the progress, which must not delay messages for long.
const WRITE_LIMIT: Duration = Duration::from_secs(2);
/// The longest `Retry-After` that is obeyed.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);

/// The delivery task of one webhook.
pub struct Delivery {
    server: Arc<ServerCore>,
    node: Arc<LocalMember>,
    key: Key,
    uid: Revision,
    stop: watch::Receiver<bool>,
    outbox: Outbox,
    /// The statuses of instances and backups, and when they were read.
    workloads: Option<(Instant, Vec<WatchedStatus>)>,
    status: WebhookStatus,
    kept: Kept,
    way: Option<Way>,
    failures: u32,
    /// When the next attempt is due; `None` while the receiver is gone.
    due: Option<Instant>,
}

/// The status as it is stored.
struct Kept {
    version: Option<Version>,
    status: WebhookStatus,
    at: Option<Instant>,
}

/// The client of the receiver, for one version of the webhook.
struct Way {
    generation: Generation,
    to: Result<(ExternalServer, Vec<u8>), String>,
}

/// The result of an attempt.
#[derive(PartialEq, Eq)]
enum Sent {
    Taken,
    Failed,
    /// No message is due.
    Nothing,
    /// This member no longer leads.
    Stopped,
}

impl Delivery {
    /// A delivery task that continues where the one before has stopped.
    pub fn new(
        server: Arc<ServerCore>,
        node: Arc<LocalMember>,
        webhook: &Object,
        stop: watch::Receiver<bool>,
    ) -> Result<Self, StoreError> {
        let stored = node.store.get(&WebhookStatus::key(&webhook.key.name))?;
        let status: Option<WebhookStatus> = stored.as_ref().and_then(|object| typed(object).ok());
        let status = status.filter(|status| status.of == webhook.uid);
        let status = status.unwrap_or_else(|| WebhookStatus { of: webhook.uid, ..WebhookStatus::default() });
        let kept = Kept { version: stored.as_ref().map(Object::version), status: status.clone(), at: None };
        let (key, uid, outbox) = (webhook.key.clone(), webhook.uid, Outbox::after(&status));
        let due = Some(Instant::now());
        Ok(Self { server, node, key, uid, stop, outbox, status, kept, workloads: None, way: None, failures: 0, due })
    }

    /// Delivers messages until it is stopped or the webhook is gone.
    pub async fn run(mut self) {
        let mut applied = self.node.store.applied();
        while !*self.stop.borrow() {
            applied.borrow_and_update();
            let Some((webhook, spec)) = self.webhook() else { return };
            if let Err(error) = self.poll(&spec) {
                tracing::warn!(webhook = %self.key.name, error = %error.message, "cannot read the events for a webhook");
            }
            let sent = self.deliver(&webhook, &spec).await;
            if self.pause() == Some(Duration::ZERO) {
                self.write(&webhook).await;
            }
            match sent {
                Sent::Stopped => break,
                Sent::Taken => continue,
                Sent::Failed | Sent::Nothing => {}
            }
            tokio::select! {
                changed = applied.changed() => if changed.is_err() { break } else { sleep(SETTLE).await },
                () = sleep(self.wait()) => {}
                _ = self.stop.changed() => {}
            }
        }
        if let Some((webhook, _)) = self.webhook().filter(|_| self.status_change() != StatusChange::None) {
            self.write(&webhook).await;
        }
    }

    /// The webhook as it is now; `None` when it is gone.
    fn webhook(&self) -> Option<(Object, WebhookSpec)> {
        let object = self.node.store.get(&self.key).ok().flatten().filter(|object| object.uid == self.uid)?;
        let spec = typed(&object).ok()?;
        Some((object, spec))
    }

    fn poll(&mut self, spec: &WebhookSpec) -> Result<(), ApiError> {
        let store = &self.node.store;
        loop {
            let applied = *store.applied().borrow();
            let entries = store.audit_next(self.outbox.read(), BATCH).map_err(store_failed)?;
            for audited in &entries {
                let record = self.record(audited)?;
                self.outbox.take_entry(audited, record.as_ref(), spec);
                self.outbox.shorten(&mut self.status);
            }
            if entries.len() < BATCH {
                self.outbox.skip_to(applied);
                break;
            }
        }
        if self.workloads.as_ref().is_none_or(|(at, _)| at.elapsed() >= WORKLOAD_INTERVAL) {
            self.workloads = Some((Instant::now(), workload_status::statuses(&self.server, spec, self.uid)?));
        }
        let mut watched = statuses(&self.server, &self.node)?;
        watched.extend(self.workloads.iter().flat_map(|(_, all)| all).cloned());
        self.outbox.take_statuses(&watched, spec, self.server.replica.now());
        self.outbox.shorten(&mut self.status);
        self.outbox.forget(&mut self.status);
        Ok(())
    }

    fn record(&self, audited: &ChainedEntry) -> Result<Option<ApplyRecord>, ApiError> {
        let Some(key) = record_of(&audited.entry) else { return Ok(None) };
        let found = self.node.store.get(&key).map_err(store_failed)?;
        found.as_ref().map(typed).transpose()
    }

    async fn deliver(&mut self, webhook: &Object, spec: &WebhookSpec) -> Sent {
        if self.way.as_ref().is_none_or(|way| way.generation != webhook.generation) {
            // A changed webhook may have another receiver, which is tried at once.
            (self.failures, self.due) = (0, Some(Instant::now()));
            self.way = Some(Way { generation: webhook.generation, to: way(spec) });
        }
        let Some(message) = self.outbox.first().filter(|_| self.due.is_some_and(|due| due <= Instant::now())) else {
            return Sent::Nothing;
        };
        let sent = match self.way.as_ref().map(|way| &way.to) {
            Some(Ok((to, key))) => tokio::select! {
                sent = message.attempt(&self.server, to, key, self.status.dropped) => sent,
                _ = self.stop.changed() => return Sent::Stopped,
            },
            Some(Err(why)) => Err((why.clone(), NextAttempt::Usual)),
            None => return Sent::Nothing,
        };
        match sent {
            Ok(()) => self.taken(),
            Err((why, next)) => self.failed(why, next),
        }
    }

    fn taken(&mut self) -> Sent {
        self.outbox.done(&mut self.status);
        self.status.last_delivery = Some(self.server.replica.now());
        self.failures = 0;
        if self.status.failing_since.take().is_some() {
            self.status.error.clear();
            tracing::info!(webhook = %self.key.name, "messages are accepted again");
        }
        Sent::Taken
    }

    fn failed(&mut self, why: String, next: NextAttempt) -> Sent {
        self.failures = self.failures.saturating_add(1);
        let backoff = Duration::from_millis(wait_ms(self.failures, &mut SystemRng));
        self.due = match next {
            NextAttempt::Usual => Some(Instant::now() + backoff),
            NextAttempt::After(wait) => Some(Instant::now() + backoff.max(wait.min(RETRY_AFTER_MAX))),
            NextAttempt::Never => None,
        };
        if self.status.failing_since.is_none() {
            self.status.failing_since = Some(self.server.replica.now());
            tracing::warn!(webhook = %self.key.name, %why, "a message was not accepted; it is sent again");
        }
        self.status.error = why;
        Sent::Failed
    }

    fn status_change(&self) -> StatusChange {
        if self.status.failing_since.is_some() != self.kept.status.failing_since.is_some() {
            StatusChange::Turn
        } else if self.status != self.kept.status {
            StatusChange::Progress
        } else {
            StatusChange::None
        }
    }

    /// How long a change of the status must not be stored yet; `None` when there is no change.
    fn pause(&self) -> Option<Duration> {
        let written_ms = self.kept.at.map(|at| millis(at.elapsed()));
        hold_ms(self.status_change(), written_ms).map(Duration::from_millis)
    }

    fn wait(&self) -> Duration {
        let attempt = self.outbox.first().and(self.due).map(|due| due.saturating_duration_since(Instant::now()));
        [Some(POLL_INTERVAL), attempt, self.pause()].into_iter().flatten().min().unwrap_or(POLL_INTERVAL)
    }

    async fn write(&mut self, webhook: &Object) {
        let writing = set_webhook_status(&self.server, webhook, self.kept.version, &self.status);
        let written = timeout(WRITE_LIMIT, writing).await;
        self.kept.at = Some(Instant::now());
        if let Ok(Ok(revision)) = written {
            let new = Version { uid: revision, generation: Generation::default() };
            let Version { uid, generation } = self.kept.version.unwrap_or(new);
            self.kept.version = Some(Version { uid, generation: generation.next() });
            self.kept.status = self.status.clone();
            return;
        }
        // Another leader may have written, or the answer was lost. This task continues from the stored version while
        // this member leads.
        if !*self.stop.borrow()
            && let Ok(stored) = self.node.store.get(&WebhookStatus::key(&self.key.name))
        {
            self.kept.version = stored.as_ref().map(Object::version);
        }
        tracing::debug!(webhook = %self.key.name, "the progress of the messages was not stored");
    }
}

fn way(spec: &WebhookSpec) -> Result<(ExternalServer, Vec<u8>), String> {
    let key = spec.key().ok_or("the webhook has no usable secret")?;
    let to = ExternalServer::new(&spec.url, &spec.ca).map_err(|error| error.to_string())?;
    Ok((to, key))
}
