//! Notices below the status of all objects: stalled sources, holds, failing webhooks, and applies that wait for a
//! confirmation.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::DisplayTime;
use super::time::rfc3339;
use seedbed_api::ObjectsReply;
use seedbed_kinds::Resource as _;
use seedbed_kinds::hold::{self, HoldSpec};
use seedbed_kinds::records::confirmation::{IncompleteRollback, PendingConfirmation, RemainingChange};
use seedbed_kinds::source::{Reason, SourceKind, SourceState, SourceStatus};
use seedbed_kinds::webhook::WebhookStatus;
use seedbed_model::{
    HintReader, Key, LastSeen, Leftover, LeftoverCause, MemberName, Object, Phase, Timestamp, suggest,
};

/// A notice.
#[derive(Clone, Debug)]
pub enum StatusNotice {
    /// A source is stalled or suspended, or cannot reach its repository: its manifests are not applied.
    Source {
        /// Its name.
        name: String,
        /// Its status.
        status: Box<SourceStatus>,
    },
    /// An object is on hold: sources and members do not change it.
    Hold {
        /// The object.
        key: Key,
        /// The hold, with its end and its reason.
        hold: HoldSpec,
    },
    /// The address of a webhook accepts no messages.
    Webhook {
        /// Its name.
        name: String,
        /// Since when.
        since: Timestamp,
        /// Why.
        error: String,
    },
    /// An apply is rolled back unless it is confirmed.
    Pending(Box<PendingConfirmation>),
    /// Changes that a rollback could not undo.
    Left(Vec<RemainingChange>),
    /// An object has left the files of its source, and still exists.
    Leftover(Leftover),
}

impl StatusNotice {
    /// Whether it is about a source that cannot apply its manifests.
    pub fn is_stalled_source(&self) -> bool {
        matches!(self, Self::Source { status, .. } if is_failing(status))
    }

    /// Whether it says that of the source with this key.
    pub(crate) fn stalls(&self, key: &Key) -> bool {
        self.is_stalled_source() && matches!(self, Self::Source { name, .. } if *key == SourceKind::key(name))
    }

    /// Whether it belongs into the status of the object with this key.
    pub(crate) fn is_about(&self, key: &Key) -> bool {
        let is_held = matches!(self, Self::Hold { key: held, .. } if held == key || held.unlocated() == *key || *held == key.unlocated());
        is_held || self.stalls(key) || matches!(self, Self::Leftover(leftover) if leftover.key == *key)
    }

    /// The notices for these objects. Some may be over: only a reader has a clock.
    pub fn of(objects: &[Object], heard: &BTreeMap<MemberName, LastSeen>) -> Vec<Self> {
        let stuck = source_statuses(objects, heard).into_iter().filter_map(|(name, status)| {
            let is_stuck = is_failing(&status) || status.state == SourceState::Suspended;
            is_stuck.then(|| Self::Source { name, status: Box::new(status) })
        });
        let held = hold::held(objects, Timestamp(0)).into_iter().map(|(key, hold)| Self::Hold { key, hold });
        let find = |key: &Key| objects.iter().find(|object| object.key == *key);
        let pending = find(&PendingConfirmation::key())
            .and_then(|it| it.spec.read().ok())
            .map(|pending| Self::Pending(Box::new(pending)));
        let left = find(&IncompleteRollback::key())
            .and_then(|it| it.spec.read().ok())
            .map(|left: IncompleteRollback| left.open(|key| find(key).cloned()));
        let left = left.filter(|rest| !rest.is_empty()).map(Self::Left);
        let failing_webhook = objects.iter().filter_map(failing_webhook);
        stuck.chain(held).chain(failing_webhook).chain(pending).chain(left).collect()
    }

    /// Whether the notice is over.
    pub fn is_over(&self, display_time: &DisplayTime) -> bool {
        match self {
            Self::Hold { hold, .. } => display_time.is_past(hold.until),
            Self::Source { .. } | Self::Webhook { .. } | Self::Pending(_) | Self::Left(_) | Self::Leftover(_) => false,
        }
    }

    /// The notice in one or two lines.
    pub fn lines(&self, display_time: &DisplayTime) -> Vec<String> {
        match self {
            Self::Source { name, status } => vec![
                format!(
                    "source {name}: {:?} for {}: {}",
                    status.state,
                    display_time.since(status.since),
                    crate::source_message(name, &status.message, &HintReader::current())
                ),
                format!("  For details: {}", suggest!("source show {}", name)),
            ],
            Self::Hold { key, hold } => vec![
                format!("{key} is held until {}: {}", display_time.when(hold.until), hold.description),
                format!("  To end it: {}", suggest!("hold release {}", key)),
            ],
            Self::Webhook { name, since, error } => vec![
                format!("webhook {name} has accepted no messages for {}: {error}", display_time.since(*since)),
                format!("  To try it: {}", suggest!("webhook test {}", name)),
            ],
            Self::Pending(pending) => vec![
                format!("At {} {} is rolled back.", display_time.when(pending.until), pending.description()),
                format!("  To keep it: {}. To roll it back now: {}", suggest!("confirm"), suggest!("confirm --revert")),
            ],
            Self::Left(rest) => {
                let described =
                    rest.iter().map(|RemainingChange { key, why }| format!("{key} could not be rolled back: {why}"));
                described.chain([format!("  To hide this: {}", suggest!("confirm --dismiss"))]).collect()
            }
            Self::Leftover(Leftover { key, cause }) => vec![
                format!("{key} {}", leftover_text(*cause)),
                format!("  Delete it, or keep it without an owner: {}", suggest!("adopt --release {}", key)),
            ],
        }
    }

    /// The notice for programs: one value for each object that it is about.
    pub fn json(&self) -> Vec<Value> {
        match self {
            Self::Source { name, status } => vec![json!({
                "about": format!("source/{name}"),
                "state": format!("{:?}", status.state),
                "message": status.message,
                "since": rfc3339(status.since),
            })],
            Self::Hold { key, hold } => vec![json!({
                "about": key.to_string(),
                "state": "Held",
                "message": hold.description,
                "until": rfc3339(hold.until),
            })],
            Self::Webhook { name, since, error } => vec![json!({
                "about": format!("webhook/{name}"),
                "state": "Failing",
                "message": error,
                "since": rfc3339(*since),
            })],
            Self::Pending(pending) => vec![json!({
                "about": PendingConfirmation::key().to_string(),
                "state": "Unconfirmed",
                "message": pending.description(),
                "until": rfc3339(pending.until),
            })],
            Self::Left(rest) => {
                let described = |rest: &RemainingChange| json!({"about": rest.key.to_string(), "state": "Left", "message": rest.why});
                rest.iter().map(described).collect()
            }
            Self::Leftover(Leftover { key, cause }) => {
                vec![json!({"about": key.to_string(), "state": "LeftOver", "message": leftover_text(*cause)})]
            }
        }
    }
}

fn leftover_text(cause: LeftoverCause) -> &'static str {
    match cause {
        LeftoverCause::NoPruning => "has left the files, and stays because its source does not prune",
        LeftoverCause::HeldBack => "has left the files, and its source may not prune it; a plan says why",
    }
}

/// Whether the newest manifests of a source are not known to be in force, and only a person or another server can change that.
fn is_failing(status: &SourceStatus) -> bool {
    status.state == SourceState::Stalled || status.reason == Reason::FetchFailed
}

/// The objects of a reply that have left the files of their sources.
pub(crate) fn leftovers(reply: &ObjectsReply) -> Vec<Leftover> {
    let statuses = source_statuses(&reply.objects, &reply.liveness);
    let in_force = statuses.iter().filter(|(_, status)| status.reason == Reason::Applied);
    let reported = in_force.flat_map(|(_, status)| &status.findings).filter_map(Leftover::of);
    let mut causes: BTreeMap<Key, LeftoverCause> =
        reply.leftovers.iter().cloned().chain(reported).map(|leftover| (leftover.key, leftover.cause)).collect();
    let owned = reply.objects.iter().filter(|object| object.management.source.is_some());
    owned.filter_map(|object| causes.remove_entry(&object.key)).map(|(key, cause)| Leftover { key, cause }).collect()
}

/// The status of each source among the objects, by its name.
pub(crate) fn source_statuses(
    objects: &[Object],
    heard: &BTreeMap<MemberName, LastSeen>,
) -> Vec<(String, SourceStatus)> {
    let of_kind = |kind: &'static str| objects.iter().filter(move |object| object.key.kind.as_str() == kind);
    let members = of_kind(Key::MEMBER).filter(|member| member.phase == Phase::Created);
    // A reply with some of the objects lacks the members.
    let members: Vec<MemberName> =
        members.map(|member| MemberName(member.key.name.clone())).chain(heard.keys().cloned()).collect();
    let status_of = |source: &Object| {
        let record = objects.iter().find(|object| object.key == SourceStatus::key(&source.key.name));
        let status: SourceStatus = record.map(|record| record.spec.read()).transpose().ok()?.unwrap_or_default();
        Some((source.key.name.clone(), status.seen(&source.spec.read().ok()?, &members, heard)))
    };
    of_kind(SourceKind::KIND).filter_map(status_of).collect()
}

fn failing_webhook(object: &Object) -> Option<StatusNotice> {
    if object.key.kind.as_str() != WebhookStatus::KIND {
        return None;
    }
    let status: WebhookStatus = object.spec.read().ok()?;
    let since = status.failing_since?;
    Some(StatusNotice::Webhook { name: object.key.name.clone(), since, error: status.error })
}
