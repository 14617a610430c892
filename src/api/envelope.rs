//! LXD's envelope of responses.

use axum_core::response::{IntoResponse, Response};
use http::StatusCode;
use http::header::CONTENT_TYPE;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use seedbed_model::Finding;

/// The body of every response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Envelope<T> {
    /// The kind of the response.
    #[serde(rename = "type")]
    pub kind: ResponseKind,
    /// `Success` or `Operation created`; empty for errors.
    #[serde(default)]
    pub status: String,
    /// 200 or 100; 0 for errors.
    #[serde(default)]
    pub status_code: u16,
    /// The path of the operation, for `async`.
    #[serde(default)]
    pub operation: String,
    /// The HTTP status, for errors.
    #[serde(default)]
    pub error_code: u16,
    /// The message, for errors.
    #[serde(default)]
    pub error: String,
    /// The content.
    pub metadata: Option<T>,
}

/// The kinds of responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ResponseKind {
    /// The request is done.
    Sync,
    /// The request continues as an operation.
    Async,
    /// The request has failed.
    Error,
}

impl<T> Envelope<T> {
    /// The response of a finished request.
    pub fn sync(metadata: T) -> Self {
        Self {
            kind: ResponseKind::Sync,
            status: "Success".to_owned(),
            status_code: 200,
            operation: String::new(),
            error_code: 0,
            error: String::new(),
            metadata: Some(metadata),
        }
    }

    /// The response with an operation.
    pub fn operation(path: String, metadata: T) -> Self {
        Self {
            kind: ResponseKind::Async,
            status: "Operation created".to_owned(),
            status_code: 100,
            operation: path,
            ..Self::sync(metadata)
        }
    }
}

/// Reads null as the default, because LXD's client writes null for empty values.
///
/// # Errors
/// When the value has another type.
pub(super) fn null_as_default<'de, D, T>(from: D) -> Result<T, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    Option::<T>::deserialize(from).map(Option::unwrap_or_default)
}

/// A refused or failed request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ApiError {
    /// The HTTP status.
    pub status: u16,
    /// What was refused, and what to do. It never contains a secret.
    pub message: String,
    /// Everything that is wrong with the request, when the request was a manifest.
    pub findings: Vec<Finding>,
}

impl ApiError {
    /// An error with a status.
    pub fn new(status: u16, message: impl Into<String>) -> Self {
        Self { status, message: message.into(), findings: Vec::new() }
    }

    /// 400: the request is wrong.
    pub fn bad_request(message: impl Into<String>) -> Self {
        Self::new(400, message)
    }

    /// 403 with LXD's message.
    pub fn forbidden() -> Self {
        Self::new(403, "not authorized")
    }

    /// 403 with the reason, for callers that may know it.
    pub fn forbidden_because(reason: impl AsRef<str>) -> Self {
        Self::new(403, format!("not authorized: {}", reason.as_ref()))
    }

    /// 404: it does not exist.
    pub fn not_found(message: impl Into<String>) -> Self {
        Self::new(404, message)
    }

    /// 409: it exists already, or was changed meanwhile.
    pub fn conflict(message: impl Into<String>) -> Self {
        Self::new(409, message)
    }

    /// 500: the request has failed.
    pub fn failed(message: impl Into<String>) -> Self {
        Self::new(500, message)
    }

    /// 503: the request may succeed later.
    pub fn unavailable(message: impl Into<String>) -> Self {
        Self::new(503, message)
    }

    /// The same error with findings.
    #[must_use]
    pub fn with_findings(mut self, findings: Vec<Finding>) -> Self {
        self.findings = findings;
        self
    }

    /// The body of the response.
    pub fn envelope(&self) -> Envelope<Value> {
        Envelope {
            kind: ResponseKind::Error,
            status: String::new(),
            status_code: 0,
            operation: String::new(),
            error_code: self.status,
            error: self.message.clone(),
            metadata: (!self.findings.is_empty()).then(|| serde_json::json!({ "findings": self.findings })),
        }
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let body = serde_json::to_vec(&self.envelope()).unwrap_or_default();
        (status, [(CONTENT_TYPE, "application/json")], body).into_response()
    }
}
