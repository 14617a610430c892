//! The plan as a value: for users, for programs, and with the write that applies it.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::change::{Action, PlannedChange};
use super::impact::consequence::Consequence;
use super::open_apply::planned_waves::PlannedWaves;
use seedbed_model::{Change, Command, Expect, Finding, Key, MemberName, Revision, Timestamp, Write};

/// The version of the plan's JSON format. The major number grows with incompatible changes.
pub const FORMAT_VERSION: &str = "1.2";

/// A plan: the changes in the order in which they are made.
///
/// The JSON form contains no secrets, only the fact that one changes. A plan that was read from JSON can therefore be
/// shown and compared, but not applied. To apply it, the same input is planned again and must give the same
/// [`digest`](Plan::digest).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Plan {
    /// The version of the JSON format.
    pub format_version: String,
    /// The digest of the changes, see [`Plan::digest`].
    pub digest: String,
    /// The revision of the state that the plan was computed from.
    pub base: Revision,
    /// The changes, in the order in which they are made.
    pub changes: Vec<PlannedChange>,
    /// The number of declared objects that are as declared.
    pub unchanged: usize,
    /// The offline members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub offline: Vec<OfflineMember>,
    /// Warnings and notes that do not prevent the apply, such as a declared member that has not joined yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Finding>,
    /// Errors. A plan with errors cannot be applied; it only shows the other changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub barred: Vec<Finding>,
    /// Declared objects that were not selected. They are neither changed nor unset.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<Key>,
    /// The waves in which members take up the changes; `null` for all members at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waves: Option<PlannedWaves>,
    /// What the changes do beyond their fields, such as deleting data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub consequences: Vec<Consequence>,
    /// The number of changes by action.
    pub summary: Summary,
    /// The write that applies the plan. It contains values, secrets included, and therefore never leaves the process.
    #[serde(skip)]
    pub(super) planned_write: PlannedWrite,
}

/// The write that applies a plan.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct PlannedWrite {
    pub expect: Vec<Expect>,
    pub changes: Vec<Change>,
    /// The seed that reproduces the chosen values.
    pub seed: Option<u64>,
}

// Values may be secrets.
impl fmt::Debug for PlannedWrite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PlannedWrite({} changes)", self.changes.len())
    }
}

/// An offline member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OfflineMember {
    /// The member.
    pub member: MemberName,
    /// How long it has been silent, in milliseconds; `null` when it was never heard from.
    pub silent_ms: Option<u64>,
}

/// The number of changes by action.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Summary {
    /// Objects that are created.
    pub create: usize,
    /// Objects that were defined or have failed, and whose creation continues.
    pub resume: usize,
    /// Objects that change.
    pub update: usize,
    /// Objects that the manifest takes over unchanged.
    pub adopt: usize,
    /// Objects that are deleted.
    #[serde(default)]
    pub delete: usize,
    /// Objects that cannot become as declared.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub barred: usize,
    /// The changes that wait for an offline member.
    pub waiting: usize,
    /// The members that the changes affect.
    pub members: usize,
}

impl Summary {
    /// The summary of some changes.
    pub fn of_changes(changes: &[PlannedChange]) -> Self {
        Self::of(changes.iter())
    }

    /// Counts the changes of a plan.
    pub(super) fn of<'a>(changes: impl Iterator<Item = &'a PlannedChange> + Clone) -> Self {
        let count = |actions: &[Action]| changes.clone().filter(|change| actions.contains(&change.action)).count();
        let mut members: Vec<&MemberName> =
            changes.clone().flat_map(|change| change.members.iter().map(|row| &row.member)).collect();
        members.sort_unstable();
        members.dedup();
        Self {
            create: count(&[Action::Create]),
            resume: count(&[Action::Resume, Action::Retry]),
            update: count(&[Action::Update]),
            adopt: count(&[Action::Adopt]),
            delete: count(&[Action::Delete]),
            barred: 0,
            waiting: changes.clone().filter(|change| !change.waits_for.is_empty()).count(),
            members: members.len(),
        }
    }
}

impl Plan {
    /// Whether there is nothing to do.
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// Whether the plan only retries failed placements.
    pub fn only_retries(&self) -> bool {
        !self.is_empty() && self.changes.iter().all(|change| change.action == Action::Retry)
    }

    /// The changes that wait for an offline member.
    pub fn blocked(&self) -> impl Iterator<Item = &PlannedChange> {
        self.changes.iter().filter(|change| change.is_blocked())
    }

    /// The log entry that applies the whole plan.
    ///
    /// For a plan that was read from JSON it has no changes: see [`Plan`].
    pub fn write(&self, request: String, at: Timestamp, by: String) -> Command {
        let PlannedWrite { expect, changes, seed: _ } = self.planned_write.clone();
        Command::Write(Write { request, at, by, origin: None, expect, changes })
    }
}

// serde passes references.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
fn is_zero(count: &usize) -> bool {
    *count == 0
}
