//! The terminal of the page: starts its program, passes its websockets to the API, and ends it with the visitor's session.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::Body;
use axum::http::header::{CONNECTION, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE};
use axum::http::request::Parts;
use axum::http::{Method, Request};
use axum::response::{IntoResponse as _, Response};
use hyper::upgrade::OnUpgrade;
use seedbed_service::audit;
use serde_json::Value;
use tower::ServiceExt as _;

use super::backend::RouterBackend;
use super::visitor::Visitor;
use crate::server::frontend::Frontend;
use seedbed_api::ApiError;
use seedbed_api::paths::{self, escape};
use seedbed_host::task;
use seedbed_ui::{Backend as _, Fields, Visit};

/// How soon a program notices that its visitor's session has ended.
const CHECK_EVERY: Duration = Duration::from_millis(500);

/// Starts a program, and responds with the secrets of its websockets.
///
/// # Errors
/// The refusals of the API.
pub async fn start(
    frontend: Arc<Frontend>,
    visit: &Visit,
    (visitor, backend): (Visitor, RouterBackend),
) -> Result<Response, ApiError> {
    let started = seedbed_ui::terminal::start(visit).await?;
    // The program does not run before the browser has these secrets, so none runs without its entry.
    audit::record_terminal(&backend.server, &backend.caller.audit(), &started.instance).await?;
    // The API itself ends the program of a certificate that is no longer trusted.
    if visitor.has_session() {
        task::spawn(end_with_session(frontend, visitor, backend, operation_path(&started.operation)));
    }
    Ok(Json(started).into_response())
}

async fn end_with_session(frontend: Arc<Frontend>, visitor: Visitor, backend: RouterBackend, operation: String) {
    let session_ends = async {
        while visitor.is_let_in(&frontend) {
            tokio::time::sleep(CHECK_EVERY).await;
        }
    };
    let program_ends = async {
        // After a 503 the program may still run on its member.
        let wait = || backend.call(Method::GET, format!("{operation}/wait"), Value::Null);
        while wait().await.is_err_and(|error| error.status == 503) {
            tokio::time::sleep(CHECK_EVERY).await;
        }
    };
    tokio::select! {
        () = program_ends => {}
        () = session_ends => if let Err(error) = backend.call(Method::DELETE, operation.clone(), Value::Null).await {
            tracing::warn!(operation, error = %error.message, "cannot end the terminal of a session that has ended");
        },
    }
}

/// Connects the browser to a websocket of an operation. The API gets only the headers of the handshake, and no cookie.
///
/// # Errors
/// 400 for a request that is no handshake.
pub async fn socket(head: &Parts, query: &Fields, backend: RouterBackend) -> Result<Response, ApiError> {
    let no_handshake = || ApiError::bad_request("this path needs a websocket upgrade");
    let upgrade = head.extensions.get::<OnUpgrade>().cloned().ok_or_else(no_handshake)?;
    let (operation, secret) = (operation_path(query.text("operation")), escape(query.text("secret")));
    let mut request =
        Request::get(format!("{operation}/websocket?secret={secret}")).extension(backend.caller).extension(upgrade);
    for name in [CONNECTION, UPGRADE, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION] {
        request = request.header(&name, head.headers.get(&name).ok_or_else(no_handshake)?);
    }
    let request = request.body(Body::empty()).map_err(|_| no_handshake())?;
    Ok(backend.api.oneshot(request).await.unwrap_or_else(|never| match never {}))
}

fn operation_path(id: &str) -> String {
    format!("{}/{}", paths::OPERATIONS, escape(id))
}
