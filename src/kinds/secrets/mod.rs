//! The values of instances and profiles that a declaration marks as secret, in its directive `secrets`.

mod marked_values;
pub mod placeholder;
mod secret_values;

use std::collections::BTreeSet;

use seedbed_model::{Code, Finding, Object, SecretReference, Severity, Spec};
use serde_json::{Map, Value};

use super::declared_object::DeclaredObject;
use super::directives::SECRETS;
use super::registry::Spot;
use super::tables::key_table::is_secret_key;

pub use marked_values::MarkedValues;
pub use secret_values::SecretValues;

const CONFIG: &str = "config";
const DEVICES: &str = "devices";

/// The field of an instance with its files.
pub const FILES: &str = "files";
/// The field of a file whose text is secret, whether a declaration marks it or not.
pub const SECRET: &str = "secret";

/// The start of a value that a manifest has written as `{sops: FILE, key: KEY}`, until it is decrypted. No stored value has it.
pub const ENCRYPTED: &str = "\0sops:";

/// What a certificate of the type `plan` sees, and sends, in place of a secret.
pub const WITHHELD: &str = "secret-not-compared";

/// Before a value that would be read as a reference, this says that it is none.
const TEXT: &str = "text:";

/// Whether a value of an instance or a profile has the form of a reference. A URL with `file://` is none.
pub fn is_reference(value: &str) -> bool {
    SecretReference::parse(value).is_some() && !value.starts_with("file://") || is_encrypted(value)
}

/// Whether a value is still to be decrypted.
pub fn is_encrypted(value: &str) -> bool {
    value.starts_with(ENCRYPTED)
}

/// The name under which the secret text of a file is marked: `files./etc/key.secret`.
pub fn of_file(path: &str) -> String {
    format!("{FILES}.{path}.{SECRET}")
}

/// Whether the name of a secret is that of a field of a file.
pub fn is_of_file(name: &str) -> bool {
    name.strip_prefix(FILES).is_some_and(|rest| rest.starts_with("./"))
}

/// A value as a manifest has to write it.
pub fn escaped(value: &str) -> String {
    if is_reference(value.trim_start_matches(TEXT)) { format!("{TEXT}{value}") } else { value.to_owned() }
}

/// The value that a text of a manifest stands for, when that is no reference.
pub fn unescaped(text: &str) -> &str {
    text.strip_prefix(TEXT).filter(|_| is_reference(text.trim_start_matches(TEXT))).unwrap_or(text)
}

/// The marked keys of a declaration, as it writes them: `environment.TOKEN`, `devices.web.connect`.
pub fn marked(declared: &Spec) -> impl Iterator<Item = &str> {
    declared.0.get(SECRETS).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

/// The keys that any of these declarations marks, as paths of a plan.
pub fn paths<'a>(declarations: impl IntoIterator<Item = &'a Spec>) -> BTreeSet<String> {
    let path =
        |name: &str| if is_of_device(name) || is_of_file(name) { name.to_owned() } else { format!("{CONFIG}.{name}") };
    declarations.into_iter().flat_map(marked).map(path).collect()
}

/// A warning for each reference that release a5b9871b stored as text. It refused those in keys with the name of a secret.
pub(crate) fn unlisted_references(object: &dyn DeclaredObject) -> Vec<Finding> {
    let spec = object.spec();
    let devices = spec.0.get(DEVICES).and_then(Value::as_object).into_iter().flatten();
    let maps =
        spec.0.get(CONFIG).map(|map| (None, map)).into_iter().chain(devices.map(|(name, map)| (Some(name), map)));
    let mut findings = Vec::new();
    for (device, map) in maps {
        for (key, value) in map.as_object().into_iter().flatten() {
            let Some(text) =
                value.as_str().filter(|text| is_reference(text.trim_start_matches(TEXT)) && !is_encrypted(text))
            else {
                continue;
            };
            let path = device.map_or_else(|| vec![CONFIG, key], |device| vec![DEVICES, device, key]);
            let name = if device.is_some() { path.join(".") } else { key.clone() };
            if !is_secret_key(key) && marked(spec).all(|it| it != name) {
                findings.push(both_readings(&name, text).at(object.place(&path, Spot::Value)));
            }
        }
    }
    findings
}

fn both_readings(name: &str, text: &str) -> Finding {
    let as_text = format!("for the text `{text}`, write: {TEXT}{text}");
    let Some(reference) = SecretReference::parse(text) else {
        // This is the spelling that the warning asks for.
        let message = format!("`{name}` is the text `{}`, without its prefix", unescaped(text));
        return Finding { severity: Severity::Note, ..Code::AmbiguousInput.warning(message).helping(as_text) };
    };
    Code::AmbiguousInput
        .warning(format!("`{name}` gets its value from {}, but is not listed under `secrets`", reference.origin()))
        .helping(format!("for the reference, add: secrets: [{name}]"))
        .helping(as_text)
}

/// Marks further keys.
pub fn mark(declared: &mut Spec, names: impl IntoIterator<Item = String>) {
    let all: BTreeSet<String> = marked(declared).map(str::to_owned).chain(names).collect();
    if !all.is_empty() {
        declared.0.insert(SECRETS.to_owned(), all.into_iter().collect());
    }
}

/// Every value of a configuration or of a device, and every secret text of a file, with the name under which it would be marked.
pub fn values(spec: &mut Spec) -> Vec<(String, &mut String)> {
    let mut found = Vec::new();
    for (field, value) in &mut spec.0 {
        match (field.as_str(), value) {
            (CONFIG, config) => found.extend(texts(String::new(), config)),
            (DEVICES, Value::Object(devices)) => {
                found.extend(devices.iter_mut().flat_map(|(name, device)| texts(format!("{DEVICES}.{name}."), device)));
            }
            (FILES, Value::Object(files)) => {
                let all = files.iter_mut().flat_map(|(path, file)| texts(format!("{FILES}.{path}."), file));
                found.extend(all.filter(|(name, _)| name.rsplit('.').next() == Some(SECRET)));
            }
            _ => {}
        }
    }
    found
}

fn texts(prefix: String, map: &mut Value) -> impl Iterator<Item = (String, &mut String)> {
    map.as_object_mut().into_iter().flatten().filter_map(move |(key, value)| match value {
        Value::String(text) => Some((format!("{prefix}{key}"), text)),
        _ => None,
    })
}

/// Takes the value of a key out of a spec.
pub fn take(spec: &mut Spec, name: &str) -> Option<Value> {
    let (map, key) = holder(spec, name)?;
    map.remove(key)
}

/// Gives the marked keys that a declaration has no value for their stored values.
pub fn keep_stored(declared: &mut Spec, stored: &Spec) {
    let mut stored = stored.clone();
    for name in marked(declared).map(str::to_owned).collect::<Vec<_>>() {
        let Some(value) = take(&mut stored, &name) else { continue };
        if !is_of_device(&name) && !is_of_file(&name) {
            declared.0.entry(CONFIG).or_insert_with(|| Map::new().into());
        }
        let has_other_text = |map: &Map<String, Value>| is_of_file(&name) && map.contains_key("content");
        if let Some((map, key)) = holder(declared, &name).filter(|(map, _)| !has_other_text(map)) {
            map.entry(key).or_insert(value);
        }
    }
}

/// The configuration, the device or the file that a key belongs in, and its name there. Names of devices may contain dots.
fn holder<'s, 'n>(spec: &'s mut Spec, name: &'n str) -> Option<(&'s mut Map<String, Value>, &'n str)> {
    if is_of_file(name) {
        let path = name[FILES.len() + 1..].strip_suffix(SECRET)?.strip_suffix('.')?;
        return Some((spec.0.get_mut(FILES)?.get_mut(path)?.as_object_mut()?, SECRET));
    }
    if !is_of_device(name) {
        return Some((spec.0.get_mut(CONFIG)?.as_object_mut()?, name));
    }
    let devices = spec.0.get_mut(DEVICES)?.as_object_mut()?.iter_mut().filter_map(|(device, config)| {
        let key = name[DEVICES.len() + 1..].strip_prefix(device.as_str())?.strip_prefix('.')?;
        Some((config.as_object_mut()?, key))
    });
    devices.min_by_key(|(_, key)| key.len())
}

fn is_of_device(name: &str) -> bool {
    name.strip_prefix(DEVICES).is_some_and(|rest| rest.starts_with('.'))
}

/// A declaration with nothing but the marks of another one, for an object that has its values under another name.
pub fn only_marks(declaration: Option<&Spec>) -> Option<Spec> {
    let mut marks = Spec::default();
    mark(&mut marks, declaration.into_iter().flat_map(marked).map(str::to_owned));
    (!marks.0.is_empty()).then_some(marks)
}

/// Edits the copy of an instance's settings in each of its snapshots.
pub fn edit_snapshots(instance: &mut Spec, edit: &mut dyn FnMut(&mut Spec)) {
    let all = instance.0.get_mut("snapshots").and_then(Value::as_object_mut).into_iter().flat_map(Map::values_mut);
    for content in all.filter_map(|it| it.get_mut("instance")?.as_object_mut()) {
        let mut copy = Spec(std::mem::take(content));
        edit(&mut copy);
        *content = copy.0;
    }
}

/// The last declaration of an object, unless that has [only marks](only_marks).
pub fn declaration(object: &Object) -> Option<&Spec> {
    object.applied.as_ref().filter(|it| it.0.keys().ne([SECRETS]))
}
