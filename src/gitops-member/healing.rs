//! Detects drift of a source's objects: changes by others since the source applied them. It checks only when the state
//! has changed.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_gitops::round::interrupts;
use seedbed_kinds::records;
use seedbed_model::{CollectMap as _, Key, Object, Revision};
use seedbed_plan::Action;
use seedbed_service::{ServerCore, SinceSource, keys_of_source, since_source, since_source_among};

/// The result of the last check.
#[derive(Default)]
pub struct Healing {
    revision: Revision,
    owned: BTreeSet<Key>,
    /// Whether it found drift. The next check then looks at all objects, not only at those that have changed.
    has_drift: bool,
    /// The objects whose repair needs a decision by a person, each with what it would stop.
    pub unhealed: BTreeMap<Key, String>,
}

impl Healing {
    /// Checks the objects of the source `name`, and returns whether one needs a repair that a round may make. It does not if
    /// nothing has changed since the last check.
    pub fn check(&mut self, server: &ServerCore, name: &str) -> bool {
        let revision = *server.replica.store().applied().borrow();
        let before = std::mem::replace(&mut self.revision, revision);
        if before == revision {
            return false;
        }
        let since = match self.changed(server, name, before) {
            Some(changed) if changed.is_empty() => return false,
            Some(changed) if !self.has_drift => since_source_among(server, name, (&self.owned, &changed)),
            _ => since_source(server, name, &self.owned),
        };
        match since {
            Ok(since) => self.evaluate(since),
            Err(error) => {
                tracing::warn!(source = name, %error, "cannot look for drift");
                self.revision = Revision::default();
                false
            }
        }
    }

    /// Notes which objects the source has after an apply, so that the next check misses none that is deleted before it.
    /// That check looks at what has changed since the apply began, at the revision `begun`, or at all objects if the apply
    /// `has_unhealed` ones. With `is_edit`, the set has the same objects as the one before.
    pub fn remember(&mut self, server: &ServerCore, name: &str, begun: Revision, has_unhealed: bool, is_edit: bool) {
        if self.owned.is_empty() || !is_edit {
            self.owned = keys_of_source(server, name).unwrap_or_default();
        }
        self.has_drift |= has_unhealed;
        self.revision = if self.has_drift { Revision::default() } else { begun };
    }

    /// Makes the next check run even if nothing has changed.
    pub fn check_again(&mut self) {
        self.revision = Revision::default();
    }

    /// The objects of the source that have changed since; `None` if that is unknown.
    fn changed(&self, server: &ServerCore, name: &str, before: Revision) -> Option<BTreeSet<Key>> {
        if before == Revision::default() {
            return None;
        }
        let since =
            server.replica.store().changes_among(before, &|key| records::find(key.kind.as_str()).is_none()).ok()??;
        let is_its = |object: &Object| object.management.source.as_deref() == Some(name);
        let its =
            since.objects.into_iter().filter(|(key, it)| self.owned.contains(key) || it.as_ref().is_some_and(is_its));
        Some(its.map(|(key, _)| key).collect())
    }

    fn evaluate(&mut self, since: SinceSource) -> bool {
        let SinceSource { changes, owned, is_one_gone } = since;
        // A deleted object counts until an apply has made it again.
        self.owned.extend(owned);
        // A member retries a failed object by itself, with a backoff.
        let drifted = changes.into_iter().filter(|change| change.action != Action::Retry);
        let (severe, plain): (Vec<_>, Vec<_>) = drifted.partition(interrupts);
        self.unhealed = severe.into_iter().map(|change| (change.key, change.restarts)).collect_map();
        let needs_repair = is_one_gone || !plain.is_empty();
        self.has_drift = needs_repair || !self.unhealed.is_empty();
        needs_repair
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_plan::{Impact, PlannedChange};

    fn since(changes: Vec<PlannedChange>, is_one_gone: bool) -> SinceSource {
        SinceSource { changes, owned: BTreeSet::new(), is_one_gone }
    }

    fn changed(impact: Impact) -> PlannedChange {
        let text = serde_json::json!({
            "key": Key::new("network", "br0"), "action": Action::Update, "precondition": 3, "impact": impact, "restarts": "its DHCP server",
            "fields": [{"path": "config.ipv4.address", "before": "10.0.0.1/24", "after": "10.0.1.1/24"}],
        });
        serde_json::from_value(text).expect("a change")
    }

    #[test]
    fn drift_is_repaired_unless_that_would_stop_something() {
        let mut healing = Healing::default();
        assert!(!healing.evaluate(since(Vec::new(), false)));
        assert!(healing.evaluate(since(Vec::new(), true)));
        assert!(healing.evaluate(since(vec![changed(Impact::Live)], false)));
        assert!(healing.evaluate(since(vec![changed(Impact::Restart)], true)), "another object is repaired");
        assert!(!healing.evaluate(since(vec![changed(Impact::Restart)], false)));
        assert_eq!(healing.unhealed.values().collect::<Vec<_>>(), ["its DHCP server"]);
        healing.evaluate(since(Vec::new(), false));
        assert!(healing.unhealed.is_empty());
    }
}
