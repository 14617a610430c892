//! The messages that one webhook still has to get, in order. They depend only on the audit log and on the status of
//! members and sources.
//!
//! An entry of the log is reported once. The status of a member or a source is reported when it changes between good
//! and bad: these transitions are counted, so that each has the same id under every leader.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Value, json};

use super::retry::WAITING_MAX;
use crate::message::OutgoingMessage;
use seedbed_kinds::records;
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_kinds::records::saved_plan::SavedPlan;
use seedbed_kinds::webhook::{EventKind, WebhookSpec, WebhookStatus};
use seedbed_model::{AuditEntry, AuditedAction, AuditedChange, ChainedEntry, Key, Origin, Revision, Timestamp};

/// The most objects that a message names. It counts them all.
const NAMED_MAX: usize = 20;

/// The status of something that can be good or bad.
#[derive(Clone, Debug, PartialEq)]
pub struct WatchedStatus {
    /// The subject with its uid, which tells it from another one of the same name.
    pub subject: String,
    /// The kind of the message about it.
    pub kind: &'static str,
    /// Whether it is bad; `None` while that is unknown, which is no transition.
    pub is_bad: Option<bool>,
    /// The content of the message.
    pub data: Value,
}

/// A message, and what is finished when it was accepted.
#[derive(Clone, Debug, PartialEq)]
struct Waiting {
    message: OutgoingMessage,
    mark: Mark,
}

#[derive(Clone, Debug, PartialEq)]
enum Mark {
    /// A part of an entry, which has more messages.
    Part,
    /// Everything up to this entry.
    Entry(Revision),
    /// The transitions of this subject up to this number.
    Turn(String, u64),
}

/// The messages that wait for one webhook.
#[derive(Default)]
pub struct Outbox {
    read: Revision,
    turns: BTreeMap<String, u64>,
    waiting: VecDeque<Waiting>,
}

impl Outbox {
    /// The outbox after all messages that were delivered.
    pub fn after(status: &WebhookStatus) -> Self {
        // Events before the webhook was created are not reported.
        Self { read: status.delivered_through.max(status.of), turns: status.turns.clone(), waiting: VecDeque::new() }
    }

    /// The last entry of the log that was read.
    pub fn read(&self) -> Revision {
        self.read
    }

    /// Marks all entries up to this one as read.
    pub fn skip_to(&mut self, revision: Revision) {
        self.read = self.read.max(revision);
    }

    /// The next message.
    pub fn first(&self) -> Option<&OutgoingMessage> {
        self.waiting.front().map(|waiting| &waiting.message)
    }

    /// Removes the next message, which was accepted or is dropped.
    pub fn done(&mut self, status: &mut WebhookStatus) {
        match self.waiting.pop_front().map(|waiting| waiting.mark) {
            Some(Mark::Entry(revision)) => status.delivered_through = revision,
            Some(Mark::Turn(subject, count)) => drop(status.turns.insert(subject, count)),
            Some(Mark::Part) | None => {}
        }
    }

    /// Adds the messages of one entry of the log. `applied` is the record of the apply, if the entry is one and the
    /// record still exists.
    pub fn take_entry(&mut self, audited: &ChainedEntry, applied: Option<&ApplyRecord>, wanted: &WebhookSpec) {
        self.read = audited.revision;
        let mut messages = messages(audited, applied);
        messages.retain(|message| wants(wanted, message.kind));
        let last = messages.len();
        for (number, message) in messages.into_iter().enumerate() {
            let mark = if number + 1 == last { Mark::Entry(audited.revision) } else { Mark::Part };
            self.waiting.push_back(Waiting { message, mark });
        }
    }

    /// Adds a message for each member and source whose status has changed.
    pub fn take_statuses(&mut self, statuses: &[WatchedStatus], wanted: &WebhookSpec, now: Timestamp) {
        let known: BTreeSet<&String> = statuses.iter().map(|status| &status.subject).collect();
        self.turns.retain(|subject, _| known.contains(subject));
        for status in statuses.iter().filter(|status| wants(wanted, status.kind)) {
            let count = self.turns.get(&status.subject).copied().unwrap_or(0);
            if status.is_bad.is_none_or(|is_bad| is_bad == (count % 2 == 1)) {
                continue;
            }
            self.turns.insert(status.subject.clone(), count + 1);
            let id = format!("{}-{}", status.subject.replace(['/', '#'], "-"), count + 1);
            let message = OutgoingMessage { id, kind: status.kind, at: now, data: status.data.clone() };
            self.waiting.push_back(Waiting { message, mark: Mark::Turn(status.subject.clone(), count + 1) });
        }
    }

    /// Drops the oldest messages when too many wait.
    pub fn shorten(&mut self, status: &mut WebhookStatus) {
        while self.waiting.len() > WAITING_MAX {
            self.done(status);
            status.dropped += 1;
        }
    }

    /// Forgets the transitions of subjects that are gone.
    pub fn forget(&self, status: &mut WebhookStatus) {
        status.turns.retain(|subject, _| self.turns.contains_key(subject));
    }
}

/// Whether a webhook gets the events of a type.
pub fn wants(webhook: &WebhookSpec, kind: &str) -> bool {
    kind.parse().map_or_else(|_| webhook.events.iter().any(|it| it == kind), |kind| webhook.wants(kind))
}

/// The record of the apply, if the entry is one.
pub fn record_of(entry: &AuditEntry) -> Option<Key> {
    let records = entry.what.iter().filter(|change| change.did == AuditedAction::Create);
    let mut keys = records.filter_map(|change| change.key.parse::<Key>().ok());
    keys.find(|key| key.kind.as_str() == ApplyRecord::KIND)
}

fn messages(audited: &ChainedEntry, applied: Option<&ApplyRecord>) -> Vec<OutgoingMessage> {
    let ChainedEntry { revision, entry, hash: _ } = audited;
    let message = |kind: EventKind, data: Value| {
        let id = format!("{revision}-{kind}");
        OutgoingMessage { id, kind: kind.word(), at: entry.at, data }
    };
    if record_of(entry).is_some() {
        return vec![message(EventKind::Apply, committed(*revision, entry, applied))];
    }
    let of = |dids: &[AuditedAction]| entry.what.iter().filter(|change| dids.contains(&change.did)).collect::<Vec<_>>();
    let found = [
        (EventKind::Drift, of(&[AuditedAction::Drifted])),
        (EventKind::Heal, of(&[AuditedAction::Healed, AuditedAction::Cleared])),
    ];
    let found = found.into_iter().filter(|(_, changes)| !changes.is_empty());
    found.map(|(kind, changes)| message(kind, seen(*revision, &changes))).collect()
}

fn committed(revision: Revision, entry: &AuditEntry, applied: Option<&ApplyRecord>) -> Value {
    let Origin { address, via: _, source, revision: set } = entry.from.clone().unwrap_or_default();
    let is_own = |change: &&AuditedChange| {
        !records::is_auxiliary(&change.key) && change.key.split('/').next() != Some(SavedPlan::KIND)
    };
    let changes: Vec<&AuditedChange> = entry.what.iter().filter(is_own).collect();
    json!({
        "revision": revision,
        "by": entry.by,
        "from": {"address": address, "source": source, "revision": set},
        "why": applied.map(|applied| applied.why.clone()).unwrap_or_default(),
        "reason": applied.map(|applied| applied.reason.clone()).unwrap_or_default(),
        "counts": applied.map(|applied| applied.counts.clone()).unwrap_or_default(),
        "changes": changes.len(),
        "objects": named(&changes),
    })
}

fn seen(revision: Revision, changes: &[&AuditedChange]) -> Value {
    json!({ "revision": revision, "changes": changes.len(), "objects": named(changes) })
}

fn named(changes: &[&AuditedChange]) -> Vec<Value> {
    let one = |change: &&AuditedChange| match change.member.as_str() {
        "" => json!({"object": change.key, "did": change.did}),
        member => json!({"object": change.key, "did": change.did, "member": member}),
    };
    changes.iter().take(NAMED_MAX).map(one).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(did: AuditedAction, key: &str, member: &str) -> AuditedChange {
        AuditedChange {
            did,
            key: key.to_owned(),
            member: member.to_owned(),
            names: vec!["config.limits.cpu".to_owned()],
        }
    }

    fn entry(revision: u64, what: Vec<AuditedChange>) -> ChainedEntry {
        let from = Some(Origin { address: "10.0.0.9:5".to_owned(), ..Origin::default() });
        let entry = AuditEntry { at: Timestamp(5), by: "unix:0".to_owned(), from, what };
        ChainedEntry { revision: Revision(revision), entry, hash: String::new() }
    }

    fn apply(revision: u64) -> ChainedEntry {
        entry(
            revision,
            vec![change(AuditedAction::Create, "history/1-a", ""), change(AuditedAction::Change, "profile/web", "")],
        )
    }

    fn ids(outbox: &Outbox) -> Vec<&str> {
        outbox.waiting.iter().map(|waiting| waiting.message.id.as_str()).collect()
    }

    fn all() -> WebhookSpec {
        WebhookSpec::default()
    }

    fn node3(is_bad: bool) -> WatchedStatus {
        let subject = "member/node3#9".to_owned();
        WatchedStatus { subject, kind: "member", is_bad: Some(is_bad), data: json!({ "member": "node3" }) }
    }

    #[test]
    fn an_apply_says_who_from_where_and_how_much() {
        let counts = BTreeMap::from([("update".to_owned(), 1)]);
        let (why, reason) = ("back to revision 3".to_owned(), "too early".to_owned());
        let applied = ApplyRecord { counts, why, reason, ..ApplyRecord::default() };
        let found = messages(&apply(7), Some(&applied));
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].id.as_str(), found[0].kind), ("7-apply", "apply"));
        assert_eq!(
            found[0].data,
            json!({
                "revision": 7, "by": "unix:0", "why": "back to revision 3", "counts": {"update": 1}, "changes": 1,
                "from": {"address": "10.0.0.9:5", "source": "", "revision": ""}, "reason": "too early",
                "objects": [{"object": "profile/web", "did": "change"}],
            })
        );
    }

    #[test]
    fn one_entry_may_be_two_messages_and_is_told_with_the_last() {
        let both =
            vec![change(AuditedAction::Healed, "network/a", "n1"), change(AuditedAction::Drifted, "network/b", "n1")];
        let mut outbox = Outbox::default();
        outbox.take_entry(&entry(4, both), None, &all());
        assert_eq!(ids(&outbox), ["4-drift", "4-heal"]);
        let mut status = WebhookStatus::default();
        outbox.done(&mut status);
        assert_eq!(status.delivered_through, Revision(0));
        outbox.done(&mut status);
        assert_eq!(status.delivered_through, Revision(4));
    }

    #[test]
    fn what_is_no_apply_and_what_nobody_asked_for_is_not_told() {
        let mut outbox = Outbox::default();
        outbox.take_entry(&entry(4, vec![change(AuditedAction::Change, "webhook-status/ci", "")]), None, &all());
        let drift = WebhookSpec { events: vec!["drift".to_owned()], ..all() };
        outbox.take_entry(&apply(5), None, &drift);
        outbox.take_statuses(&[node3(true)], &drift, Timestamp(0));
        assert_eq!(ids(&outbox), [""; 0]);
        assert_eq!(outbox.read(), Revision(5));
    }

    #[test]
    fn a_turn_is_told_once_and_under_the_same_id_by_whoever_leads_next() {
        let mut outbox = Outbox::default();
        let mut status = WebhookStatus::default();
        outbox.take_statuses(&[node3(false)], &all(), Timestamp(0));
        assert_eq!(ids(&outbox), [""; 0]);
        outbox.take_statuses(&[node3(true)], &all(), Timestamp(0));
        outbox.take_statuses(&[node3(true)], &all(), Timestamp(0));
        assert_eq!(ids(&outbox), ["member-node3-9-1"]);
        let mut next = Outbox::after(&status);
        next.take_statuses(&[node3(true)], &all(), Timestamp(0));
        assert_eq!(ids(&next), ids(&outbox));
        outbox.done(&mut status);
        let mut next = Outbox::after(&status);
        next.take_statuses(&[node3(true)], &all(), Timestamp(0));
        assert_eq!(ids(&next), [""; 0]);
        next.take_statuses(&[node3(false)], &all(), Timestamp(0));
        assert_eq!(ids(&next), ["member-node3-9-2"]);
        let unknown = WatchedStatus { is_bad: None, ..node3(false) };
        next.take_statuses(&[unknown], &all(), Timestamp(0));
        assert_eq!(ids(&next), ["member-node3-9-2"]);
        next.take_statuses(&[], &all(), Timestamp(0));
        next.forget(&mut status);
        assert!(status.turns.is_empty(), "a member that is gone is remembered");
    }

    #[test]
    fn when_too_many_wait_the_oldest_are_given_up_and_counted() {
        let mut outbox = Outbox::default();
        let mut status = WebhookStatus::default();
        let count = u64::try_from(WAITING_MAX).expect("a small number") + 2;
        (1..=count).for_each(|revision| outbox.take_entry(&apply(revision), None, &all()));
        outbox.shorten(&mut status);
        assert_eq!((status.dropped, status.delivered_through), (2, Revision(2)));
        assert_eq!(outbox.first().map(|message| message.id.as_str()), Some("3-apply"));
    }
}
