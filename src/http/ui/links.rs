//! `/1.0/seedbed/ui-links`: links that open the page of this member.

use std::sync::Arc;

use axum::extract::State;
use axum::routing::post;
use axum::{Extension, Router};
use tokio::time::Instant;

use super::sessions::LINK_TIME;
use crate::server::frontend::Frontend;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, UiLink, paths};
use seedbed_model::{is_wildcard, split_address};
use seedbed_service::access::caller::Caller;
use seedbed_service::access::client_tokens;
use seedbed_service::server::ServerCore;
use seedbed_service::{HTTPS_ADDRESS, configuration};
use seedbed_ui::links::SIGN_IN;

/// The route.
pub fn routes() -> Router<Arc<Frontend>> {
    Router::new().route(paths::UI_LINKS, post(issue).delete(revoke))
}

async fn issue(State(frontend): State<Arc<Frontend>>, Extension(caller): Extension<Caller>) -> ApiResult {
    let server = &frontend.server;
    if !matches!(caller, Caller::Local { .. } | Caller::Client { .. }) {
        return Err(ApiError::forbidden());
    }
    let address = address(server).await?;
    ApiResponse::of(&UiLink {
        url: format!("https://{address}{SIGN_IN}?secret={}", frontend.sessions.link(caller, Instant::now())?),
        expires_in_seconds: LINK_TIME.as_secs(),
        fingerprint: server.credentials.fingerprint()?,
    })
}

async fn revoke(State(frontend): State<Arc<Frontend>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    frontend.sessions.end_all();
    ApiResponse::done()
}

/// Where a browser reaches this member, with the port: its default is not that of browsers.
async fn address(server: &ServerCore) -> Result<String, ApiError> {
    let name = server.replica.node().name.clone();
    let config = configuration(&server.replica, &name)?;
    let named = config.value(HTTPS_ADDRESS).filter(|it| split_address(it).is_some_and(|(host, _)| !is_wildcard(host)));
    let address = match named {
        Some(address) => address.to_owned(),
        None if server.replica.is_clustered()? => server.replica.member(&name)?.spec.text("address").to_owned(),
        None => client_tokens::addresses(server, &config).await?.into_iter().next().unwrap_or_default(),
    };
    let found = split_address(&address).filter(|(host, _)| !host.is_empty());
    let (host, port) =
        found.ok_or_else(|| ApiError::bad_request(format!("name an address in {HTTPS_ADDRESS} first")))?;
    let (host, port) = (host.trim_matches(['[', ']']), port.unwrap_or(client_tokens::PORT));
    Ok(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}
