//! What the message of a source's status says beyond its reason, as values. Decisions read these.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed_model::Key;

/// Precedes the list of unhealed objects in a message.
const UNHEALED: &str = "; not healed, as something would stop: ";
/// Precedes the remark about the forge.
const AT_FORGE: &str = "; at the forge: ";
/// Ends the message of a controller without a set.
const LACKS_SET: &str = "; drift is not repaired until this controller has applied a set";

/// The facts of a status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StatusFacts {
    /// The special case of the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<ReasonDetail>,
    /// The drifted objects that are not repaired, each with what its repair would stop.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", with = "by_text_of_key")]
    pub unhealed: BTreeMap<Key, String>,
    /// What the forge says or fails to do.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub forge: String,
    /// Whether its controller has no set to repair drift from.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_set: bool,
    /// Where the remarks on these facts begin in the message, in bytes. The text before them is stored only there, because it
    /// may quote a value, and members withhold only the fields that they know.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) remarks_at: Option<usize>,
}

/// The special cases of reasons. They are no reasons of their own, because alerts rely on that list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReasonDetail {
    /// Of `Refused`: the set has failed its trial, and is skipped until somebody asks for a retry.
    RolledBack,
    /// Of `Progressing`: no commit has passed the gate yet.
    AwaitsGate,
    /// Of `Progressing`: the set is applied in part, and the rest follows when an instance is healthy.
    AwaitsHealth,
    /// Of a failure that is retried: it has lasted so long that the source counts as stalled.
    Overdue,
}

impl StatusFacts {
    /// The end of a message with these facts; empty if there is nothing to remark.
    pub(super) fn remarks(&self) -> String {
        let mut remarks = String::new();
        if !self.unhealed.is_empty() {
            let objects: Vec<String> = self.unhealed.iter().map(|(key, what)| format!("{key} ({what})")).collect();
            remarks += UNHEALED;
            remarks += &objects.join(", ");
        }
        if !self.forge.is_empty() {
            remarks += AT_FORGE;
            remarks += &self.forge;
        }
        if self.lacks_set {
            remarks += LACKS_SET;
        }
        remarks
    }

    /// The facts of a status that was stored without them. Releases up to de69ab36 have them only in the message.
    pub(super) fn of_old_message(message: &str) -> Self {
        let (rest, forge) = message.split_once(AT_FORGE).unwrap_or((message, ""));
        let lacks_set = rest.ends_with(LACKS_SET) || forge.ends_with(LACKS_SET);
        let [rest, forge] = [rest, forge].map(|text| text.strip_suffix(LACKS_SET).unwrap_or(text));
        let (summary, objects) = rest.split_once(UNHEALED).unwrap_or((rest, ""));
        let mut unhealed = BTreeMap::new();
        for object in objects.strip_suffix(')').unwrap_or_default().split("), ") {
            if let Some((key, what)) = object.split_once(" (")
                && let Ok(key) = key.parse()
            {
                unhealed.insert(key, what.to_owned());
            }
        }
        let is_overdue =
            ["lasted", "failed"].iter().any(|verb| summary.contains(&format!("; this has {verb} for more than ")));
        let detail = if summary.contains(" was rolled back, and is not tried again: ") {
            Some(ReasonDetail::RolledBack)
        } else if summary == "no commit has passed the gate yet" {
            Some(ReasonDetail::AwaitsGate)
        } else {
            is_overdue.then_some(ReasonDetail::Overdue)
        };
        let remarks_at = (summary != message).then_some(summary.len());
        Self { detail, unhealed, forge: forge.to_owned(), lacks_set, remarks_at }
    }
}

/// The keys of a JSON object are texts.
mod by_text_of_key {
    use std::collections::BTreeMap;

    use serde::de::Error as _;
    use serde::{Deserialize as _, Deserializer, Serializer};

    use seedbed_model::Key;

    pub fn serialize<S: Serializer>(map: &BTreeMap<Key, String>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(map.iter().map(|(key, value)| (key.to_string(), value)))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<Key, String>, D::Error> {
        let mut map = BTreeMap::new();
        for (text, value) in BTreeMap::<String, String>::deserialize(deserializer)? {
            map.insert(text.parse().map_err(D::Error::custom)?, value);
        }
        Ok(map)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::source::{Reason, SourceState, SourceStatus};
    use seedbed_model::{Timestamp, decode};

    fn old(reason: &str, message: &str) -> SourceStatus {
        decode::value(&json!({"reason": reason, "message": message})).expect("a status")
    }

    #[test]
    fn the_details_of_an_earlier_release_are_read_from_its_message() {
        let rolled_back = "commit 1 was rolled back, and is not tried again: web is unhealthy; to try it anyway: …";
        let overdue = "no route; this has failed for more than 10 minutes, and is still retried";
        for (reason, message, detail) in [
            ("Refused", rolled_back, Some(ReasonDetail::RolledBack)),
            ("Refused", "profile/web is protected", None),
            ("ReaderLost", &format!("no controller has answered (last, from a: {overdue})"), None),
            ("Progressing", "no commit has passed the gate yet; at the forge: 403", Some(ReasonDetail::AwaitsGate)),
            ("FetchFailed", overdue, Some(ReasonDetail::Overdue)),
            ("Unsettled", "files change; this has lasted for more than 30 s", Some(ReasonDetail::Overdue)),
        ] {
            assert_eq!(old(reason, message).facts.detail, detail, "{message}");
        }
    }

    #[test]
    fn remarks_replace_those_of_an_earlier_release() {
        let message = "set 1 is in force; not healed, as something would stop: network/br0 (its DHCP server), \
                       network/br1 (DHCP, DNS); at the forge: 403; drift is not repaired until this controller has applied a set";
        let status = old("Applied", message);
        assert_eq!(status.facts.unhealed[&Key::new("network", "br1")], "DHCP, DNS");
        assert_eq!((status.facts.forge.as_str(), status.facts.lacks_set), ("403", true));
        assert_eq!(status.clone().with_forge_remark("403"), status);
        let cleared = status.with_unhealed(BTreeMap::new()).with_forge_remark("").lacking_set(false);
        assert_eq!((cleared.message.as_str(), cleared.facts), ("set 1 is in force", StatusFacts::default()));
    }

    #[test]
    fn a_status_with_unhealed_objects_is_stored_and_read_again() {
        let unhealed = BTreeMap::from([(Key::new("network", "br0"), "its DHCP server".to_owned())]);
        let status = SourceStatus::default().with_unhealed(unhealed);
        let stored = json!(status);
        assert_eq!(stored["facts"]["unhealed"], json!({"network/br0": "its DHCP server"}));
        assert_eq!(decode::value::<SourceStatus>(&stored).expect("a status"), status);
    }

    #[test]
    fn a_message_that_was_stored_with_its_facts_decides_nothing() {
        let quoting = "`description` is invalid: x was rolled back, and is not tried again: y; at the forge: z";
        let status = SourceStatus::default().state(SourceState::Stalled, Reason::Refused, quoting, Timestamp(1));
        let stored: SourceStatus = decode::value(&json!(status)).expect("a status");
        assert_eq!((stored.message.as_str(), stored.facts), (quoting, StatusFacts::default()));
    }
}
