//! A server quotes the values that it refuses.

use crate::records::digests::leaves;
use seedbed_kinds::secrets::SecretValues;
use seedbed_model::Change;

/// The characters of a message that the inventory keeps.
const RECORDED_MAX: usize = 400;

/// A message about a change, for the user.
pub fn without_secrets(message: String, change: Option<&Change>) -> String {
    let Some(Change::Put(put)) = change else { return message };
    let secrets = SecretValues::take(&put.key, &mut put.spec.clone(), put.applied.as_ref());
    secrets.reveal().into_iter().fold(message, |message, value| message.replace(value, "***"))
}

/// The same message for the inventory, which has no values: of all that it quotes, only the names of keys and devices stay.
pub fn without_values(message: &str, change: Option<&Change>) -> String {
    let names: Vec<&str> = match change {
        Some(Change::Put(put)) => leaves(&put.spec.0).into_keys().flatten().collect(),
        _ => Vec::new(),
    };
    let line = message.lines().next().unwrap_or_default().replace("\\\"", "");
    let parts =
        line.split('"').enumerate().map(|(at, part)| if at % 2 == 0 || names.contains(&part) { part } else { "…" });
    parts.collect::<Vec<_>>().join("\"").chars().take(RECORDED_MAX).collect()
}
