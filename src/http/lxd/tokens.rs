//! `POST /1.0/cluster/members`: join tokens.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;
use serde::Deserialize;

use crate::http::server::response::{ApiResponse, ApiResult};
use crate::kinds::token::TokenSpec;
use crate::model::{MemberName, Timestamp};
use crate::service::access::caller::Caller;
use crate::service::access::secrets;
use crate::service::access::tokens::{addresses, changes_for, check_name, expiry_ms, hash, operation};
use crate::service::commit::commit_changes;
use crate::service::server::Server;
use crate::service::wire::parse;

#[derive(Deserialize)]
struct TokenRequest {
    server_name: MemberName,
}

/// `POST /1.0/cluster/members`: makes a token for a new member. It replaces an older one for the same name, and expired
/// tokens are removed.
pub async fn add(State(server): State<Arc<Server>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let TokenRequest { server_name } = parse(&body)?;
    let secret = secrets::random()?;
    let spec = TokenSpec {
        operation: uuid::Uuid::new_v4().to_string(),
        member: server_name.clone(),
        client: None,
        secret_hash: hash(&secret),
        created_at: server.replica.now(),
        expires_at: Timestamp(server.replica.now().0 + expiry_ms(&server.replica)?),
        addresses: addresses(&server.replica)?,
        unknown: Default::default(),
    };
    commit_changes(&server, &caller.audit(), || {
        check_name(&server.replica, &server_name)?;
        changes_for(&server.replica, &spec)
    })
    .await?;
    // The event has no secret.
    server.events.operation(&operation(&server, &spec, "")?, None);
    ApiResponse::operation(&operation(&server, &spec, &secret)?)
}
