//! Values that LXD and Incus refuse in instances and profiles. Seedbed's own members have their rules in `unsupported`.

use serde_json::Value;

use crate::declared_object::DeclaredObject;
use crate::registry::Spot;
use crate::secrets;
use seedbed_host::IdMap;
use seedbed_model::{Code, Finding, FindingDetail, Severity, Spec};

/// The key with the IDs that an instance shares with its host.
pub const ID_MAP: &str = "raw.idmap";

/// The findings of an object that is written for one of these products. `of_id_map` is the severity of a malformed map:
/// a server stores any text in a profile, and refuses the instances that inherit it.
pub(crate) fn lint(object: &dyn DeclaredObject, of_id_map: Severity) -> Vec<Finding> {
    if object.product().is_none() || object.has_error() {
        return Vec::new();
    }
    let mut findings = Vec::new();
    for (name, device) in object.spec().0.get("devices").and_then(Value::as_object).into_iter().flatten() {
        if let Some(error) = unnamed_volume(device) {
            let message = format!("device `{name}`: {}", error.message);
            findings.push(Finding { message, ..error }.at(object.place(&["devices", name, "pool"], Spot::Key)));
        }
    }
    if let Some(error) = malformed_id_map(object.spec()) {
        findings.push(Finding { severity: of_id_map, ..error }.at(object.place(&["config", ID_MAP], Spot::Value)));
    }
    findings
}

/// The error for a disk that names a pool, but no volume.
pub fn unnamed_volume(device: &Value) -> Option<Finding> {
    let text = |key: &str| device[key].as_str().filter(|text| !text.is_empty());
    let is_attached = text("type") == Some("disk") && text("pool").is_some() && text("path") != Some("/");
    if !is_attached || text("source").is_some() {
        return None;
    }
    let error =
        Code::InvalidDevice.error("`pool` needs `source`").helping("name a volume; only the root disk has none");
    Some(Finding { detail: Some(FindingDetail::MissingKey), ..error })
}

/// The error for the first line of an object's [`ID_MAP`] that is no mapping.
pub fn malformed_id_map(spec: &Spec) -> Option<Finding> {
    let (_, text) = spec.config_entries().find(|(key, text)| *key == ID_MAP && !secrets::is_reference(text))?;
    let is_malformed = |line: &str| !line.is_empty() && (line.split(' ').count() != 3 || IdMap::read(line).is_err());
    let number = text.lines().position(is_malformed)? + 1;
    let error = Code::ProductRefusesValue.error(format!("no instance starts with line {number} of `{ID_MAP}`"));
    Some(error.helping("write `both`, `uid` or `gid` and two IDs or ranges of one size, with one space between them"))
}
