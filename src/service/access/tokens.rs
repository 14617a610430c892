//! Tokens of members and clients. The cluster stores their hashes, every member shows them as operations, and a committed
//! join consumes its token.

use std::time::Duration;

use data_encoding::HEXLOWER;
use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};
use tokio::time::{Instant, timeout_at};

use super::secrets::is_same;
use crate::cluster::configuration::configuration;
use crate::commit::{Changes, commit_changes};
use crate::error::store_failed;
use crate::events::rfc3339;
use crate::objects::records;
use crate::replica::Replica;
use crate::server::ServerCore;
use seedbed_api::{ApiError, Operation, OperationClass, OperationStatus};
use seedbed_kinds::records::vacancy::Vacancy;
use seedbed_kinds::tables::value::read_expiry_ms;
use seedbed_kinds::token::{Token, TokenSpec, admits};
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{Change, CollectMap as _, Key, MemberName, Object, suggest};

/// The kind of its records.
const KIND: &str = Token::KIND;

/// The largest number of unused tokens. More than that are the work of a script that went wrong.
const TOKENS_MAX: usize = 100;

/// Expiry makes no entry in the log, so a wait for the end of a token polls.
const EXPIRY_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The changes that store a new token, and remove the one that it replaces and those that have expired.
pub fn changes_for(replica: &Replica, spec: &TokenSpec) -> Result<Changes, ApiError> {
    // There is one token for each member: of two concurrent requests one is refused and decided again.
    let key = Key::new(KIND, if spec.client.is_some() { spec.operation.as_str() } else { spec.member.as_str() });
    let all = replica.store().list(KIND).map_err(store_failed)?;
    // A token of format 0 is not named after its member.
    let is_replaced = |old: &TokenSpec| spec.client.is_none() && old.client.is_none() && old.member == spec.member;
    let is_obsolete = |old: &TokenSpec| old.expires_at < spec.created_at || is_replaced(old);
    let mut good = 0;
    let (mut expect, mut changes) = (vec![records::absent(&key)], Vec::new());
    for token in &all {
        if token.key == key {
            expect[0] = records::unchanged(token);
        } else if is_obsolete(&records::typed(token)?) {
            expect.push(records::unchanged(token));
            changes.push(Change::Forget { key: token.key.clone() });
        } else {
            good += 1;
        }
    }
    if good >= TOKENS_MAX {
        let text = format!("{TOKENS_MAX} join tokens are unused: revoke some ({})", suggest!("cluster revoke-token"));
        return Err(ApiError::conflict(text));
    }
    changes.push(records::record(key.clone(), records::validated(&key, records::spec_of(spec)?)?));
    Ok((expect, changes))
}

/// The valid tokens as operations, as LXD shows them. The secret is only in the response to the request that made the
/// token: the cluster does not store it.
pub fn operations(server: &ServerCore) -> Result<Vec<Operation>, ApiError> {
    let specs = server.replica.store().list(KIND).map_err(store_failed)?;
    let specs: Vec<TokenSpec> = specs.iter().map(records::typed).collect::<Result<_, _>>()?;
    let now = server.replica.now();
    specs.iter().filter(|spec| spec.expires_at >= now).map(|spec| operation(server, spec, "")).collect()
}

/// The operation of a token; `None` when the id belongs to no token.
pub fn find_operation(server: &ServerCore, id: &str) -> Result<Option<Operation>, ApiError> {
    Ok(operations(server)?.into_iter().find(|operation| operation.id == id))
}

/// Waits until the token is used, revoked or expired, for at most this many seconds.
pub async fn wait(server: &ServerCore, token: Operation, seconds: Option<u64>) -> Result<Operation, ApiError> {
    let mut changes = server.replica.store().changes(&[KIND]);
    let deadline = Instant::now() + Duration::from_secs(seconds.unwrap_or(u64::MAX).min(u32::MAX.into()));
    while find_operation(server, &token.id)?.is_some() {
        match timeout_at(deadline.min(Instant::now() + EXPIRY_POLL_INTERVAL), changes.changed()).await {
            Ok(Err(_)) => return Ok(token),
            Err(_) if Instant::now() >= deadline => return Ok(token),
            Ok(Ok(())) | Err(_) => {}
        }
    }
    let status = OperationStatus::Success;
    Ok(Operation { status: status.word().to_owned(), status_code: status, may_cancel: false, ..token })
}

/// Revokes the token of this operation. Returns false when there is none.
pub async fn revoke(server: &ServerCore, operation: &str, by: &str) -> Result<bool, ApiError> {
    let revoked = commit_changes(server, by, || {
        let all = server.replica.store().list(KIND).map_err(store_failed)?;
        let Some(token) = all.into_iter().find(|token| token.spec.text("operation") == operation) else {
            return Ok(Changes::default());
        };
        Ok((vec![records::unchanged(&token)], vec![Change::Forget { key: token.key }]))
    });
    Ok(revoked.await?.is_some())
}

pub fn operation(server: &ServerCore, spec: &TokenSpec, secret: &str) -> Result<Operation, ApiError> {
    Ok(Operation {
        id: spec.operation.clone(),
        class: OperationClass::Token,
        description: "Executing operation".to_owned(),
        created_at: rfc3339(spec.created_at),
        updated_at: rfc3339(spec.created_at),
        status: OperationStatus::Running.word().to_owned(),
        status_code: OperationStatus::Running,
        resources: Some([("cluster".to_owned(), json!([]))].into_iter().collect_map()),
        metadata: Some(metadata(server, spec, secret)?),
        may_cancel: true,
        err: String::new(),
        location: server.replica.node().name.0.clone(),
    })
}

/// The token with this secret, if it is for this member and has not expired.
pub fn find(replica: &Replica, member: &MemberName, secret: &str) -> Result<Object, ApiError> {
    let wanted = hash(secret);
    for token in replica.store().list(KIND).map_err(store_failed)? {
        let spec: TokenSpec = records::typed(&token)?;
        if spec.client.is_some() || !is_same(spec.secret_hash.as_bytes(), wanted.as_bytes()) {
            continue;
        }
        if !admits(spec.member.as_str(), member.as_str()) {
            let text = format!("the token is for a member named {}, not {member}", spec.member);
            return Err(ApiError::forbidden_because(text));
        }
        if spec.member != *member && replica.store().get(&Vacancy::key(member)).map_err(store_failed)?.is_some() {
            let text =
                format!("{member} is kept for a replacement, which needs the token of `seedbed cluster replace`");
            return Err(ApiError::forbidden_because(text));
        }
        if spec.expires_at < replica.now() {
            let text = "the token has expired: make a new one with `seedbed cluster add`";
            return Err(ApiError::forbidden_because(text));
        }
        return Ok(token);
    }
    let text = "the token is not known: it was used, revoked or replaced; make a new one with `seedbed cluster add`";
    Err(ApiError::forbidden_because(text))
}

/// The changes that take one use of the token of this operation.
///
/// # Errors
/// 403 when it is gone.
pub fn consume(replica: &Replica, operation: &str) -> Result<Changes, ApiError> {
    let all = replica.store().list(KIND).map_err(store_failed)?;
    let Some(token) = all.iter().find(|token| token.spec.text("operation") == operation) else {
        return Err(ApiError::forbidden_because("the token was used up or revoked during this join"));
    };
    let spec: TokenSpec = records::typed(token)?;
    let change = match spec.further_uses.checked_sub(1) {
        Some(further_uses) => {
            records::record(token.key.clone(), records::spec_of(&TokenSpec { further_uses, ..spec })?)
        }
        None => Change::Forget { key: token.key.clone() },
    };
    Ok((vec![records::unchanged(token)], vec![change]))
}

pub fn check_name(replica: &Replica, name: &MemberName) -> Result<(), ApiError> {
    if !replica.is_clustered()? {
        return Err(ApiError::bad_request("Clustering isn't enabled"));
    }
    if name.as_str().is_empty() {
        return Err(ApiError::bad_request("ServerName must be provided"));
    }
    // A pattern is valid when it admits a valid name.
    let example = name.as_str().strip_suffix('*').map_or_else(|| name.0.clone(), |prefix| format!("{prefix}a"));
    if let Some(fault) = kinds::tables::value::member_name_fault(&example) {
        return Err(ApiError::bad_request(format!("`{name}` cannot name a member: {fault}")));
    }
    if replica.store().get(&Key::member(name)).map_err(store_failed)?.is_some() {
        return Err(ApiError::conflict(format!("The cluster already has a member with name: {name}")));
    }
    Ok(())
}

fn metadata(server: &ServerCore, spec: &TokenSpec, secret: &str) -> Result<Map<String, Value>, ApiError> {
    let fingerprint = server.credentials.fingerprint()?;
    let mut text = json!({
        "secret": secret,
        "fingerprint": fingerprint,
        "addresses": spec.addresses,
        "expiresAt": rfc3339(spec.expires_at),
    });
    match &spec.client {
        Some(client) => text["request"] = json!(client),
        None => {
            text["serverName"] = json!(spec.member);
            text["uses"] = json!(spec.further_uses.saturating_add(1));
        }
    }
    match text {
        Value::Object(map) => Ok(map),
        _ => Ok(Map::new()),
    }
}

/// The addresses of the members that are online: a joiner tries them.
pub fn addresses(replica: &Replica) -> Result<Vec<String>, ApiError> {
    let me = replica.node().name.clone();
    let liveness = replica.liveness();
    let members = replica.members()?;
    let answers = |name: &str| name == me.as_str() || liveness.is_reachable(&MemberName::from(name));
    let online = members.iter().filter(|member| answers(&member.key.name));
    Ok(online.map(|member| member.spec.text("address").to_owned()).collect())
}

pub fn expiry_ms(replica: &Replica) -> Result<i64, ApiError> {
    let config = configuration(replica, &replica.node().name)?;
    let text = config.value("cluster.join_token_expiry").unwrap_or("3H");
    // Nobody could use a token that expires at once.
    Ok(read_expiry_ms(text).filter(|expiry_ms| *expiry_ms > 0).unwrap_or(60_000))
}

pub fn hash(secret: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(secret.as_bytes()))
}
