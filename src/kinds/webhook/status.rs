//! The delivery status of a webhook, as a record separate from the webhook, so that every member can show it and a new
//! leader continues where the last one stopped. It is written on each transition and otherwise rarely. After a change
//! of leader, recent messages are therefore delivered again, with the same ids.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed_model::{Key, Revision, Timestamp};

/// The delivery status of a webhook.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WebhookStatus {
    /// The [`uid`](seedbed_model::Object::uid) of the webhook. A new webhook of the same name starts with an empty
    /// status.
    pub of: Revision,
    /// The last log entry whose events are delivered or were not selected.
    #[serde(rename = "told")]
    pub delivered_through: Revision,
    /// The number of reported transitions by member or source. An odd number means that it is currently failing.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub turns: BTreeMap<String, u64>,
    /// When the endpoint last accepted a message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_delivery: Option<Timestamp>,
    /// When deliveries started to fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failing_since: Option<Timestamp>,
    /// The error of the last failed delivery.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub error: String,
    /// How many messages were dropped because the queue was full.
    pub dropped: u64,
}

impl WebhookStatus {
    /// The kind of these records.
    pub const KIND: &'static str = "webhook-status";

    /// The key of a webhook's status.
    pub fn key(webhook: &str) -> Key {
        Key::new(Self::KIND, webhook)
    }

    /// The status for display: Ready, Failing, or empty before the first delivery.
    pub fn word(&self) -> &'static str {
        match (self.failing_since, self.last_delivery) {
            (Some(_), _) => "Failing",
            (None, Some(_)) => "Ready",
            (None, None) => "Waiting",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_of_a_later_version_is_still_read() {
        let status: WebhookStatus = serde_json::from_str(r#"{"told": 7, "colour": "blue"}"#).expect("a status");
        assert_eq!((status.delivered_through, status.word()), (Revision(7), "Waiting"));
    }
}
