//! Declarations with digests in place of values.
//!
//! The three-way merge needs the names of the keys, and whether their values are the same. Digests give both, and show a reader of
//! the default project no values from other projects. A secret could be guessed from such a digest, so it gets a
//! [keyed one](super::secret_digests) instead. A password that the server may hide gets a password hash too: nothing else tells
//! every client whether it has changed.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use argon2::Argon2;
use data_encoding::HEXLOWER;
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use super::secret_parts;
use seedbed_kinds::directives::{self, IMAGE};
use seedbed_kinds::tables::treatment::is_hidden_server_key;
use seedbed_kinds::{self as kinds, secrets};
use seedbed_model::{CollectMap as _, Declared, Key, Object, Spec};

/// The bytes of SHA-256 that a digest keeps.
const DIGEST_BYTES: usize = 8;

/// How a value begins of which only the digest is known.
const UNKNOWN: &str = "sha256:";

/// The digest of the value of a key or field, without its [secret parts](secret_parts).
pub fn digest(name: &str, value: &Value) -> String {
    whole_digest(name, secret_parts::masked(name, value).as_ref().unwrap_or(value))
}

/// Whether a recorded digest is that of a value, or of one that differs only in its secret parts.
pub fn is_digest_of(recorded: &str, name: &str, value: &Value) -> bool {
    recorded == whole_digest(name, value) || leaves_parts_open(recorded, name, value)
}

/// Whether a recorded digest proves all of a value but its secret parts.
pub fn leaves_parts_open(recorded: &str, name: &str, value: &Value) -> bool {
    secret_parts::masked(name, value).is_some_and(|masked| recorded == whole_digest(name, &masked))
}

/// The digest of a value as it is. 0e951351 and earlier releases have recorded this one for every value.
pub fn whole_digest(name: &str, value: &Value) -> String {
    HEXLOWER.encode(&Sha256::digest(json!([name, value]).to_string())[..DIGEST_BYTES])
}

pub fn password_hash(password: &str, salt: &str) -> String {
    let mut hash = [0; 32];
    let hashed = Argon2::default().hash_password_into(password.as_bytes(), &Sha256::digest(salt), &mut hash);
    hashed.map(|()| HEXLOWER.encode(&hash)).unwrap_or_default()
}

/// Whether a server may show only that this key of an object is set.
pub fn is_hidden(key: &Key, name: &str) -> bool {
    name.contains('.') && *key == Key::server() && is_hidden_server_key(name)
}

/// Whether the value at this path of a declaration is secret.
pub fn is_secret(key: &Key, declaration: &Spec, path: &[&str]) -> bool {
    let is_named = path.len() > 1 && path.last().is_some_and(|name| kinds::is_secret(key.kind.as_str(), name));
    is_named || secrets::paths([declaration]).contains(&path.join("."))
}

/// A declaration with digests. An empty text stands for a secret.
pub fn of(key: &Key, declaration: &Spec, salt: &str) -> Spec {
    map_leaves(key, declaration, &|path, value| {
        let name = path.last().copied().unwrap_or_default();
        match value.as_str() {
            Some(password) if is_hidden(key, name) => password_hash(password, salt).into(),
            Some(_) if is_secret(key, declaration, path) => json!(""),
            // A rollback declares again what `restored` could not find.
            Some(text) if text.strip_prefix(UNKNOWN).is_some_and(|it| it.len() == 2 * DIGEST_BYTES) => {
                text[UNKNOWN.len()..].into()
            }
            _ => digest(name, value).into(),
        }
    })
}

/// The declaration of some digests. A value that is neither stored nor declared any more reads `sha256:DIGEST`.
pub fn restored(object: &Object, digests: &Spec, declared: Option<&Declared>) -> Spec {
    // Most values are still where they were declared, and need no search.
    let seen = LazyCell::new(|| known_maps(object, declared));
    let values = LazyCell::new(|| values_by_name(&seen));
    // These are declared, and never stored as they are written.
    let requests = [json!(""), json!("auto"), json!("none"), json!(false), json!([]), Value::Null];
    map_leaves(&object.key, digests, &|path, wanted| {
        let name = path.last().copied().unwrap_or_default();
        let is_secret = wanted == "" || is_hidden(&object.key, name);
        let in_declaration = declared.and_then(|it| value_at(&it.spec, path));
        let in_object = value_at(&object.spec, path).filter(|_| !is_secret);
        let elsewhere = std::iter::once_with(|| values.get(name)).flatten().flatten().copied();
        let mut candidates = in_declaration.into_iter().chain(in_object).chain(elsewhere).chain(&requests);
        let found =
            candidates.find(|value| is_secret || is_digest_of(wanted.as_str().unwrap_or_default(), name, value));
        found.cloned().unwrap_or_else(|| format!("{UNKNOWN}{}", wanted.as_str().unwrap_or_default()).into())
    })
}

pub fn value_at<'a>(spec: &'a Spec, path: &[&str]) -> Option<&'a Value> {
    path[1..].iter().try_fold(spec.0.get(path[0])?, |map, name| map.get(name))
}

/// All parts of an object and of its declaration.
fn known_maps(object: &Object, declared: Option<&Declared>) -> Vec<Value> {
    let own = object.placements.values().map(|placement| &placement.config);
    let sources = own.clone().filter_map(|own| Some(kinds::of(&object.key)?.declared_config(&object.key.name, own)));
    let of_declared = declared.into_iter().flat_map(|it| [json!(it.spec), json!(it.members), json!(it.here)]);
    let of_stored = own.map(|own| json!(own)).chain(sources.map(|own| json!(own))).chain([json!(object.spec)]);
    of_declared.chain(of_stored).collect()
}

fn values_by_name(maps: &[Value]) -> BTreeMap<&str, Vec<&Value>> {
    let mut values: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
    for (path, value) in maps.iter().filter_map(Value::as_object).flat_map(leaves) {
        values.entry(path.last().copied().unwrap_or_default()).or_default().push(value);
    }
    values
}

/// Replaces some of the digests in a map, at every depth.
pub fn replace(digests: &mut Map<String, Value>, replacements: &BTreeMap<String, String>) {
    for value in digests.values_mut() {
        if let Value::Object(inner) = value {
            replace(inner, replacements);
        } else if let Some(replacement) = value.as_str().and_then(|digest| replacements.get(digest)) {
            *value = replacement.as_str().into();
        }
    }
}

/// The values that are no maps, by their paths.
pub fn leaves(map: &Map<String, Value>) -> BTreeMap<Vec<&str>, &Value> {
    let mut found = BTreeMap::new();
    for (name, value) in map {
        match value {
            Value::Object(inner) => {
                found.extend(leaves(inner).into_iter().map(|(path, it)| ([&[&**name], &*path].concat(), it)))
            }
            leaf => drop(found.insert(vec![name.as_str()], leaf)),
        }
    }
    found
}

/// Replaces each value that is no map. Directives and the name of an image stay: they are needed to plan, and a server has neither.
fn map_leaves(key: &Key, spec: &Spec, change: &dyn Fn(&[&str], &Value) -> Value) -> Spec {
    fn changed(path: &[&str], value: &Value, change: &dyn Fn(&[&str], &Value) -> Value) -> Value {
        let Value::Object(map) = value else { return change(path, value) };
        map.iter().map(|(name, value)| (name.clone(), changed(&[path, &[name]].concat(), value, change))).collect()
    }
    let field = |(field, value): (&String, &Value)| {
        let stays = field == IMAGE || directives::has(key, field) || directives::is_provenance(field);
        (field.clone(), if stays { value.clone() } else { changed(&[field], value, change) })
    };
    Spec(spec.0.iter().map(field).collect_map())
}
