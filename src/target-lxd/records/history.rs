//! The past applies on a server. They name the changed keys, and have no values.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::keys::RecordKeys;
use super::undo::{self, UNDO_BYTES_MAX, UndoRecord};
use seedbed_kinds::directives::RENAMED_FROM;
use seedbed_kinds::records::history::{ApplyRecord, NAMED_MAX, RollbackCause};
use seedbed_model::{FieldPath, Key, PriorAction, Revision, Timestamp};
use seedbed_plan::{AppliedChange, FieldChange, PlannedChange};
use seedbed_target::{HistoryEntry, RepairFacts};

/// The applies that are kept. Every command reads them all, as part of the inventory.
const APPLIES_MAX: usize = 20;
/// The repairs that are kept beside them.
const REPAIRS_MAX: usize = 10;
/// The objects that one apply names. The others are only counted.
const CHANGES_MAX: usize = 50;
/// The keys that are named for one object.
const FIELDS_MAX: usize = 10;

/// One apply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastApply {
    pub revision: Revision,
    at: Timestamp,
    pub by: String,
    reason: String,
    /// Whether it has ended halfway. Only the changes that were made are listed.
    has_failed: bool,
    /// Whether a signal or a crash has ended it, or it is still running.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unfinished: bool,
    /// Whether it has changed no declaration, and only brought objects back to theirs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_repair: bool,
    /// How often the same repair was made, if more than once. The revision and the time are those of the last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    times: Option<u64>,
    counts: BTreeMap<String, usize>,
    changes: Vec<PastChange>,
    /// The objects before it, see [`undo`](super::undo). A repair needs none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<String>,
    /// While it runs, the keys of the changes that are listed, and not complete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    begun: Vec<String>,
}

/// How an apply has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ApplyEnding {
    Complete,
    Failed,
    Unfinished,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastChange {
    key: String,
    action: PriorAction,
    fields: Vec<String>,
    /// The key before a rename or a move.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    earlier_key: Option<String>,
}

impl PastChange {
    pub fn of(change: &PlannedChange) -> Self {
        let own =
            change.members.iter().flat_map(|row| row.fields.iter().map(|it| format!("{} {}", row.member, it.path)));
        let fields = change.fields.iter().map(|field| field.path.to_string()).chain(own).take(FIELDS_MAX).collect();
        let earlier_key = change.earlier_key().map(|key| key.to_string());
        Self { key: change.key.to_string(), action: change.action.into(), fields, earlier_key }
    }
}

/// Adds an apply to a history, which has the newest first. Repairs have a limit of their own, so they displace no other apply.
pub fn add(history: &mut Vec<PastApply>, mut apply: PastApply) {
    apply.begun.clear();
    apply.undo = apply.undo.take().filter(|_| !apply.is_repair);
    let same = history.iter().take_while(|it| it.is_repair).position(|it| apply.repeats(it));
    if let Some(earlier) = same.map(|at| history.remove(at)) {
        apply.times = Some(earlier.times.unwrap_or(1).saturating_add(1));
    }
    history.insert(0, apply);
    let (mut applies, mut repairs) = (0..APPLIES_MAX, 0..REPAIRS_MAX);
    history.retain(|it| if it.is_repair { repairs.next() } else { applies.next() }.is_some());
    let mut bytes = 0;
    for apply in history {
        bytes += apply.undo.as_ref().map_or(0, String::len);
        apply.undo.take_if(|_| bytes > UNDO_BYTES_MAX);
    }
}

/// The applies after a revision that have changed a declaration, oldest first; `None` unless the history has them all.
pub fn since(history: &[PastApply], revision: Revision) -> Option<Vec<&PastApply>> {
    let later: Vec<&PastApply> = history.iter().rev().filter(|it| it.revision > revision && !it.is_repair).collect();
    let oldest = history.iter().map(|apply| apply.revision.0).min();
    let is_before_oldest = oldest.is_some_and(|oldest| oldest.checked_sub(1) == Some(revision.0));
    let is_known = is_before_oldest || history.iter().any(|apply| apply.revision == revision);
    (is_known && later.len() < APPLIES_MAX).then_some(later)
}

impl PastApply {
    /// An apply that has changed nothing yet.
    pub fn begin(revision: Revision, at: Timestamp, (by, reason): (&str, &str)) -> Self {
        let (by, reason) = (by.to_owned(), reason.to_owned());
        Self { revision, at, by, reason, has_failed: true, is_unfinished: true, is_repair: true, ..Self::default() }
    }

    pub fn add_begun(&mut self, change: &PastChange, is_repair: bool) {
        self.add(change, is_repair);
        self.begun.push(change.key.clone());
    }

    pub fn add(&mut self, change: &PastChange, is_repair: bool) {
        if self.begun.extract_if(.., |key| *key == change.key).count() > 0 {
            return;
        }
        self.is_repair &= is_repair;
        *self.counts.entry(change.action.to_string()).or_default() += 1;
        self.changes.extend((self.changes.len() < CHANGES_MAX).then(|| change.clone()));
    }

    pub fn end(&mut self, ending: ApplyEnding) {
        (self.has_failed, self.is_unfinished) = (ending != ApplyEnding::Complete, ending == ApplyEnding::Unfinished);
    }

    /// `None` if it has none that these keys open.
    pub fn undo_record(&self, keys: &RecordKeys) -> Option<UndoRecord> {
        undo::open(keys, self.revision, self.undo.as_deref()?)
    }

    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// The same user may make each attempt with another process.
    fn repeats(&self, earlier: &Self) -> bool {
        let [user, earlier_user] = [self, earlier].map(|it| it.by.split(", process ").next());
        let (revision, at, by, times) = (earlier.revision, earlier.at, earlier.by.clone(), earlier.times);
        user == earlier_user && *earlier == Self { revision, at, by, times, ..self.clone() }
    }

    /// The apply as commands show it. A rollback is described by its reason.
    pub fn view(&self) -> HistoryEntry {
        let change = |past: &PastChange| {
            let field = |path: &String| {
                let after = past.earlier_key.clone().filter(|_| path == RENAMED_FROM);
                FieldChange {
                    path: FieldPath::parse(path),
                    before: None,
                    secret: after.is_none(),
                    after,
                    computed: false,
                }
            };
            let (action, fields) = (past.action.clone(), past.fields.iter().map(field).collect());
            Some(AppliedChange { key: past.key.parse().ok()?, action, fields, members: Vec::new() })
        };
        let changes: Vec<AppliedChange> = self.changes.iter().filter_map(change).collect();
        let objects: Vec<Key> = changes.iter().take(NAMED_MAX).map(|change| change.key.clone()).collect();
        let summary = ApplyRecord { counts: self.counts.clone(), ..ApplyRecord::default() }.summary();
        let at = jiff::Timestamp::from_millisecond(self.at.0).unwrap_or_default().to_string();
        let why = match (self.is_unfinished, self.has_failed) {
            (true, _) => "unfinished",
            (false, true) => "failed",
            (false, false) => "",
        };
        HistoryEntry {
            revision: self.revision,
            at,
            by: self.by.clone(),
            why: why.to_owned(),
            reason: self.reason.clone(),
            summary,
            counts: self.counts.clone(),
            objects,
            repair: Some(RepairFacts { is_repair: self.is_repair, times: self.times.unwrap_or(1) }),
            changes: Some(changes),
            is_rollback: RollbackCause::read(&self.reason).is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repairs_displace_no_apply_and_equal_ones_share_an_entry() {
        let mut history = Vec::new();
        let mut apply = |revision: u64, name: u64, is_repair: bool| {
            let mut apply = PastApply::begin(Revision(revision), Timestamp::default(), ("ann", ""));
            apply.add(&PastChange { key: format!("instance/c{name}"), ..PastChange::default() }, is_repair);
            add(&mut history, apply);
        };
        (1..=25).for_each(|revision| apply(revision, 0, false));
        (26..=50).for_each(|revision| apply(revision, revision, true));
        (51..=90).for_each(|revision| apply(revision, revision % 2, true));
        let revisions: Vec<u64> = history.iter().map(|it| it.revision.0).collect();
        assert_eq!(revisions, (6..=25).chain(43..=50).chain([89, 90]).rev().collect::<Vec<_>>());
        assert_eq!([history[0].times, history[1].times, history[2].times], [Some(20), Some(20), None]);
    }
}
