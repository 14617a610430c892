//! The digest of a plan.

use std::fmt::Write;

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

use super::change::{FieldChange, PlannedChange};
use super::open_apply::planned_waves::PlannedWaves;
use super::report::Plan;
use seedbed_model::MemberName;

impl Plan {
    /// The digest of the plan's effects: the same objects at the same generations, changed in the same way, immediately
    /// or after the same members are back online.
    ///
    /// Values that the system chooses, such as an address, are included if the choice is reproducible. The digest then
    /// ends with the seed of the choices, so that an apply with this digest gives exactly the values that were shown.
    pub fn digest(&self) -> String {
        let seed = self.planned_write.seed.or_else(|| seed_of(&self.digest));
        digest(&self.changes, self.waves.as_ref(), seed)
    }
}

/// SHA-256 in hexadecimal over the changes, followed by `-` and the seed of the choices. Secrets are excluded, and so
/// are chosen values without a seed, because they differ each time.
fn digest(changes: &[PlannedChange], waves: Option<&PlannedWaves>, seed: Option<u64>) -> String {
    let mut text = String::new();
    for wave in waves.iter().flat_map(|waves| &waves.order) {
        let members: Vec<&str> = wave.iter().map(MemberName::as_str).collect();
        line(&mut text, &[&["wave"], members.as_slice()].concat());
    }
    if let Some(waves) = waves {
        line(&mut text, &["failures", &waves.max_failures.to_string()]);
    }
    for change in changes {
        let generation = change.precondition.map_or_else(|| "absent".to_owned(), |generation| generation.to_string());
        line(&mut text, &[&change.key.to_string(), &format!("{:?}", change.action), &generation]);
        fields(&mut text, &change.fields, seed.is_some());
        for row in &change.members {
            line(&mut text, &["member", row.member.as_str()]);
            fields(&mut text, &row.fields, seed.is_some());
        }
        // A change that waits for a member is only defined.
        for member in &change.waits_for {
            line(&mut text, &["waits", member.as_str()]);
        }
    }
    let mut digest = HEXLOWER.encode(&Sha256::digest(text.as_bytes()));
    if let Some(seed) = seed.filter(|_| changes.iter().any(is_chosen)) {
        // Writing to a string cannot fail.
        let _ = write!(digest, "-{seed:016x}");
    }
    digest
}

/// The seed of the choices in a plan with this digest, if there were any.
pub fn seed_of(digest: &str) -> Option<u64> {
    u64::from_str_radix(digest.split_once('-')?.1, 16).ok()
}

fn is_chosen(change: &PlannedChange) -> bool {
    let own = change.members.iter().flat_map(|row| &row.fields);
    change.fields.iter().chain(own).any(|field| field.computed)
}

fn fields(text: &mut String, fields: &[FieldChange], is_repeatable: bool) {
    for FieldChange { path, before, after, secret, computed } in fields {
        let hidden = *secret || (*computed && !is_repeatable);
        let shown = |value: &Option<String>| value.clone().filter(|_| !hidden).unwrap_or_default();
        line(text, &["field", path.as_str(), &shown(before), &shown(after)]);
    }
}

// The lengths distinguish `a b` from `a`, `b`.
fn line(text: &mut String, parts: &[&str]) {
    for part in parts {
        let _ = write!(text, "{}:{part} ", part.len());
    }
    text.push('\n');
}
