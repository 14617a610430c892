//! Lockout: changes that may cut members off from the cluster. Each kind decides which of its changes do.

use crate::change::{Action, FieldChange, PlannedChange};
use crate::report::Plan;
use seedbed_kinds::{self as kinds, MemberAddress, ObjectChange, ValueChange};
use seedbed_model::{ClusterState, Code, Finding, Key, Object, Severity, split_address};

/// How to make such a change safely.
pub const SAFE_APPLY_HINT: &str = "apply --confirm 60s rolls it back automatically";

impl Plan {
    /// Marks the changes that may cut members off. `state` contains the members and the objects that the plan deletes.
    #[must_use]
    pub fn with_cut_offs(mut self, state: &ClusterState) -> Self {
        let members: Vec<MemberAddress<'_>> = state.of_kind(Key::MEMBER).filter_map(member_address).collect();
        for change in &mut self.changes {
            change.cuts_off = cuts_off(change, &members, state);
            let key = &change.key;
            let note = |text: &String| Code::Lockout.warning(format!("{key}: {text}; {SAFE_APPLY_HINT}"));
            let notes = change.cuts_off.iter().map(note);
            self.notes.extend(notes.map(|note| Finding { severity: Severity::Note, ..note }));
        }
        self
    }
}

/// The address of a member, if its record has one.
fn member_address(member: &Object) -> Option<MemberAddress<'_>> {
    let (host, _) = split_address(member.spec.text("address"))?;
    let at = host.parse().ok()?;
    Some(MemberAddress { member: &member.key.name, at })
}

fn cuts_off(change: &PlannedChange, members: &[MemberAddress<'_>], state: &ClusterState) -> Vec<String> {
    let Some(kind) = kinds::of(&change.key) else { return Vec::new() };
    let deleted = state.get(&change.key).filter(|_| change.action == Action::Delete);
    let own = change.members.iter().map(|row| (&row.member, value_changes(&row.fields)));
    let object_change =
        ObjectChange { key: &change.key, deleted, shared: value_changes(&change.fields), own: own.collect() };
    kind.cuts_off(&object_change, members)
}

fn value_changes(fields: &[FieldChange]) -> Vec<ValueChange<'_>> {
    let mut value_changes = Vec::with_capacity(fields.len());
    for FieldChange { path, before, after, .. } in fields {
        let name = path.short();
        value_changes.push(ValueChange { name, before: before.as_deref(), after: after.as_deref() });
    }
    value_changes
}
