//! Drift in the status: the objects that differ from their last apply.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use seedbed_api::{DriftField, DriftItem};
use seedbed_model::{Key, plural, printable, suggest};
use seedbed_target::{UncomparedReason, UncomparedSecret};
use seedbed_terminal::screen::Screen;

/// How many objects are named, and how many fields of each.
const OBJECTS_MAX: usize = 20;
const FIELDS_MAX: usize = 5;

/// One line for each object that differs from its last apply, and a hint. Values are left to `seedbed drift`.
pub fn drift_lines(drift: &[DriftItem]) -> Vec<String> {
    let mut objects: BTreeMap<&Key, Vec<&DriftField>> = BTreeMap::new();
    for item in drift {
        objects.entry(&item.key).or_default().push(&item.field);
    }
    let line = |(key, fields): (&&Key, &Vec<&DriftField>)| {
        let names: Vec<String> = fields.iter().take(FIELDS_MAX).map(ToString::to_string).collect();
        match fields.as_slice() {
            [DriftField::Object] => format!("{key} has drifted: it was deleted"),
            _ if fields.len() > FIELDS_MAX => format!("{key} has drifted: {}, …", names.join(", ")),
            _ => format!("{key} has drifted: {}", names.join(", ")),
        }
    };
    let mut lines: Vec<String> = objects.iter().take(OBJECTS_MAX).map(line).collect();
    let more = objects.len().saturating_sub(OBJECTS_MAX);
    lines.extend((more > 0).then(|| format!("and {}", plural(more, "more object"))));
    lines.extend((!objects.is_empty()).then(|| format!("  To see the values: {}", suggest!("drift"))));
    lines
}

/// Names the secrets of an LXD or Incus that may have drifted unseen. `-q` hides only what no user can correct.
pub fn say_uncompared(secrets: &[UncomparedSecret], screen: Screen) {
    let mut by_reason: BTreeMap<UncomparedReason, Vec<&UncomparedSecret>> = BTreeMap::new();
    for secret in secrets {
        by_reason.entry(secret.reason).or_default().push(secret);
    }
    for (reason, group) in by_reason {
        let Some(first) = group.first() else { continue };
        let more = if group.len() > 1 { ", …" } else { "" };
        let field = printable(&first.field);
        let subject = format!("{} not compared ({field} of {}{more})", plural(group.len(), "secret"), first.key);
        let cause = match reason {
            UncomparedReason::NoDigest => {
                format!("the server has no digest yet. To record it: {}", suggest!("apply PATH"))
            }
            UncomparedReason::OtherKey => {
                format!("its digest was made with another client's key. To replace it: {}", suggest!("apply PATH"))
            }
            UncomparedReason::HiddenByServer => "the server does not show its value".to_owned(),
        };
        if reason.can_be_corrected() {
            Screen { is_quiet: false, ..screen }.say(&format!("warning: {subject}: {cause}"));
        } else {
            screen.say(&format!("note: {subject}: {cause}"));
        }
    }
}

/// Adds the same secrets to a JSON report, if there are any.
pub fn add_uncompared(secrets: &[UncomparedSecret], report: &mut Value) {
    if !secrets.is_empty() {
        report["uncompared_secrets"] = json!(secrets);
    }
}
