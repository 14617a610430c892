//! What the paths of an instance held before an apply, as declarations. The encrypted record of the apply has them.

use std::collections::BTreeMap;

use seedbed_kinds::instance::service::FILES;
use seedbed_model::{Change, Key, Object, Policy, Secret, Spec};
use seedbed_plan::{Plan, effective};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::inventory::Inventory;
use crate::snapshot::guest_files::{GuestFile, GuestFiles};
use crate::state::service::{known_text, written};
use seedbed_client::Client;
use seedbed_kinds::instance::service::files::{self, DeclaredFile, FILE_BYTES_MAX};
use seedbed_kinds::records::history::PriorObjects;

/// Their name under `files` of a recorded spec.
const FIELD: &str = "earlier_files";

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

/// Takes them out of a recorded spec; `None` in the record of an earlier release.
pub fn take(spec: &mut Spec) -> Option<EarlierFiles> {
    EarlierFiles::deserialize(spec.0.remove(FILES)?.get(FIELD)?).ok()
}

/// Adds them to the instances that a plan changes.
pub async fn add(
    prior: &mut PriorObjects,
    plan: &Plan,
    (client, read): (&Client, &GuestFiles),
    inventory: &Inventory,
    writes: &BTreeMap<Key, Change>,
) {
    for Object { key, spec, .. } in
        prior.objects.iter_mut().filter_map(|it| it.object.as_mut()).filter(|it| effective::is_instance(&it.key))
    {
        let Some(planned) = plan.changes.iter().find(|it| it.stored_key() == *key) else { continue };
        let Some(Change::Put(put)) = writes.get(&planned.key) else { continue };
        let (next, deletable, mut all) =
            (files::of(&put.spec), inventory.service(key).files.deletable, EarlierFiles::new());
        for path in next.keys().chain(deletable.keys()) {
            let (declared, digests) =
                (next.get(path), written(inventory.get(key).and_then(|it| it.digests.as_ref()), path));
            let found = match read.get(key, path) {
                Some(found) => found.clone(),
                None if declared.is_none() => GuestFile::read(client, key, path).await,
                None => GuestFile::Unreadable,
            };
            let on_change = deletable.get(path).or(declared.map(|it| &it.on_change)).cloned().unwrap_or_default();
            let delete =
                if deletable.contains_key(path) { Policy::delete_word(true).to_owned() } else { String::new() };
            let mut file = DeclaredFile { on_change, delete, ..DeclaredFile::default() };
            let undo = match &found {
                _ if declared.is_some_and(|it| found.satisfies(it)) && !planned.is_rebuild() => PathUndo::Nothing,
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
        spec.0.insert(FILES.to_owned(), json!({ FIELD: all }));
    }
}
