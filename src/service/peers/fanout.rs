//! Requests to all members in parallel.

use std::time::Duration;

use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::connections::Channel;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_model::MemberName;

/// The responses of all members in the order of their names. The text says why there is none.
pub type Answers<T> = Vec<(MemberName, Result<T, String>)>;

/// Sends `GET path` to all other members that are online. `here` computes the response of this member.
///
/// # Errors
/// When the members cannot be read.
pub async fn get<T: DeserializeOwned>(
    server: &ServerCore,
    path: &str,
    limit: Duration,
    here: impl Future<Output = Result<T, ApiError>>,
) -> Result<Answers<T>, ApiError> {
    send(server, &[], path, None, limit, here).await
}

/// The same with `POST path` and a body.
///
/// # Errors
/// When the members cannot be read.
pub async fn post<T: DeserializeOwned>(
    server: &ServerCore,
    path: &str,
    body: Value,
    limit: Duration,
    here: impl Future<Output = Result<T, ApiError>>,
) -> Result<Answers<T>, ApiError> {
    send(server, &[], path, Some(body), limit, here).await
}

/// Like [`get`], but of the other members only these are asked; all if there are none.
///
/// # Errors
/// When the members cannot be read.
pub async fn get_of<T: DeserializeOwned>(
    server: &ServerCore,
    only: &[String],
    path: &str,
    limit: Duration,
    here: impl Future<Output = Result<T, ApiError>>,
) -> Result<Answers<T>, ApiError> {
    send(server, only, path, None, limit, here).await
}

async fn send<T: DeserializeOwned>(
    server: &ServerCore,
    only: &[String],
    path: &str,
    body: Option<Value>,
    limit: Duration,
    here: impl Future<Output = Result<T, ApiError>>,
) -> Result<Answers<T>, ApiError> {
    let me = server.replica.node().name.clone();
    let liveness = server.replica.liveness();
    let mut others = server.replica.members()?;
    others.retain(|member| member.key.name != me.as_str() && (only.is_empty() || only.contains(&member.key.name)));
    let body = body.as_ref();
    let requests = others.into_iter().map(|member| {
        let (name, address) = (MemberName(member.key.name.clone()), member.spec.text("address").to_owned());
        let is_reachable = liveness.is_reachable(&name);
        async move {
            if !is_reachable {
                return (name, Err("it is offline".to_owned()));
            }
            let client = server.peers.client(&address, Channel::Calls).map(|client| client.with_timeout(limit));
            let answer = match (client, body) {
                (Ok(client), None) => client.get::<T>(path).await.map_err(|error| error.to_string()),
                (Ok(client), Some(body)) => client.post::<T>(path, body).await.map_err(|error| error.to_string()),
                (Err(error), _) => Err(error.message),
            };
            (name, answer)
        }
    });
    let (own, mut answers) = tokio::join!(here, join_all(requests));
    answers.push((me, own.map_err(|error| error.message)));
    answers.sort_by(|(one, _), (other, _)| one.cmp(other));
    Ok(answers)
}
