//! Messages to webhooks, in the format of the Standard Webhooks specification.

use std::time::Duration;

use serde_json::{Value, json};

use seedbed_api::ApiError;
use seedbed_client::ExternalServer;
use seedbed_client::signature::webhook_headers;
use seedbed_kinds::webhook::EventKind;
use seedbed_model::Timestamp;
use seedbed_service::cluster::configuration::configuration;
use seedbed_service::events::rfc3339;
use seedbed_service::server::ServerCore;

/// The version of the message format. It grows when a field changes its meaning or is removed.
const VERSION: u64 = 1;
/// The time limit for the response. Some receivers do their work before they respond.
const LIMIT: Duration = Duration::from_secs(10);
/// The length of the prefix of the cluster's id that makes message ids unique across clusters.
const PREFIX: usize = 12;

/// A message about one event.
#[derive(Clone, Debug, PartialEq)]
pub struct OutgoingMessage {
    /// The id. It is the same for each attempt, so that receivers can detect duplicates.
    pub id: String,
    /// The kind of the event.
    pub kind: &'static str,
    /// The time of the event.
    pub at: Timestamp,
    /// The details of the event.
    pub data: Value,
}

impl OutgoingMessage {
    /// Sends the message, signed with `key`. `dropped` is the number of messages that were given up so far.
    ///
    /// # Errors
    /// Why the receiver has not accepted it, without secrets.
    pub async fn send(&self, server: &ServerCore, to: &ExternalServer, key: &[u8], dropped: u64) -> Result<(), String> {
        self.attempt(server, to, key, dropped).await.map_err(|(why, _)| why)
    }

    /// Sends the message. An error comes with what the receiver has said of further attempts.
    pub(crate) async fn attempt(
        &self,
        server: &ServerCore,
        to: &ExternalServer,
        key: &[u8],
        dropped: u64,
    ) -> Result<(), (String, NextAttempt)> {
        let cluster = server.replica.cluster_id().map_err(|error| (error.message, NextAttempt::Usual))?;
        let fingerprint = server.credentials.fingerprint().map_err(|error| (error.message, NextAttempt::Usual))?;
        let id = format!("{}-{}", cluster.get(..PREFIX).unwrap_or_default(), self.id);
        let text = self.text(&id, (&cluster, &fingerprint), dropped);
        let headers = webhook_headers(&id, server.host.clock.now().0 / 1000, key, &text);
        let settings = configuration(&server.replica, &server.replica.node().name);
        let settings = settings.map_err(|error| (error.message, NextAttempt::Usual))?;
        to.attempt(&settings, &headers, &text, LIMIT).await.map_err(|(error, wait)| match error {
            seedbed_client::ExternalServerError::Refused { status: hyper::StatusCode::GONE, .. } => {
                (format!("{error}: nothing is sent until the webhook is changed"), NextAttempt::Never)
            }
            _ => (error.to_string(), wait.map_or(NextAttempt::Usual, NextAttempt::After)),
        })
    }

    fn text(&self, id: &str, (cluster, fingerprint): (&str, &str), dropped: u64) -> String {
        let mut text = json!({
            "version": VERSION,
            "id": id,
            "type": self.kind,
            "timestamp": rfc3339(self.at),
            "cluster": cluster,
            "cluster_fingerprint": fingerprint,
            "data": self.data,
        });
        if dropped > 0 {
            text["dropped"] = json!(dropped);
        }
        text.to_string()
    }
}

/// What a receiver has said of further attempts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextAttempt {
    /// Nothing.
    Usual,
    /// `Retry-After`.
    After(Duration),
    /// 410 Gone.
    Never,
}

/// A message for a test of a webhook.
pub fn test_message(now: Timestamp, by: &str) -> OutgoingMessage {
    let id = format!("test-{}", uuid::Uuid::new_v4().simple());
    OutgoingMessage { id, kind: EventKind::Test.word(), at: now, data: json!({ "by": by }) }
}

/// The receiver of a webhook.
pub fn receiver(url: &str, authorities: &str) -> Result<ExternalServer, ApiError> {
    ExternalServer::new(url, authorities).map_err(|error| ApiError::bad_request(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_has_a_version_and_tells_of_losses() {
        let message = OutgoingMessage {
            id: "7-apply".to_owned(),
            kind: "apply",
            at: Timestamp(0),
            data: json!({"by": "unix:0"}),
        };
        assert_eq!(
            message.text("c-7-apply", ("cafe", "f00d"), 0),
            r#"{"cluster":"cafe","cluster_fingerprint":"f00d","data":{"by":"unix:0"},"id":"c-7-apply","timestamp":"1970-01-01T00:00:00Z","type":"apply","version":1}"#
        );
        assert!(message.text("c-7-apply", ("cafe", "f00d"), 3).contains(r#""dropped":3"#));
    }
}
