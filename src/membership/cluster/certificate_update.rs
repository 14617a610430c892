//! `update-certificate`: replaces the shared certificate, and takes that back unless every member that is online answers
//! with the new one. Members know each other by their own certificates, so none is ever cut off by this one.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep, timeout};

use super::shared_certificate::{renew, wanted};
use crate::state::Membership;
use seedbed_api::ApiError;
use seedbed_client::{der_of, fetch_certificate};
use seedbed_model::{MemberName, Object};
use seedbed_service::access::credentials::Pair;
use seedbed_service::server::ServerCore;

const CONNECT_LIMIT: Duration = Duration::from_secs(3);
/// How long members may take to answer with a new certificate.
const FOLLOW_LIMIT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Replaces it, and returns the members that are offline: they take it when they are back.
///
/// # Errors
/// When it cannot be committed, and when it was taken back.
pub async fn update(membership: &Arc<Membership>, by: &str, pair: Pair) -> Result<Vec<MemberName>, ApiError> {
    let server = &membership.server;
    let (before, certificate) = (Pair::clone(&server.credentials.presented()), pair.certificate.clone());
    let outcome = match renew(membership, by, pair).await {
        Ok(()) => confirm(server, &certificate).await,
        Err(error) => Err(error),
    };
    let is_stored = wanted(&server.replica.store())? == Some(certificate);
    match outcome {
        Err(error) if is_stored => {
            renew(membership, by, before).await?;
            Err(ApiError::conflict(format!("{}. The cluster has its old certificate again", error.message)))
        }
        outcome => outcome,
    }
}

/// Connects to the other members anew, as a client does, until all that are online answer with the certificate.
async fn confirm(server: &ServerCore, certificate: &str) -> Result<Vec<MemberName>, ApiError> {
    let (me, deadline) = (server.replica.node().name.clone(), Instant::now() + FOLLOW_LIMIT);
    let mut late = server.replica.members()?;
    late.retain(|member| member.key.name != me.as_str());
    loop {
        let calls: Vec<_> = late.iter().map(|member| presents(member, certificate)).collect();
        let (answers, liveness) = (join_all(calls).await, server.replica.liveness());
        let (mut failing, mut offline) = (None, Vec::new());
        for (member, answer) in std::mem::take(&mut late).into_iter().zip(answers) {
            let name = MemberName(member.key.name.clone());
            match answer {
                Some(true) => continue,
                None if !liveness.is_reachable(&name) => offline.push(name),
                Some(false) | None => failing = Some(name),
            }
            late.push(member);
        }
        let Some(failing) = failing else { return Ok(offline) };
        if Instant::now() > deadline {
            return Err(ApiError::failed(format!("{failing} does not answer with the new certificate: see its log")));
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Whether a member answers with the certificate; `None` when it does not answer.
async fn presents(member: &Object, certificate: &str) -> Option<bool> {
    let presented = timeout(CONNECT_LIMIT, fetch_certificate(member.spec.text("address"))).await.ok()?.ok()?;
    Some(der_of(&presented) == der_of(certificate))
}
