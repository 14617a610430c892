//! Compares the references of two sets without reading or decrypting them.

use std::collections::BTreeMap;

use serde_json::Value;

use seedbed_gitops::withhold_references;
use seedbed_kinds::secrets::{self, WITHHELD};
use seedbed_manifest::included::EncryptedValue;
use seedbed_model::{Desired, Finding};
use seedbed_plan::{not_compared, remove_unusable};

/// Gives each reference a placeholder, which is the same for the same reference or ciphertext. Returns the note on the values
/// that this leaves open: all but those whose ciphertext is unchanged.
pub fn replace(base: &mut Desired, desired: &mut Desired) -> Option<Finding> {
    let mut numbers = BTreeMap::new();
    let [old, new] = [base, desired].map(|set| number(set, &mut numbers));
    let is_same = |name: &String| old.get(name) == new.get(name) && new.get(name).is_some_and(|it| it.is_encrypted);
    let removed = old.iter().filter(|(name, it)| it.is_left_out && !new.contains_key(*name));
    not_compared("without a cluster", new.iter().chain(removed).map(|(name, _)| name.clone()).filter(|it| !is_same(it)))
}

#[derive(PartialEq)]
struct Placeholder {
    number: usize,
    is_encrypted: bool,
    /// Whether its key takes no placeholder, and so is not in the plan.
    is_left_out: bool,
}

/// Returns the placeholders by the description of their keys.
fn number(set: &mut Desired, numbers: &mut BTreeMap<String, usize>) -> BTreeMap<String, Placeholder> {
    let (mut original, mut found) = (set.clone(), BTreeMap::new());
    withhold_references(set);
    for ((key, declared), original) in set.objects.iter_mut().zip(original.objects.values_mut()) {
        let pairs = secrets::values(&mut original.spec).into_iter().zip(secrets::values(&mut declared.spec));
        let references: Vec<_> = pairs.filter(|(old, new)| old.1 != new.1).map(|(old, _)| old).collect();
        if references.is_empty() {
            continue;
        }
        remove_unusable(key, &mut declared.spec);
        let mut values: BTreeMap<_, _> = secrets::values(&mut declared.spec).into_iter().collect();
        for (name, reference) in references {
            let (encrypted, next) = (EncryptedValue::of(reference), numbers.len());
            let number = *numbers.entry(encrypted.as_ref().map_or(reference.clone(), ciphertext)).or_insert(next);
            let value = values.remove(&name);
            let placeholder = Placeholder { number, is_encrypted: encrypted.is_some(), is_left_out: value.is_none() };
            value.into_iter().for_each(|value| *value = format!("{WITHHELD}-{number}"));
            found.insert(format!("`{name}` of {key}"), placeholder);
        }
    }
    found
}

/// SOPS keeps the ciphertext of the values that an edit leaves alone. Where one cannot be found, the whole file counts.
fn ciphertext(value: &EncryptedValue) -> String {
    let tree: Option<Value> = serde_saphyr::from_str(&value.text).ok();
    let of_tree = tree.as_ref().and_then(|tree| lookup(tree, &value.key));
    let of_dotenv = || value.text.lines().rev().find_map(|line| line.strip_prefix(&value.key)?.strip_prefix('='));
    format!("{}\0{}", value.key, of_tree.or_else(of_dotenv).unwrap_or(&value.text))
}

/// Keys may contain dots.
fn lookup<'a>(tree: &'a Value, path: &str) -> Option<&'a str> {
    let below = |(key, value): (&String, &'a Value)| lookup(value, path.strip_prefix(key)?.strip_prefix('.')?);
    tree[path].as_str().or_else(|| tree.as_object()?.iter().find_map(below))
}
