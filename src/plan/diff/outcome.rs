//! The result of comparing one declared object, and the results that need no comparison of its content.

use super::applied::with_prune;
use super::fields;
use super::subject::ObjectFinding;
use crate::change::{Action, PlannedChange};
use crate::context::PlanInput;
use crate::rules::ownership;
use seedbed_model::{
    Change, Code, Declared, Finding, Key, Management, MemberName, Object, Phase, Put, Severity, suggest,
};

/// The result of comparing one declared object.
pub enum DiffOutcome {
    /// The object is as declared.
    Unchanged,
    /// The object changes.
    Changed(Box<PlannedChange>, Box<Change>),
    /// The object cannot become as declared: the change that would be needed, and every error that prevents it.
    Refused(Box<PlannedChange>, Vec<ObjectFinding>),
    /// No action is possible, but the user is informed.
    Noted(Finding),
}

/// Reports an object that has left the cluster with its members. Creating it again elsewhere would hide the loss.
pub fn lost_note(object: &Object, declared: &Declared, how: &str) -> DiffOutcome {
    let members: Vec<&str> = object.placements.keys().map(MemberName::as_str).collect();
    let text = format!("{} is lost: {} has left the cluster with it", object.key, members.join(", "));
    let mut note = Code::Lost.warning(text).at(declared.at.clone());
    note.severity = Severity::Note;
    DiffOutcome::Noted(note.helping(format!("to create it again without its data, {how}")))
}

/// The content of the object stays; only its management may change.
pub fn management_change(
    stored: &Object,
    management: Management,
    declared: &Declared,
    input: &PlanInput<'_>,
) -> DiffOutcome {
    let is_owner = input.context.source().is_some_and(|source| management.source.as_deref() == Some(source));
    let applied = with_prune(stored, &declared.spec).filter(|_| is_owner && !input.held.contains_key(&stored.key));
    // A rollback compares the earlier management afterwards.
    let is_same = stored.management == management && applied.is_none() && input.undone.is_none();
    if is_same || stored.phase == Phase::Deleting {
        return DiffOutcome::Unchanged;
    }
    let mut planned = PlannedChange {
        fields: fields::of_management(Some(&stored.management), &management),
        at: Some(declared.at.clone()),
        ..PlannedChange::of(stored, Action::Adopt)
    };
    planned.fields.extend(fields::of_directives(stored.applied.as_ref(), applied.as_ref()));
    let put = ownership::with_management(stored, management);
    DiffOutcome::Changed(Box::new(planned), Box::new(Change::Put(Put { applied: applied.or(put.applied), ..put })))
}

// Members are created and removed only by joining and leaving, and an object that is being removed cannot change.
pub fn excluded(
    key: &Key,
    declared: &Declared,
    stored: Option<&Object>,
) -> Result<Option<DiffOutcome>, Vec<ObjectFinding>> {
    let phase = stored.map(|object| object.phase);
    if phase == Some(Phase::Deleting) {
        let finding = Code::BeingRemoved.error("is being removed: apply again after that").at(declared.at.clone());
        return Err(vec![ObjectFinding::predicate(
            key,
            finding.helping(format!("to keep it: {}", suggest!("undelete {}", key))),
        )]);
    }
    // Its key names its member, so naming that is no request to create it again.
    if let Some(lost) = stored.filter(|stored| key.location.is_some() && stored.is_lost()) {
        return Ok(Some(lost_note(lost, declared, "delete it, and apply again")));
    }
    if key.kind.as_str() != Key::MEMBER || phase == Some(Phase::Created) {
        return Ok(None);
    }
    let mut note = Code::MemberNotJoined.warning(format!("the member {} has not joined yet", key.name));
    note.severity = Severity::Note;
    let note = note.at(declared.at.clone()).helping(format!("run on {}: seedbed init --preseed FILE", key.name));
    Ok(Some(DiffOutcome::Noted(note)))
}
