//! Detects drift of a source's objects: changes by others since the source applied them. It checks only when the state
//! has changed.

use std::collections::BTreeSet;

use seedbed_model::{Key, Object, Revision};
use seedbed_plan::Impact;
use seedbed_service::{ServerCore, SinceSource, last_of_source, since_source};

/// The result of the last check.
#[derive(Default)]
pub struct Healing {
    revision: Revision,
    owned: BTreeSet<Key>,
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
        if before == revision || !self.may_concern(server, name, before) {
            return DriftCheck::AsApplied;
        }
        match since_source(server, name, &self.owned) {
            Ok(since) => self.evaluate(since),
            Err(error) => {
                tracing::warn!(source = name, %error, "cannot look for drift");
                self.revision = Revision::default();
                DriftCheck::AsApplied
            }
        }
    }

    /// Notes which objects the source has after an apply, so that the next check misses none that is deleted before it.
    pub fn remember(&mut self, server: &ServerCore, name: &str) {
        self.owned = last_of_source(server, name).map(|it| it.objects.into_keys().collect()).unwrap_or_default();
        self.check_again();
    }

    /// Makes the next check run even if nothing has changed.
    pub fn check_again(&mut self) {
        self.revision = Revision::default();
    }

    /// Whether an object of the source has changed since. If that is unknown, the source is checked.
    fn may_concern(&self, server: &ServerCore, name: &str, before: Revision) -> bool {
        if before == Revision::default() {
            return true;
        }
        let Ok(Some(since)) = server.replica.store().changes_since(before) else { return true };
        let is_its = |object: &Object| object.management.source.as_deref() == Some(name);
        since.objects.iter().any(|(key, object)| self.owned.contains(key) || object.as_ref().is_some_and(is_its))
    }

    fn evaluate(&mut self, since: SinceSource) -> DriftCheck {
        let SinceSource { changes, owned, is_one_gone } = since;
        // A deleted object counts until an apply has made it again.
        self.owned.extend(owned);
        // An instance is only restarted where its declaration allows that.
        let severe = changes.iter().filter(|change| change.impact == Impact::Restart && !change.stops().is_empty());
        let severe: Vec<String> = severe.map(|change| format!("{} ({})", change.key, change.restarts)).collect();
        match (severe.is_empty(), is_one_gone || !changes.is_empty()) {
            (false, _) => DriftCheck::Severe(severe.join(", ")),
            (true, true) => DriftCheck::Drifted,
            (true, false) => DriftCheck::AsApplied,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_plan::{Action, PlannedChange};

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
