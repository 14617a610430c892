//! Separates what an apply has changed from the manual changes after it. The history has only the objects before each apply.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use seedbed_model::{ChainedEntry, Object, Revision, Spec};

const CONFIG: &str = "config";

/// The paths that were changed by hand between an apply and the next one of the same object.
#[derive(Default)]
pub struct LaterEdits {
    by_object: BTreeMap<String, BTreeSet<String>>,
}

impl LaterEdits {
    /// Finds those after `revision` in the audit log. `applies` are the revisions of the history.
    pub fn of(audit: &[ChainedEntry], revision: Revision, applies: &BTreeSet<Revision>) -> Self {
        let mut entries: Vec<&ChainedEntry> = audit.iter().filter(|entry| entry.revision > revision).collect();
        entries.sort_by_key(|entry| entry.revision);
        let mut applied_again = BTreeSet::new();
        let mut edits = Self::default();
        for entry in entries {
            for change in &entry.entry.what {
                if applies.contains(&entry.revision) {
                    applied_again.insert(&change.key);
                } else if !applied_again.contains(&change.key) {
                    edits.by_object.entry(change.key.clone()).or_default().extend(change.names.iter().cloned());
                }
            }
        }
        edits
    }

    /// The spec that the apply has left: an edited path has its declared value, or else the one that the apply has found.
    pub(super) fn undone(&self, before: Option<&Object>, edited: &Object) -> Spec {
        let mut spec = edited.spec.clone();
        for path in self.by_object.get(&edited.key.to_string()).into_iter().flatten() {
            let (field, name) = match path.split_once('.') {
                Some((CONFIG, name)) => (CONFIG, Some(name)),
                Some((field, _)) => (field, None),
                None => (path.as_str(), None),
            };
            let value_in = |spec: Option<&Spec>| -> Option<Value> {
                let value = spec?.0.get(field)?;
                name.map_or(Some(value), |name| value.get(name)).cloned()
            };
            // The apply has removed what only the earlier declaration has.
            let undeclared = before.filter(|before| value_in(before.applied.as_ref()).is_none());
            let value = value_in(edited.applied.as_ref()).or_else(|| value_in(Some(&undeclared?.spec)));
            let map = match name {
                Some(_) => spec.0.entry(field).or_insert_with(|| serde_json::json!({})).as_object_mut(),
                None => Some(&mut spec.0),
            };
            let Some(map) = map else { continue };
            match value {
                Some(value) => map.insert(name.unwrap_or(field).to_owned(), value),
                None => map.remove(name.unwrap_or(field)),
            };
        }
        spec
    }
}
