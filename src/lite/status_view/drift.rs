//! Drift in the status: the objects that differ from their last apply.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use seedbed_api::DriftItem;
use seedbed_model::{Key, plural, printable};

/// How many objects are named, and how many fields of each.
const OBJECTS_MAX: usize = 20;
const FIELDS_MAX: usize = 5;

/// The field of an item for an object that is gone.
const WHOLE_OBJECT: &str = "object";

/// One line for each object that differs from its last apply, and a hint. Values are left to `seedbed drift`.
pub fn drift_lines(drift: &[DriftItem]) -> Vec<String> {
    let mut objects: BTreeMap<&Key, Vec<&str>> = BTreeMap::new();
    drift.iter().for_each(|item| objects.entry(&item.key).or_default().push(&item.field));
    let line = |(key, fields): (&&Key, &Vec<&str>)| match fields.as_slice() {
        [WHOLE_OBJECT] => format!("{key} has drifted: it was deleted"),
        _ if fields.len() > FIELDS_MAX => format!("{key} has drifted: {}, …", fields[..FIELDS_MAX].join(", ")),
        _ => format!("{key} has drifted: {}", fields.join(", ")),
    };
    let mut lines: Vec<String> = objects.iter().take(OBJECTS_MAX).map(line).collect();
    let more = objects.len().saturating_sub(OBJECTS_MAX);
    lines.extend((more > 0).then(|| format!("and {}", plural(more, "more object"))));
    lines.extend((!objects.is_empty()).then(|| "  To see the values: seedbed drift".to_owned()));
    lines
}

/// The note on the secrets of an LXD or Incus that may have drifted unseen, each given as its object and its field.
pub fn uncompared_note(secrets: &[(Key, String)]) -> Option<String> {
    let (key, field) = secrets.first()?;
    let more = if secrets.len() > 1 { ", …" } else { "" };
    Some(format!(
        "note: {} not compared ({} of {key}{more}). To find a changed secret: seedbed plan PATH",
        plural(secrets.len(), "secret"),
        printable(field)
    ))
}

/// Adds the same secrets to a JSON report, if there are any.
pub fn add_uncompared(secrets: &[(Key, String)], report: &mut Value) {
    if !secrets.is_empty() {
        report["uncompared_secrets"] = secrets.iter().map(|(key, field)| json!({"key": key, "field": field})).collect();
    }
}
