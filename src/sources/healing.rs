//! Detects drift of a source's objects: changes by others since the source applied them. It checks only when the state
//! has changed.

use std::collections::BTreeSet;

use seedbed_model::{Key, Object, Revision};
use seedbed_plan::{Action, Impact};
use seedbed_service::{ServerCore, SinceSource, keys_of_source, since_source, since_source_among};

/// The result of the last check.
#[derive(Default)]
pub struct Healing {
    revision: Revision,
    owned: BTreeSet<Key>,
    /// Whether it found drift. The next check then looks at all objects, not only at those that have changed.
    has_drift: bool,
}

/// The result of a check.
#[derive(Debug, PartialEq, Eq)]
pub enum DriftCheck {
    /// All objects are as the source applied them, or nothing has changed since the last check.
    AsApplied,
    /// An object differs, or is gone.
    Drifted,
    /// To repair the drift would stop something, which needs a decision by a person. Contains what would stop.
    Severe(String),
}

impl Healing {
    /// Checks the objects of the source `name`.
    pub fn check(&mut self, server: &ServerCore, name: &str) -> DriftCheck {
        let revision = *server.replica.store().applied().borrow();
        let before = std::mem::replace(&mut self.revision, revision);
        if before == revision {
            return DriftCheck::AsApplied;
        }
        let since = match self.changed(server, name, before) {
            Some(changed) if changed.is_empty() => return DriftCheck::AsApplied,
            Some(changed) if !self.has_drift => since_source_among(server, name, (&self.owned, &changed)),
            _ => since_source(server, name, &self.owned),
        };
        match since {
            Ok(since) => self.evaluate(since),
            Err(error) => {
                tracing::warn!(source = name, %error, "cannot look for drift");
                self.revision = Revision::default();
                DriftCheck::AsApplied
            }
        }
    }

    /// Notes which objects the source has after an apply, so that the next check misses none that is deleted before it.
    /// That check looks at what has changed since the apply began, at the revision `begun`.
    pub fn remember(&mut self, server: &ServerCore, name: &str, begun: Revision) {
        self.owned = keys_of_source(server, name).unwrap_or_default();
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
        let since = server.replica.store().changes_since(before).ok()??;
        let is_its = |object: &Object| object.management.source.as_deref() == Some(name);
        let its =
            since.objects.into_iter().filter(|(key, it)| self.owned.contains(key) || it.as_ref().is_some_and(is_its));
        Some(its.map(|(key, _)| key).collect())
    }

    fn evaluate(&mut self, since: SinceSource) -> DriftCheck {
        let SinceSource { changes, owned, is_one_gone } = since;
        // A deleted object counts until an apply has made it again.
        self.owned.extend(owned);
        // An instance is only restarted where its declaration allows that.
        let severe = changes.iter().filter(|change| change.impact == Impact::Restart && !change.stops().is_empty());
        let severe: Vec<String> = severe.map(|change| format!("{} ({})", change.key, change.restarts)).collect();
        // A member retries a failed object by itself, with a backoff.
        self.has_drift = is_one_gone || changes.iter().any(|change| change.action != Action::Retry);
        match (severe.is_empty(), self.has_drift) {
            (false, _) => DriftCheck::Severe(severe.join(", ")),
            (true, true) => DriftCheck::Drifted,
            (true, false) => DriftCheck::AsApplied,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_plan::PlannedChange;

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
        assert_eq!(healing.evaluate(since(Vec::new(), false)), DriftCheck::AsApplied);
        assert_eq!(healing.evaluate(since(Vec::new(), true)), DriftCheck::Drifted);
        assert_eq!(healing.evaluate(since(vec![changed(Impact::Live)], false)), DriftCheck::Drifted);
        let severe = vec![changed(Impact::Live), changed(Impact::Restart)];
        assert_eq!(
            healing.evaluate(since(severe, true)),
            DriftCheck::Severe("network/br0 (its DHCP server)".to_owned())
        );
    }
}
