//! The steps that a failure holds back. All others go on.

use std::collections::BTreeSet;

use super::steps::{WriteStage, WriteStep};
use crate::mapping::instance::STATE;
use crate::references::needs;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::instance::service::files;
use seedbed_kinds::instance::service::order::unnumbered;
use seedbed_model::{Change, Key, ProjectName, Spec};
use seedbed_plan::{Action, FieldChange};

/// What has failed or was held back so far.
#[derive(Default)]
pub struct FailedChanges {
    keys: BTreeSet<Key>,
    /// The same without their members, under their old names too.
    names: BTreeSet<Key>,
    /// The objects that use one of them.
    users: BTreeSet<Key>,
    /// Whether one of them may be the replacement of an object that is deleted.
    has_write: bool,
    /// The instances that have not come through a restart, a rebuild or a change of their files, each with its declaration if
    /// that is known. Those that share the change might not either.
    turns: Vec<(Key, Option<Spec>)>,
}

/// What a failure holds back besides the users of its object.
#[derive(Default)]
pub struct FailureReach {
    /// Set for an instance in a rollout: its declaration, if the apply has that.
    pub turn: Option<Option<Spec>>,
    /// Whether it is only the health check of an instance that has been healthy before.
    pub spares_deletions: bool,
}

impl FailedChanges {
    pub fn add(&mut self, step: &WriteStep<'_>, reach: FailureReach) {
        let planned = step.planned;
        let is_first = self.keys.insert(planned.key.clone());
        self.names.extend([planned.key.unlocated(), planned.stored_key().unlocated()]);
        self.turns.extend(reach.turn.map(|declared| (planned.key.clone(), declared)));
        if planned.action != Action::Delete {
            self.has_write |= is_first && !reach.spares_deletions;
            self.users.extend(planned.used_by.iter().cloned());
        }
    }

    /// Whether an instance has failed in a rollout, and was not only held back.
    pub fn has_failed(&self, key: &Key) -> bool {
        self.turns.iter().any(|(failed, _)| failed == key)
    }

    pub fn has(&self, key: &Key) -> bool {
        self.keys.contains(key)
    }

    /// `is_repair` is set when the declaration of the step's object stays the same.
    pub fn holds_back(&self, step: &WriteStep<'_>, is_repair: impl FnOnce() -> bool) -> bool {
        let planned = step.planned;
        let shares_failure = |(key, declared): &(Key, Option<Spec>)| {
            declared.as_ref().is_none_or(|declared| {
                unnumbered(key) == unnumbered(&planned.key) || shares_change(step, key, declared)
            })
        };
        if step.takes_turn() && self.turns.iter().any(shares_failure) {
            return true;
        }
        if self.keys.is_empty() || step.calls.is_empty() || self.keys.contains(&planned.key) {
            return self.keys.contains(&planned.key);
        }
        if planned.action == Action::Delete {
            // What has failed may be the replacement of the object, or still use it.
            return self.has_write || planned.used_by.iter().any(|user| self.names.contains(&user.unlocated()));
        }
        // After a new address, the failures could not be recorded.
        if step.stage == WriteStage::Address {
            return true;
        }
        let is_needed = |key: Key| {
            // A project without the feature has the objects of the default project.
            self.names.contains(&key) || self.names.contains(&Key { project: ProjectName::default(), ..key })
        };
        let depends = self.users.contains(&planned.stored_key())
            || matches!(&step.change, Some(Change::Put(put)) if needs(&put.key, &put.spec).into_iter().any(is_needed));
        // An instance that should be running already starts as it is.
        let only_starts = || {
            step.calls.iter().all(|call| ["start", "unfreeze"].contains(&call.verb))
                && planned.fields.iter().all(|field| field.path == STATE)
                && (planned.restarts.is_empty() || planned.action == Action::Retry)
        };
        depends && !(only_starts() && is_repair())
    }
}

/// Whether a step gives its instance what another one has failed with: a file at the same path, the same image or value, or
/// the change of a profile or network that both use.
fn shares_change(step: &WriteStep<'_>, failed: &Key, declared: &Spec) -> bool {
    let files = files::of(declared);
    let config = declared.config();
    let shares_field = |field: &FieldChange| match (field.path.file(), field.path.config_key()) {
        (Some(path), _) => Some(files.contains_key(path)),
        (_, Some(name)) => Some(field.is_masked() || config.value(name) == field.after.as_deref()),
        _ if field.path == IMAGE => Some(field.after.as_deref() == Some(declared.text(IMAGE))),
        _ => None,
    };
    let own: Vec<bool> = step.planned.fields.iter().filter_map(shares_field).collect();
    if own.contains(&true) || step.changes_files() && step.planned.restarts.is_empty() {
        return own.contains(&true);
    }
    // A restart without a key or an image of its own comes from what the instance inherits.
    let inherited = needs(failed, declared);
    match &step.change {
        _ if step.planned.fields.iter().any(|field| field.path.config_key().is_some() || field.path == IMAGE) => false,
        Some(Change::Put(put)) => needs(&put.key, &put.spec).iter().any(|need| inherited.contains(need)),
        Some(_) | None => true,
    }
}
