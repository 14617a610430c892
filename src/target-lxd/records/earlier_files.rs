//! What the paths of an instance held before an apply, as declarations. The encrypted record of the apply has them.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::instance::service::file_sync::may_be_mounted;
use seedbed_model::{Change, Config, Desired, Key, Object, Policy, Secret, Spec, decode};
use seedbed_plan::kept::MovedPath;
use seedbed_plan::{Plan, effective};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::digests::{digest, whole_digest};
use super::inventory::Inventory;
use super::undo::FileCommands;
use crate::snapshot::ServerSnapshot;
use crate::snapshot::guest_files::{GuestFile, GuestFiles};
use crate::state::service::{known_text, written};
use seedbed_client::Client;
use seedbed_kinds::instance::service::files::{self, DeclaredFile, FILE_BYTES_MAX};
use seedbed_kinds::records::history::PriorObjects;

/// Their name under `files` of a recorded spec.
const FIELD: &str = "earlier_files";
const DEVICES: &str = "devices";
const ON_CHANGE: &str = "on_change";

/// What a rollback does with a path.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PathUndo {
    /// Nothing, because the apply has not written it.
    Nothing,
    /// It writes the text.
    Write,
    /// It deletes the file.
    Delete,
    /// It warns: no declaration can describe what was there.
    Impossible,
}

/// The paths of one instance.
pub type EarlierFiles = BTreeMap<String, (PathUndo, DeclaredFile)>;

/// Takes them out of a recorded spec, with the devices through which they were read; `None` in the record of an earlier release.
pub fn take(spec: &mut Spec) -> Option<(EarlierFiles, BTreeMap<String, Config>)> {
    let recorded = spec.0.remove(FILES)?;
    Some((EarlierFiles::deserialize(recorded.get(FIELD)?).ok()?, decode::value(&recorded[DEVICES]).unwrap_or_default()))
}

/// Adds them to the instances that a plan changes.
pub async fn add(
    prior: &mut PriorObjects,
    (plan, moved): (&Plan, &[MovedPath]),
    (client, snapshot, read): (&Client, &ServerSnapshot, &GuestFiles),
    inventory: &Inventory,
    writes: &BTreeMap<Key, Change>,
) {
    let (commands, mut seen) = (recorded_commands(inventory), BTreeSet::new());
    for Object { key, spec, .. } in
        prior.objects.iter_mut().filter_map(|it| it.object.as_mut()).filter(|it| effective::is_instance(&it.key))
    {
        let Some(planned) = plan.changes.iter().find(|it| it.stored_key() == *key) else { continue };
        let Some(Change::Put(put)) = writes.get(&planned.key) else { continue };
        let (next, deletable, mut all) =
            (files::of(&put.spec), inventory.service(key).files.deletable, EarlierFiles::new());
        let answer = snapshot.objects.get(key).map_or(&Value::Null, |it| &it.shared);
        let devices = decode::value(&answer["expanded_devices"]).unwrap_or_default();
        // A further row of the same instance would only fill the record.
        let is_first = seen.insert(key.clone());
        for path in next.keys().chain(deletable.keys()).filter(|_| is_first) {
            // It was read from another disk than the one that gets the file.
            if moved.iter().any(|it| it.instance == planned.key && it.path == *path) {
                all.insert(path.clone(), (PathUndo::Impossible, DeclaredFile::default()));
                continue;
            }
            let is_mounted = may_be_mounted(path, &devices);
            let (declared, digests) =
                (next.get(path), written(inventory.get(key).and_then(|it| it.digests.as_ref()), path));
            let found = match read.get(key, path) {
                Some(found) => found.clone(),
                None if declared.is_none() && !(is_mounted && answer["status"] == "Stopped") => {
                    GuestFile::read(client, key, path).await
                }
                None => GuestFile::Unreadable,
            };
            let earlier = digests.and_then(|it| it[ON_CHANGE].as_str()).and_then(|it| commands.get(it));
            let on_change =
                earlier.or(deletable.get(path)).or(declared.map(|it| &it.on_change)).cloned().unwrap_or_default();
            // `deletable` also has the paths that a rollback deletes.
            let allow = Policy::delete_word(true);
            let delete = digests
                .filter(|it| it["delete"] == digest("delete", &json!(allow)))
                .map(|_| allow.to_owned())
                .unwrap_or_default();
            let mut file = DeclaredFile { on_change, delete, ..DeclaredFile::default() };
            let undo = match &found {
                _ if declared.is_some_and(|it| found.satisfies(it)) && (is_mounted || !planned.is_rebuild()) => {
                    PathUndo::Nothing
                }
                // The programs of the instance may have filled it since.
                GuestFile::Missing if declared.is_some_and(DeclaredFile::is_written_once) => PathUndo::Impossible,
                GuestFile::Missing => PathUndo::Delete,
                GuestFile::Regular { text, attributes: (uid, gid, mode) }
                    if text.len() <= FILE_BYTES_MAX && str::from_utf8(text).is_ok() =>
                {
                    // Only a text that a manifest has declared as `content` is known to have no secret.
                    file.content = digests.and_then(|it| known_text(text, it)).map(str::to_owned);
                    file.secret = file.content.is_none().then(|| Secret::new(String::from_utf8_lossy(text)));
                    (file.uid, file.gid, file.mode) = (Some((*uid).into()), Some((*gid).into()), format!("{mode:04o}"));
                    PathUndo::Write
                }
                _ => PathUndo::Impossible,
            };
            all.insert(path.clone(), (undo, file));
        }
        // An earlier release removes this field before it plans.
        spec.0.insert(FILES.to_owned(), json!({ FIELD: all, DEVICES: answer["expanded_devices"] }));
    }
}

/// The commands of the earlier applies, by their digests.
fn recorded_commands(inventory: &Inventory) -> BTreeMap<String, Vec<String>> {
    let records = inventory.history.iter().filter_map(|apply| apply.undo_record(&inventory.keys));
    let mut commands = BTreeMap::new();
    // Commands that differ only in a secret have one digest, and the newest record comes first.
    for command in records.flat_map(|record| record.commands) {
        let value = json!(command);
        commands.entry(whole_digest(ON_CHANGE, &value)).or_insert_with(|| command.clone());
        commands.entry(digest(ON_CHANGE, &value)).or_insert(command);
    }
    commands
}

/// The commands that these declarations have.
pub fn commands(desired: &Desired) -> FileCommands {
    desired.objects.values().flat_map(|it| files::of(&it.spec).into_values()).map(|it| it.on_change).collect()
}
