//! Says where the references of a set read their values, which a plan masks.

use std::collections::BTreeMap;

use seedbed_kinds::{directives, secrets, server};
use seedbed_manifest::included::{EncryptedValue, FileStamps};
use seedbed_model::{Code, Desired, Finding, Key, SecretReference, Severity, printable};

/// So many keys are named for one reference.
const NAMED_MAX: usize = 5;

/// A note for each file, variable and command in a set that is not resolved yet.
pub fn reference_notes(desired: &mut Desired) -> Vec<Finding> {
    let mut users: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (key, declared) in &mut desired.objects {
        for (name, value) in secrets::values(&mut declared.spec) {
            let encrypted =
                || EncryptedValue::of(value).map(|it| format!("the encrypted file {}", printable(&it.sops)));
            if is_resolved(key, &name, value)
                && let Some(origin) = SecretReference::parse(value).map(|it| it.origin()).or_else(encrypted)
            {
                users.entry(origin).or_default().push(format!("`{name}` of {key}"));
            }
        }
    }
    let note = |(origin, mut keys): (String, Vec<String>)| {
        let more = keys.split_off(keys.len().min(NAMED_MAX)).len();
        keys.extend((more > 0).then(|| format!("and {more} more")));
        Finding {
            severity: Severity::Note,
            ..Code::ReferenceRead.warning(format!("reads {origin} for {}", keys.join(", ")))
        }
    };
    users.into_iter().map(note).collect()
}

/// Puts a placeholder in place of each reference, for a plan that does not compare secrets. Nothing is read.
pub fn withhold_references(desired: &mut Desired) {
    for (key, declared) in &mut desired.objects {
        let mut names = Vec::new();
        for (name, value) in secrets::values(&mut declared.spec) {
            if is_resolved(key, &name, value) {
                secrets::WITHHELD.clone_into(value);
                names.push(name);
            }
        }
        if directives::has(key, directives::SECRETS) {
            secrets::mark(&mut declared.spec, names);
        }
    }
}

/// Whether a value is replaced by a secret before it is sent.
fn is_resolved(key: &Key, name: &str, value: &str) -> bool {
    directives::has(key, directives::SECRETS) && secrets::is_reference(value)
        || name == server::TRUST_PASSWORD && *key == Key::server() && SecretReference::parse(value).is_some()
}

/// Adds the files with the secrets of instances and profiles, so that a rotation is noticed.
pub fn stamp_secret_files(desired: &mut Desired, stamps: &mut FileStamps) {
    for (_, declared) in desired.objects.iter_mut().filter(|(key, _)| directives::has(key, directives::SECRETS)) {
        for (_, value) in secrets::values(&mut declared.spec) {
            if let Some(SecretReference::File(path)) = SecretReference::parse(value) {
                stamps.add(path.into());
            }
        }
    }
}

/// What these files contained, given a set before and after it was resolved.
pub fn secrets_of_files(declared: &mut Desired, resolved: &mut Desired) -> Vec<String> {
    let objects = declared.objects.values_mut().zip(resolved.objects.values_mut());
    objects
        .filter(|(_, after)| secrets::marked(&after.spec).next().is_some())
        .flat_map(|(before, after)| secrets::values(&mut before.spec).into_iter().zip(secrets::values(&mut after.spec)))
        .filter(|((_, before), _)| matches!(SecretReference::parse(before), Some(SecretReference::File(_))))
        .map(|(_, (_, secret))| secret.clone())
        .collect()
}
