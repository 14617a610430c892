//! Compares two versions of an object path by path, for display. Secrets are left out.

use std::collections::BTreeMap;

use seedbed_kinds::instance::LeaseDigests;
use seedbed_kinds::instance::service::{file_history, files};
use serde_json::{Map, Value};

use crate::change::FieldChange;
use crate::{masked_text, secrets};
use seedbed_kinds::follow_up::FOLLOW_UP;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::server::MASK_ENVIRONMENT;
use seedbed_kinds::tables::value::read_bool;
use seedbed_kinds::{self as kinds, Resource as _, directives};
use seedbed_model::{
    ApplyMode, ClusterState, CollectMap as _, Config, FieldPath, Key, Management, Object, Policy, Spec,
};

/// The path of a change of the owner.
pub const OWNER: &str = "source";

/// Stored fields that are never compared. A snapshot has a copy of the configuration, with its secrets.
const UNDECLARABLE: [&str; 4] = [file_history::UNDONE_FILES, FOLLOW_UP, "snapshots", LeaseDigests::FIELD];

/// The differences between two specs. `computed` lists the paths whose values the system has chosen.
pub fn between(key: &Key, before: Option<&Spec>, after: &Spec, computed: &[FieldPath]) -> Vec<FieldChange> {
    let before = before.map(flat).unwrap_or_default();
    changes(key, &before, &flat(after), computed)
}

/// The differences from a stored object to another spec of it.
pub fn of_object(object: &Object, after: &Spec) -> Vec<FieldChange> {
    let mut fields = between(&object.key, Some(&object.spec), after, &[]);
    secrets::mask(&mut fields, &object.applied);
    fields
}

/// Puts the values back into the fields that have them masked.
pub fn reveal(key: &Key, fields: &mut [FieldChange], before: Option<&Spec>, after: &Spec) {
    // The secrets of other kinds are not the user's own values: hashes of passwords, for example.
    if !directives::has(key, directives::SECRETS) {
        return;
    }
    let (before, after) = (before.map(flat).unwrap_or_default(), flat(after));
    for field in fields.iter_mut().filter(|field| ["config", "devices", "files"].contains(&field.path.field())) {
        let values = (before.get(&field.path).cloned(), after.get(&field.path).cloned());
        field.secret |= (&values.0, &values.1) != (&field.before, &field.after);
        (field.before, field.after) = values;
    }
}

/// Unmasks the environment variables that manifests have in plain text, and that do not look like secrets, unless the cluster has
/// `core.mask_environment`. The caller masks those that are listed under `secrets` afterwards.
pub fn show_environment(fields: &mut [FieldChange], before: Option<&Object>, after: &Spec, state: &ClusterState) {
    let value =
        |spec: &Spec, key: &str| Some(spec.0.get("config")?.get(key)?.as_str().filter(|it| !it.is_empty())?.to_owned());
    if state.get(&Key::server()).and_then(|it| read_bool(&value(&it.spec, MASK_ENVIRONMENT)?)) == Some(true) {
        return;
    }
    for field in fields.iter_mut().filter(|field| is_variable(&field.path)) {
        let key = field.path.short();
        let (old, new) = (before.and_then(|before| value(&before.spec, key)), value(after, key));
        let was_declared = old.is_none() || old == before.and_then(|before| value(before.applied.as_ref()?, key));
        let may_be_secret = |text: &String| masked_text::may_be_secret(Instance::KIND, field.path.as_str(), text);
        if was_declared && !old.iter().chain(&new).any(may_be_secret) {
            (field.before, field.after, field.secret) = (old, new, false);
        }
    }
}

/// The differences between two member-specific configurations.
pub fn between_configs(key: &Key, before: Option<&Config>, after: &Config) -> Vec<FieldChange> {
    let flat =
        |config: &Config| config.iter().map(|(key, value)| (FieldPath::new(&[key]), value.clone())).collect_map();
    changes(key, &before.map(flat).unwrap_or_default(), &flat(after), &[])
}

/// The differences in the management of an object. The owner of a new object is not listed.
pub fn of_management(before: Option<&Management>, after: &Management) -> Vec<FieldChange> {
    let word = |is: bool| is.then(|| "true".to_owned());
    let mode = |of: &Management| (of.apply != ApplyMode::default()).then(|| of.apply.to_string());
    let allowed = |of: &Management| of.may_delete.then(|| Policy::delete_word(true).to_owned());
    let usual = Management { source: after.source.clone(), ..Management::default() };
    let before = before.unwrap_or(&usual);
    let pairs = [
        ("apply", mode(before), mode(after)),
        ("delete", allowed(before), allowed(after)),
        ("protect", word(before.protect), word(after.protect)),
        (OWNER, before.source.clone(), after.source.clone()),
    ];
    let differing = pairs.into_iter().filter(|(_, before, after)| before != after);
    differing.map(|(path, before, after)| FieldChange::new(path, before, after)).collect()
}

/// The differences in `prune` and `ownership`, if an object gets the declaration `after`.
pub fn of_directives(before: Option<&Spec>, after: Option<&Spec>) -> Vec<FieldChange> {
    let mut fields = Vec::new();
    for (directive, unusual) in [(directives::PRUNE, "strict"), (directives::OWNERSHIP, directives::EXCLUSIVE)] {
        let value = |declared: Option<&Spec>| (declared?.text(directive) == unusual).then(|| unusual.to_owned());
        let old = value(before);
        let new = value(after.or(before));
        if old != new {
            fields.push(FieldChange::new(directive, old, new));
        }
    }
    fields
}

fn changes(
    key: &Key,
    before: &BTreeMap<FieldPath, String>,
    after: &BTreeMap<FieldPath, String>,
    computed: &[FieldPath],
) -> Vec<FieldChange> {
    let mut paths: Vec<&FieldPath> = before.keys().chain(after.keys()).collect();
    paths.sort_unstable();
    paths.dedup();
    let differing = paths.into_iter().filter(|path| before.get(*path) != after.get(*path));
    let change = |path: &FieldPath| {
        let is_own = directives::has(key, directives::SECRETS);
        let (before, after) = match (before.get(path), after.get(path)) {
            (before, after) if is_own => masked_text::pair(path.as_str(), before, after),
            (before, after) => (before.cloned(), after.cloned()),
        };
        let mut field =
            FieldChange { computed: computed.contains(path), ..FieldChange::at(path.clone(), before, after) };
        let may_be_secret = |value: &String| masked_text::may_be_secret(key.kind.as_str(), path.as_str(), value);
        if field.before.iter().chain(&field.after).any(may_be_secret) || is_own && is_variable(path) {
            field.mask();
        }
        field
    };
    differing.map(change).collect()
}

/// Whether a path is that of an environment variable.
pub fn is_variable(path: &FieldPath) -> bool {
    path.config_key().is_some_and(|key| key.starts_with("environment."))
}

fn flat(spec: &Spec) -> BTreeMap<FieldPath, String> {
    let mut paths = BTreeMap::new();
    flatten(&FieldPath::default(), &spec.0, &mut paths);
    let is_undeclarable = |field: &str| UNDECLARABLE.contains(&field) || kinds::data::is_hidden_field(field);
    paths.retain(|path, _| !is_undeclarable(path.field()));
    paths
}

fn flatten(parent: &FieldPath, map: &Map<String, Value>, into: &mut BTreeMap<FieldPath, String>) {
    for (key, value) in map {
        let path = parent.child(key);
        match value {
            Value::Object(inner) => flatten(&path, inner, into),
            Value::String(text) if text.is_empty() && files::path_of_text(&path).is_none() => {}
            Value::String(text) => {
                into.insert(path, text.clone());
            }
            Value::Null => {}
            Value::Array(items) if is_list_of_entries(&path) => {
                into.insert(path, items.iter().map(entry_line).collect());
            }
            Value::Array(items) => {
                let words: Vec<String> = items.iter().map(word).collect();
                into.insert(path, words.join(", "));
            }
            Value::Bool(_) | Value::Number(_) => {
                into.insert(path, word(value));
            }
        }
    }
}

fn word(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Whether a field lists rules, ports or the like. Its value has a line for each.
pub fn is_list_of_entries(path: &FieldPath) -> bool {
    ["ingress", "egress", "entries", "ports", "backends"].contains(&path.as_str())
}

/// `action=allow protocol=tcp`, with a line end. A value with blanks is quoted.
fn entry_line(entry: &Value) -> String {
    let field = |(name, value): (&String, &Value)| match value.as_str() {
        Some(text) if !text.contains(char::is_whitespace) => format!("{name}={text}"),
        _ => format!("{name}={value}"),
    };
    entry.as_object().into_iter().flatten().map(field).collect::<Vec<_>>().join(" ") + "\n"
}
