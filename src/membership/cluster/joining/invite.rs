//! Makes join tokens.

use std::sync::Arc;

use super::replace;
use crate::state::Membership;
use seedbed_api::joining::JoinTokenPost;
use seedbed_api::{ApiError, Operation};
use seedbed_kinds::token::{TokenSpec, is_pattern};
use seedbed_model::Timestamp;
use seedbed_service::access::caller::Caller;
use seedbed_service::access::{secrets, tokens};
use seedbed_service::commit::commit_changes;

const EXPIRY_MS_MAX: i64 = 366 * 86_400_000;

/// Makes a token. It replaces an older one for the same name, and only the returned operation has its secret.
///
/// # Errors
/// What is wrong with the request, and why a member cannot be replaced.
pub async fn invite(
    membership: &Arc<Membership>,
    caller: &Caller,
    request: &JoinTokenPost,
) -> Result<Operation, ApiError> {
    let server = &membership.server;
    let (replica, name) = (&server.replica, &request.server_name);
    let further_uses = further_uses(request)?;
    let expiry_ms = match request.expiry_ms.map(i64::try_from) {
        None => tokens::expiry_ms(replica)?,
        Some(Ok(expiry_ms @ 1..=EXPIRY_MS_MAX)) => expiry_ms,
        Some(_) => return Err(ApiError::bad_request("the expiry of a token must be above 0, and a year at most")),
    };
    if request.replace {
        replace::vacate(membership, caller, name).await?;
    }
    let secret = secrets::random()?;
    let spec = TokenSpec {
        operation: uuid::Uuid::new_v4().to_string(),
        member: name.clone(),
        client: None,
        secret_hash: tokens::hash(&secret),
        further_uses,
        created_at: replica.now(),
        expires_at: Timestamp(replica.now().0.saturating_add(expiry_ms)),
        addresses: tokens::addresses(replica)?,
        unknown: Default::default(),
    };
    commit_changes(server, &caller.audit(), || {
        tokens::check_name(replica, name)?;
        tokens::changes_for(replica, &spec)
    })
    .await?;
    // The event has no secret.
    server.events.operation(&tokens::operation(server, &spec, "")?, None);
    tokens::operation(server, &spec, &secret)
}

fn further_uses(request: &JoinTokenPost) -> Result<u32, ApiError> {
    match request.uses.unwrap_or(1) {
        0 => Err(ApiError::bad_request("a token needs at least one use")),
        2.. if !is_pattern(request.server_name.as_str()) => Err(ApiError::bad_request(
            "a token for several members needs a pattern for their names, such as 'web-*' or '*'",
        )),
        uses => Ok(uses - 1),
    }
}
