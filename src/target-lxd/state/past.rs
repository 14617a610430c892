//! The objects of a server as they were after an earlier apply.

use std::collections::{BTreeMap, BTreeSet};

use crate::records::earlier_files::{self, EarlierFiles, PathUndo};
use crate::records::history;
use crate::records::inventory::Inventory;
use crate::records::undo::{RootUuids, UNDO_BYTES_MAX, UndoRecord};
use seedbed_kinds::data::{self, DataId, KeptRecord, LossCause};
use seedbed_kinds::instance::service::files::{DeclaredFile, disk_of};
use seedbed_kinds::instance::service::{AFTER, FILES, HEALTH};
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_kinds::records::history::PriorObjects;
use seedbed_model::{ClusterState, Code, Finding, Generation, Key, Object, PriorAction, Revision, printable, suggest};
use seedbed_plan::{PriorState, RecordedApply, Undo, UndoTerms};
use seedbed_target::TargetError;

/// What a rollback returns to.
#[derive(Clone)]
pub struct ServerPast {
    pub objects: PriorState,
    /// The paths that did not exist, each with its `on_change`, by the present keys of their instances.
    pub absent: BTreeMap<Key, BTreeMap<String, Vec<String>>>,
    /// What does not return.
    pub left: Vec<RemainingChange>,
    pub roots: RootUuids,
}

/// The records of the applies after a revision.
pub fn since(revision: Revision, inventory: &Inventory, state: &ClusterState) -> Result<Vec<UndoRecord>, TargetError> {
    let unknown = || {
        TargetError::invalid(format!(
            "the history has no revision {revision}: list them with `{}`",
            suggest!("history")
        ))
    };
    let mut applies = Vec::new();
    let (holders, mut without_id) = (data::holders(state), BTreeSet::new());
    for apply in history::since(&inventory.history, revision).ok_or_else(unknown)? {
        let failed = |why: &str| {
            let text = format!("cannot roll back the apply {} ({}): {why}", apply.revision, apply.by);
            TargetError::invalid(format!("{text}; or apply the earlier manifests"))
        };
        let why = match apply.undo {
            Some(_) => "its record has the key in that client's `history.key`: run the command there".to_owned(),
            None => {
                format!("its client had no key, or the newer records fill the {} KiB for them", UNDO_BYTES_MAX >> 10)
            }
        };
        let objects = apply.undo_record(&inventory.keys).ok_or_else(|| failed(&why))?;
        let has_no_id = |it: &&Object| DataId::of(it).is_some_and(|id| !holders.contains_key(&id));
        without_id.extend(
            objects.objects.iter().filter_map(|it| it.object.as_ref()).filter(has_no_id).map(|it| it.key.clone()),
        );
        if let Some((key, heir)) = reused_name(&objects, &without_id, state) {
            let text = format!("cannot roll back the apply {} ({}): it renamed {key}", apply.revision, apply.by);
            return Err(TargetError::invalid(format!(
                "{text}, whose data is now in {heir}, and another object has its name; rename or delete that object first"
            )));
        }
        applies.push(objects);
    }
    Ok(applies)
}

/// The roots before these applies.
pub fn roots(applies: &[UndoRecord]) -> RootUuids {
    // Of two entries for one id, the later one stays.
    applies.iter().rev().flat_map(|apply| apply.roots.clone()).collect()
}

/// The objects before these applies, with their files.
pub fn before(applies: Vec<UndoRecord>, state: &ClusterState) -> ServerPast {
    let roots = roots(&applies);
    let mut applies: Vec<PriorObjects> =
        applies.into_iter().map(|apply| PriorObjects { objects: apply.objects }).collect();
    let holders = data::holders(state);
    let pruned = KeptRecord::all(state).filter(|record| record.kept.cause() == Some(LossCause::Deleted));
    let pruned: Vec<Object> = pruned.flat_map(|record| record.objects(state)).collect();
    let mut left = Vec::new();
    let mut paths = BTreeMap::<Key, EarlierFiles>::new();
    let present_key = |object: &Object| {
        DataId::of(object).and_then(|id| Some(holders.get(&id)?.key.clone())).unwrap_or_else(|| object.key.clone())
    };
    let mut first_devices = BTreeMap::new();
    for (apply, number) in applies.iter_mut().zip(1..) {
        for (action, object) in apply.objects.iter_mut().filter_map(|it| Some((&it.action, it.object.as_mut()?))) {
            // The undo orders the versions of an object, and the generations of a server are hashes.
            object.generation = Generation(number);
            let Some((files, devices)) = earlier_files::take(&mut object.spec) else {
                // A trial deletes nothing before its verdict, and a pruned instance returns with its files.
                let id = DataId::of(object);
                let returning = pruned.iter().find(|pruned| DataId::of(pruned) == id);
                let is_spared = *action == PriorAction::Delete
                    && (returning.is_some() || id.is_some_and(|id| holders.contains_key(&id)));
                let kept = keep_service(object, returning.or(state.get(&object.key)));
                left.extend(kept.filter(|change| !is_spared && !left.contains(change)));
                continue;
            };
            let known = paths.entry(present_key(object)).or_default();
            let returning = first_devices.entry(present_key(object)).or_insert_with(|| devices.clone());
            for (path, mut earlier) in files {
                // What was read from one disk must not replace the file of another one.
                if earlier.0 != PathUndo::Nothing && disk_of(&path, &devices) != disk_of(&path, returning) {
                    earlier = (PathUndo::Impossible, DeclaredFile::default());
                }
                if known.get(&path).is_none_or(|(undo, _)| *undo == PathUndo::Nothing) {
                    known.insert(path, earlier);
                }
            }
            // The inventory has only the digests of a check that the apply has changed.
            let is_known =
                |field: &str| object.applied.as_ref().and_then(|it| it.0.get(field)) == object.spec.0.get(field);
            let unknown: Vec<&str> = [HEALTH, AFTER].into_iter().filter(|field| !is_known(field)).collect();
            object.spec.0.retain(|field, _| !unknown.contains(&field.as_str()));
        }
    }
    let mut absent: BTreeMap<Key, BTreeMap<_, _>> = BTreeMap::new();
    for object in applies.iter_mut().flat_map(|it| &mut it.objects).filter_map(|it| it.object.as_mut()) {
        let (key, mut declared) = (present_key(object), serde_json::Map::new());
        for (path, (undo, file)) in paths.remove(&key).unwrap_or_default() {
            if undo == PathUndo::Impossible {
                left.push(RemainingChange {
                    key: key.clone(),
                    why: format!("{} is not rolled back", printable(&path)),
                });
            }
            if undo == PathUndo::Delete {
                absent.entry(key.clone()).or_default().insert(path, file.on_change);
            } else {
                declared.insert(path, serde_json::json!(file));
            }
        }
        object.spec.0.extend((!declared.is_empty()).then(|| (FILES.to_owned(), declared.into())));
    }
    let applies = applies.into_iter().map(|before| RecordedApply { before, after: Vec::new() }).collect();
    let (objects, unmerged) =
        Undo::of(applies).target(&UndoTerms { recreates_empty: true, ..UndoTerms::default() }, state);
    left.extend(unmerged);
    ServerPast { objects, absent, left, roots }
}

pub fn not_rolled_back(change: &RemainingChange) -> Finding {
    Code::NoRollback.warning(format!("{}: {}", change.key, change.why))
}

/// A key that an apply has renamed and that exists again, with the object that has its data. Only for the records of earlier
/// releases, which have no ids: the planner would take the later object for the earlier one.
fn reused_name<'a>(
    apply: &'a UndoRecord,
    without_id: &BTreeSet<Key>,
    state: &'a ClusterState,
) -> Option<(&'a Key, &'a Key)> {
    let mut reused = apply
        .objects
        .iter()
        .filter(|it| it.action == PriorAction::Rename && without_id.contains(&it.key) && state.get(&it.key).is_some());
    reused.find_map(|prior| {
        let is_heir = |object: &&Object| {
            data::predecessors(object).iter().any(|it| it.key == prior.key) && object.key != prior.key
        };
        Some((&prior.key, &state.objects.values().find(is_heir)?.key))
    })
}

/// The record of a deleted instance, or of an earlier release, has neither the texts of files nor health checks, so those stay as they are declared now.
fn keep_service(prior: &mut Object, now: Option<&Object>) -> Option<RemainingChange> {
    let mut is_service = false;
    for field in [FILES, HEALTH, AFTER] {
        let declared = now.and_then(|it| it.applied.as_ref()?.0.get(field));
        prior.spec.0.remove(field);
        if let Some(applied) = &mut prior.applied {
            is_service |= applied.0.remove(field).is_some() || declared.is_some();
            applied.0.extend(declared.map(|value| (field.to_owned(), value.clone())));
        }
    }
    let why = "its `files`, `health` and `after` are not rolled back; apply its earlier manifest".to_owned();
    is_service.then(|| RemainingChange { key: prior.key.clone(), why })
}
