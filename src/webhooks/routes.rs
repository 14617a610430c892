//! `/1.0/webhooks/X/…`: the status of a webhook, and test messages.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::Method;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use serde_json::json;

use crate::message;
use crate::status::{find, webhook_status};
use seedbed_api::{ApiError, paths};
use seedbed_http::server::response::{ApiResponse, ApiResult, relayed};
use seedbed_kinds::webhook::WebhookSpec;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::objects::records;
use seedbed_service::peers::forward;
use seedbed_service::server::ServerCore;

/// The routes of webhooks besides those of all objects.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new().route("/1.0/webhooks/{name}/status", get(status)).route("/1.0/webhooks/{name}/test", post(test))
}

/// `GET /1.0/webhooks/NAME/status`.
async fn status(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    find(&server.replica.store(), &name)?;
    let status = webhook_status(&server.replica.store(), &name)?;
    let mut shown = json!(status);
    shown["state"] = json!(status.word());
    ApiResponse::of(&shown)
}

/// `POST /1.0/webhooks/NAME/test`: sends a test message once. As all messages, it comes from the leader.
async fn test(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let path = format!("/1.0/webhooks/{}/test", paths::escape(&name));
    if let Some(answer) = forward::to_leader(&server, Method::POST, &path, &caller.audit(), Bytes::new()).await? {
        return Ok(relayed(answer));
    }
    // The webhook may have been added through another member just now.
    server.replica.store().read_index().await.map_err(store_failed)?;
    let spec: WebhookSpec = records::typed(&find(&server.replica.store(), &name)?)?;
    let key = spec.key().ok_or_else(|| ApiError::bad_request("the webhook has no usable secret"))?;
    let to = message::receiver(&spec.url, &spec.ca)?;
    let sent = message::test_message(server.replica.now(), &caller.audit()).send(&server, &to, &key, 0).await;
    sent.map_err(|why| ApiError::new(502, format!("the message was not accepted: {why}")))?;
    Ok(ApiResponse::done()?.into_response())
}
