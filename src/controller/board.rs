//! How one loop is doing, for the metrics, the health check, the page and the webhook. It holds no value of any object.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::Notify;

use super::subject::WatchSubject;
use super::webhook::WebhookSender;
use seedbed_commands::session::Session;
use seedbed_commands::status_view::DisplayTime;
use seedbed_gitops::round::SourceSet;
use seedbed_kinds::source::{SourceState, SourceStatus};
use seedbed_kinds::webhook::EventKind;
use seedbed_model::{Key, Revision, Timestamp};
use seedbed_plan::{Action, Plan};

/// How many applies and repairs are kept, and how many objects of each.
const CHANGES_MAX: usize = 10;
const OBJECTS_MAX: usize = 20;

pub struct SourceBoard {
    /// The name of the source.
    pub name: String,
    pub is_site: bool,
    /// Gets the calls of the push hook.
    pub pushes: Notify,
    webhook: Option<WebhookSender>,
    facts: Mutex<BoardFacts>,
}

#[derive(Clone, Default)]
pub struct BoardFacts {
    /// The name of the remote, and what it is.
    pub remote: String,
    pub product: String,
    pub status: SourceStatus,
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
        }
    }

    pub fn facts(&self) -> BoardFacts {
        self.facts.lock().clone()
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
            webhook.send(EventKind::Source, data);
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
            webhook.send(if cause == ChangeCause::Apply { EventKind::Apply } else { EventKind::Heal }, data);
        }
        let mut facts = self.facts.lock();
        if cause == ChangeCause::Repair {
            facts.repaired_objects += u64::try_from(change.count).unwrap_or(u64::MAX);
        }
        facts.changes.push_front(change);
        facts.changes.truncate(CHANGES_MAX);
    }
}
