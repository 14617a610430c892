//! Finds the volumes and containers that an apply would create empty, before `seedbed migrate` has copied them.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value, json};

use seedbed_model::suggest;
use seedbed_plan::{Action, Plan};

/// The file in which a migration records its progress.
pub const PROGRESS: &str = "progress.json";
/// The manifest of a migration with its volumes and containers.
pub const WORKLOADS: &str = "workloads.yaml";

/// A warning for each such object of a plan.
pub fn warnings(plan: &Plan) -> Vec<String> {
    let (mut read, mut warnings) = (BTreeMap::new(), Vec::new());
    for change in plan.changes.iter().filter(|it| it.action == Action::Create) {
        let Some(place) = change.at.as_ref().filter(|it| it.file.ends_with(WORKLOADS)) else { continue };
        let progress: &Value = read.entry(place.file.clone()).or_insert_with(|| progress_beside(&place.file));
        if progress["uncopied"].as_array().is_some_and(|all| all.contains(&json!(change.key.unlocated()))) {
            warnings.push(format!(
                "warning: {} is not migrated yet, and this apply creates it empty; to copy it instead: {}",
                change.key,
                suggest!("migrate --from REMOTE")
            ));
        }
    }
    warnings
}

/// Null where there is no migration.
fn progress_beside(manifest: &str) -> Value {
    let path = Path::new(manifest).with_file_name(PROGRESS);
    let bytes = if path.is_file() { std::fs::read(path).unwrap_or_default() } else { Vec::new() };
    serde_json::from_slice(&bytes).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_object_that_awaits_its_copy_gets_a_warning() {
        let (dir, key) = (tempfile::tempdir().expect("a directory"), seedbed_model::Key::new("instance", "web"));
        let file = dir.path().join(WORKLOADS);
        let at = json!({"file": file, "line": 1, "column": 1, "start": 0, "end": 1, "pointer": ""});
        let change = json!({
            "action": "create", "key": key, "at": at, "fields": [], "impact": "live", "members": [], "precondition": null,
        });
        let summary =
            json!({"adopt": 0, "create": 1, "delete": 0, "members": 1, "resume": 0, "update": 0, "waiting": 0});
        let plan = json!({
            "format_version": "1.2", "digest": "", "base": 1, "changes": [change], "unchanged": 0, "summary": summary,
        });
        let plan: Plan = serde_json::from_value(plan).expect("a plan");
        assert!(warnings(&plan).is_empty());
        for (uncopied, expected) in [(json!([key]), 1), (json!([]), 0)] {
            std::fs::write(dir.path().join(PROGRESS), json!({"uncopied": uncopied}).to_string()).expect("written");
            assert_eq!(warnings(&plan).len(), expected);
        }
    }
}
