//! How one loop is doing, for the metrics, the health check, the page and the webhook. It holds no value of any object.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use super::subject::WatchSubject;
use super::webhook::WebhookSender;
use seedbed_commands::session::Session;
use seedbed_commands::status_view::DisplayTime;
use seedbed_commands::status_view::standing::SiteStanding;
use seedbed_gitops::round::SourceSet;
use seedbed_kinds::source::{SourceState, SourceStatus};
use seedbed_kinds::webhook::EventKind;
use seedbed_model::{Key, Revision, Timestamp, plural};
use seedbed_plan::{Action, Plan};

/// How many applies and repairs are kept, and how many objects of each.
const CHANGES_MAX: usize = 10;
const OBJECTS_MAX: usize = 20;

/// A reading that has waited this long for the next one says nothing of the present.
const OVERDUE_AFTER: Duration = Duration::from_secs(3);

/// The boards of all loops of the process.
#[derive(Default)]
pub struct BoardList {
    boards: Mutex<Vec<Arc<SourceBoard>>>,
    /// Gets the calls of the push hook, after which there may be a new site.
    pub pushes: Notify,
}

impl BoardList {
    pub fn add(&self, board: SourceBoard) -> Arc<SourceBoard> {
        let board = Arc::new(board);
        self.boards.lock().push(Arc::clone(&board));
        board
    }

    pub fn all(&self) -> Vec<Arc<SourceBoard>> {
        self.boards.lock().clone()
    }

    /// All, after a new reading of their servers or after `limit`.
    pub async fn read_again(&self, limit: Duration) -> Vec<Arc<SourceBoard>> {
        let boards = self.all();
        join_all(boards.iter().map(|board| timeout(limit, board.read_again()))).await;
        boards
    }
}

/// How a site was doing at one time.
#[derive(Clone, Default)]
struct SiteReading {
    /// `None` if its server has not answered.
    standing: Option<SiteStanding>,
    /// Since when the next reading is awaited.
    wanted_since: Option<Instant>,
}

pub struct SourceBoard {
    /// The name of the source.
    pub name: String,
    pub is_site: bool,
    /// Gets the calls of the push hook.
    pub pushes: Notify,
    webhook: Option<WebhookSender>,
    facts: Mutex<BoardFacts>,
    reading: watch::Sender<SiteReading>,
}

#[derive(Clone, Default)]
pub struct BoardFacts {
    /// The name of the remote, and what it is.
    pub remote: String,
    pub product: String,
    pub status: SourceStatus,
    /// What its server says; `None` if that does not answer.
    pub standing: Option<SiteStanding>,
    /// The commit that was fetched last.
    pub newest_commit: String,
    /// Whether this process has the lease.
    pub is_active: bool,
    /// Whether another one has it.
    pub is_standing_by: bool,
    /// Whether the server has failed to answer.
    pub is_unreachable: bool,
    /// Whether the newest manifests are missing or were refused.
    pub is_set_refused: bool,
    /// Whether the last round has failed.
    pub is_failing: bool,
    pub last_success: Option<Timestamp>,
    pub rounds: u64,
    pub failed_rounds: u64,
    pub repaired_objects: u64,
    /// The objects that the last repair has left out, or has failed to change.
    pub unrepaired: Vec<Key>,
    /// The newest first.
    pub changes: VecDeque<BoardChange>,
    /// Whether the last status that was Ready or Stalled was the latter.
    was_stalled: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ChangeCause {
    Apply,
    Repair,
}

/// An apply or a repair.
#[derive(Clone)]
pub struct BoardChange {
    pub at: Timestamp,
    pub cause: ChangeCause,
    /// The name of its set.
    pub set: String,
    /// The first of its objects, and the number of all.
    pub objects: Vec<(Action, Key)>,
    pub count: usize,
}

fn now() -> Timestamp {
    DisplayTime::here().after(Duration::ZERO)
}

impl SourceBoard {
    pub fn new(subject: &WatchSubject, webhook: Option<WebhookSender>) -> Self {
        let facts = BoardFacts { remote: subject.remote().unwrap_or_default().to_owned(), ..BoardFacts::default() };
        Self {
            name: subject.name.clone(),
            is_site: subject.site.is_some(),
            pushes: Notify::new(),
            webhook,
            facts: Mutex::new(facts),
            reading: watch::Sender::default(),
        }
    }

    pub fn facts(&self) -> BoardFacts {
        let SiteReading { standing, wanted_since } = self.reading.borrow().clone();
        let is_current = wanted_since.is_none_or(|since| since.elapsed() < OVERDUE_AFTER);
        BoardFacts { standing: standing.filter(|_| is_current), ..self.facts.lock().clone() }
    }

    async fn read_again(&self) {
        self.reading.send_modify(|reading| reading.wanted_since = reading.wanted_since.or(Some(Instant::now())));
        let _the_sender_is_here =
            self.reading.subscribe().wait_for(|reading| reading.wanted_since.is_none()).await.is_ok();
    }

    /// Ready as soon as somebody waits for a reading.
    pub async fn reading_wanted(&self) {
        let _the_sender_is_here =
            self.reading.subscribe().wait_for(|reading| reading.wanted_since.is_some()).await.is_ok();
    }

    pub fn set_reading(&self, standing: Option<SiteStanding>) {
        self.reading.send_replace(SiteReading { standing, wanted_since: None });
    }

    pub fn set_newest_commit(&self, hash: &str) {
        hash.clone_into(&mut self.facts.lock().newest_commit);
    }

    pub fn set_server(&self, session: &Session) {
        self.facts.lock().product = session.target().name();
    }

    pub fn set_active(&self, is_active: bool) {
        let mut facts = self.facts.lock();
        facts.is_active = is_active;
        facts.is_standing_by = false;
    }

    /// A controller that stands by is healthy while the server answers.
    pub fn set_answered(&self, has_answered: bool) {
        let mut facts = self.facts.lock();
        facts.is_failing = !has_answered;
        facts.is_unreachable = !has_answered;
        facts.is_standing_by = has_answered;
    }

    pub fn set_unreachable(&self) {
        self.set_active(false);
        self.set_answered(false);
    }

    /// The newest set was applied, or refused for good.
    pub fn set_taken(&self, is_applied: bool) {
        self.facts.lock().is_set_refused = !is_applied;
        if is_applied {
            self.set_unrepaired(Vec::new());
            self.round_ended(true);
        }
    }

    /// The newest set was not refused, but its apply has failed.
    pub fn set_failed(&self) {
        self.set_restored();
        self.round_ended(false);
    }

    /// The newest manifests are there, and are not refused.
    pub fn set_restored(&self) {
        self.facts.lock().is_set_refused = false;
    }

    pub fn set_unrepaired(&self, objects: Vec<Key>) {
        self.facts.lock().unrepaired = objects;
    }

    pub fn round_ended(&self, has_succeeded: bool) {
        let mut facts = self.facts.lock();
        facts.rounds += 1;
        facts.is_failing = !has_succeeded;
        if has_succeeded {
            facts.last_success = Some(now());
            facts.is_unreachable = false;
        } else {
            facts.failed_rounds += 1;
        }
    }

    /// Takes the status that the last controller has left. It is no news for the webhook.
    pub fn resume(&self, status: &SourceStatus) {
        let mut facts = self.facts.lock();
        facts.status = status.clone();
        facts.was_stalled = status.state == SourceState::Stalled;
    }

    /// The webhook hears when the source stalls, and when it is ready again.
    pub fn set_status(&self, status: &SourceStatus) {
        let mut facts = self.facts.lock();
        facts.status = status.clone();
        let is_stalled = match status.state {
            SourceState::Stalled => true,
            SourceState::Ready => false,
            SourceState::Reconciling | SourceState::Suspended => return,
        };
        if std::mem::replace(&mut facts.was_stalled, is_stalled) == is_stalled {
            return;
        }
        if let Some(webhook) = &self.webhook {
            let SourceStatus { state, reason, message, commit, digest, .. } = status;
            let data = json!({
                "source": self.name, "state": state, "reason": reason, "message": message, "commit": commit, "digest": digest,
            });
            let word = if is_stalled { "has stalled" } else { "is ready again" };
            webhook.send(EventKind::Source, data, format!("{} {word}: {message}", self.name));
        }
    }

    /// Sends a line to the webhook, if that is of a chat.
    pub fn tell_chat(&self, line: &str) {
        if let Some(webhook) = self.webhook.as_ref().filter(|webhook| webhook.is_chat()) {
            webhook.send(EventKind::Source, json!({}), format!("{}: {line}", self.name));
        }
    }

    /// Takes note of a plan that was committed.
    pub fn record<T: Default>(&self, cause: ChangeCause, set: &SourceSet<T>, plan: &Plan, revision: Option<Revision>) {
        if plan.changes.is_empty() {
            return;
        }
        let objects = plan.changes.iter().take(OBJECTS_MAX).map(|change| (change.action, change.key.clone())).collect();
        let change = BoardChange { at: now(), cause, set: set.name(), objects, count: plan.changes.len() };
        if let Some(webhook) = &self.webhook {
            let objects: Vec<String> = change.objects.iter().map(|(_, key)| key.to_string()).collect();
            let data = json!({
                "source": self.name, "revision": revision, "reason": change.set, "commit": set.commit,
                "count": change.count, "objects": objects,
            });
            let (kind, what) = match cause {
                ChangeCause::Apply => (EventKind::Apply, "has applied"),
                ChangeCause::Repair => (EventKind::Heal, "has repaired drift from"),
            };
            let count = plural(change.count, "object");
            webhook.send(kind, data, format!("{} {what} {}\n{count}: {}", self.name, set.reason(), objects.join(", ")));
        }
        let mut facts = self.facts.lock();
        if cause == ChangeCause::Repair {
            facts.repaired_objects += u64::try_from(change.count).unwrap_or(u64::MAX);
        }
        facts.changes.push_front(change);
        facts.changes.truncate(CHANGES_MAX);
    }
}
