//! Format 0: objects, commands and keys as release bc97785 wrote them.
//!
//! The functions here only rename fields. They depend on no state, so all members read an entry in the same way.

use serde_json::{Value, json};

use super::command::{Change, Command, Expect};
use super::key::Key;
use super::object::Object;
use crate::decode;

/// Reads an object.
pub fn object(mut stored: Value) -> Result<Object, serde_json::Error> {
    rename_policy(&mut stored);
    decode::value(&stored)
}

/// Reads a command. See [`write_parts`] for what it lacks.
pub fn command(mut stored: Value) -> Result<Command, serde_json::Error> {
    if let Some(write) = stored.get_mut("write") {
        rename_write(write);
    }
    decode::value(&stored)
}

/// Reads the preconditions and the changes of a write. A precondition of format 0 names only a generation, so the uid
/// of its version is 0.
pub fn write_parts(mut write: Value) -> Result<(Vec<Expect>, Vec<Change>), serde_json::Error> {
    rename_write(&mut write);
    let mut field = |name: &str| write.get_mut(name).map(Value::take).unwrap_or_default();
    Ok((decode::value(&field("expect"))?, decode::value(&field("changes"))?))
}

/// A key as format 0 wrote it: `KIND/NAME` or `KIND/PROJECT/NAME`.
pub fn key_text(key: &Key) -> String {
    match key.project.is_default() {
        true => format!("{}/{}", key.kind, key.name),
        false => format!("{}/{}/{}", key.kind, key.project, key.name),
    }
}

fn rename_write(write: &mut Value) {
    for expect in items(write, "expect").filter_map(Value::as_object_mut) {
        let generation = expect.remove("generation").filter(|generation| !generation.is_null());
        let version = generation.map(|generation| json!({"uid": 0, "generation": generation}));
        expect.insert("version".to_owned(), version.into());
    }
    items(write, "changes").filter_map(|change| change.get_mut("put")).for_each(rename_policy);
}

fn items<'a>(parent: &'a mut Value, field: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    parent.get_mut(field).and_then(Value::as_array_mut).into_iter().flatten()
}

fn rename_policy(object: &mut Value) {
    let Some(fields) = object.as_object_mut() else { return };
    let policy = match fields.remove("rollout").as_ref().and_then(Value::as_str) {
        Some("RecordOnly") => "Record",
        Some("EveryMember") => "Everywhere",
        // No kind of format 0 had another policy; the reader reports the missing field.
        _ => return,
    };
    fields.insert("placement_policy".to_owned(), policy.into());
}
