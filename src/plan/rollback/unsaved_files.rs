//! The files that release 6b3c8e9a has written. Its members did not save what those replaced, so no rollback can restore it.

use std::collections::{BTreeMap, BTreeSet};

use crate::headline::some_of;
use crate::rules::effective::is_instance;
use seedbed_kinds::data::DataId;
use seedbed_kinds::instance::service::files::{self, DeclaredFile};
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_kinds::records::history::PriorObjects;
use seedbed_model::{ClusterState, Key, Object, PriorAction, printable};

type Files = BTreeMap<String, DeclaredFile>;

/// The change of an instance by an apply without the row [`PriorAction::SavesFiles`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct UnsavedChange {
    before: Files,
    /// `None` if no later apply has changed the instance.
    after: Option<Files>,
}

/// Those of each instance, the oldest first.
pub(super) type UnsavedChanges = BTreeMap<DataId, Vec<UnsavedChange>>;

/// The row [`PriorAction::SavesFiles`] for a record with these other rows.
pub(super) fn row(rows: &[(Key, PriorAction)], state: &ClusterState) -> Option<(Key, PriorAction)> {
    let (key, _) = rows.iter().find(|(key, _)| is_instance(key) && state.get(key).is_some())?;
    Some((key.clone(), PriorAction::SavesFiles))
}

/// The unsaved changes of these applies, which are in chronological order.
pub(super) fn changes(applies: &[PriorObjects]) -> UnsavedChanges {
    let mut all = UnsavedChanges::new();
    for apply in applies {
        let is_saved = apply.objects.iter().any(|row| row.action == PriorAction::SavesFiles);
        let instances = apply.objects.iter().flat_map(|row| &row.object).filter(|it| is_instance(&it.key));
        for (id, instance) in instances.filter_map(|it| Some((DataId::of(it)?, it))) {
            if let Some(last) = all.get_mut(&id).and_then(|it| it.last_mut()) {
                last.after.get_or_insert_with(|| files::of(&instance.spec));
            }
            if !is_saved {
                all.entry(id).or_default().push(UnsavedChange { before: files::of(&instance.spec), after: None });
            }
        }
    }
    all
}

/// The paths of the earlier instance that neither a declaration nor a saved file restores.
pub(super) fn remaining(was: &Object, now: Option<&Object>, all: &UnsavedChanges) -> Option<RemainingChange> {
    let changes = all.get(&DataId::of(was)?)?;
    let [target, present] = [was, now.unwrap_or(was)].map(|it| files::of(&it.spec));
    let mut paths = BTreeSet::new();
    for UnsavedChange { before, after } in changes {
        let after = after.as_ref().unwrap_or(&present);
        paths.extend(before.keys().chain(after.keys()).filter(|path| replaces(before.get(*path), after.get(*path))));
    }
    paths.retain(|path| target.get(*path).is_none_or(DeclaredFile::is_written_once));
    let names = some_of(paths.iter().map(|path| printable(path).to_string()));
    let why = format!(
        "the earlier content of {names} may not be restored, because it was replaced by version 0.3.0; \
         check each path, and correct it with `seedbed file push` or `seedbed file delete`"
    );
    (!paths.is_empty()).then(|| RemainingChange { key: was.key.clone(), why })
}

/// Whether a change of the declaration may write or delete a file that belonged to the instance.
fn replaces(old: Option<&DeclaredFile>, new: Option<&DeclaredFile>) -> bool {
    old.is_none_or(|old| old.is_written_once() && new.map_or(old.may_be_deleted(), |new| !new.is_written_once()))
}
