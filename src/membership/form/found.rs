//! Decides whether the first member of a list forms the cluster or joins it. It asks all others, because there must
//! never be two clusters of one list. Its own empty database proves nothing: its disk may be new.

use std::io::ErrorKind;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::part::{Credential, Endpoints, FormationRequest, List};
use seedbed_api::{ApiError, JoinChallenge, internal};
use seedbed_client::{Client, Identity, fetch_certificate};
use seedbed_model::MemberName;

const CONNECT_LIMIT: Duration = Duration::from_secs(2);
const ANSWER_LIMIT: Duration = Duration::from_secs(3);

/// The state of another member of the list.
enum OtherMember {
    /// It is in a cluster.
    Clustered,
    /// It is in no cluster, or its port is closed: a daemon without a cluster has no port.
    Alone,
    /// Unknown, with the reason.
    Unknown(String),
}

/// Decides what the first member of a list does. With `is_new`, members that do not answer count as standalone.
///
/// # Errors
/// When the state of a member is unknown, or when the cluster exists and this member has no credential for it.
pub async fn decide(list: List, is_new: bool, identity: &Identity) -> Result<FormationRequest, ApiError> {
    let List { others, known, password } = list;
    let found = join_all(others.iter().map(|(_, address)| probe(address, identity))).await;
    let found: Vec<(&(MemberName, String), OtherMember)> = others.iter().zip(found).collect();
    let clustered = found.iter().filter(|(_, found)| matches!(found, OtherMember::Clustered));
    let clustered: Vec<&(MemberName, String)> = clustered.map(|(other, _)| *other).collect();
    if !clustered.is_empty() {
        refuse_beside(&clustered, is_new, password.is_empty())?;
        let addresses = clustered.into_iter().map(|(_, address)| address.clone()).collect();
        return Ok(FormationRequest::Join(Endpoints {
            addresses,
            known,
            credential: Credential::Password(password),
            founder: None,
        }));
    }
    let unknown = found.iter().filter_map(|((name, _), found)| match found {
        OtherMember::Unknown(why) => Some(format!("{name} gives no answer ({why})")),
        OtherMember::Clustered | OtherMember::Alone => None,
    });
    let unknown: Vec<String> = unknown.collect();
    if is_new || unknown.is_empty() {
        return Ok(FormationRequest::Bootstrap);
    }
    Err(ApiError::unavailable(format!(
        "this member is the first of the list and forms its cluster, unless that exists already: {}; nothing was \
         changed. Try again when they answer. If the cluster has never existed: seedbed init --preseed --new-cluster FILE",
        unknown.join(", ")
    )))
}

fn refuse_beside(clustered: &[&(MemberName, String)], is_new: bool, is_locked_out: bool) -> Result<(), ApiError> {
    let names: Vec<&str> = clustered.iter().map(|(name, _)| name.as_str()).collect();
    let names = names.join(", ");
    let formed = if clustered.len() == 1 { "is in a cluster" } else { "are in a cluster" };
    if is_new {
        return Err(ApiError::conflict(format!(
            "{names} {formed} already: no second one is formed from this list; without --new-cluster this member joins"
        )));
    }
    if is_locked_out {
        return Err(ApiError::conflict(format!(
            "{names} {formed} already: to let this member join it, add cluster_password, or cluster_token from \
             `seedbed cluster add`"
        )));
    }
    Ok(())
}

async fn probe(address: &str, identity: &Identity) -> OtherMember {
    match timeout(CONNECT_LIMIT, TcpStream::connect(address)).await {
        Ok(Ok(_)) => {}
        Ok(Err(cause)) if cause.kind() == ErrorKind::ConnectionRefused => return OtherMember::Alone,
        Ok(Err(cause)) => return OtherMember::Unknown(cause.to_string()),
        Err(_) => return OtherMember::Unknown(format!("{address} does not answer")),
    }
    let challenge = async {
        let certificate = fetch_certificate(address).await?;
        Client::https(address, &certificate, Some(identity))?.get::<JoinChallenge>(internal::JOIN_CHALLENGE).await
    };
    match timeout(ANSWER_LIMIT, challenge).await {
        Ok(Ok(JoinChallenge { enabled: true, .. })) => OtherMember::Clustered,
        Ok(Ok(JoinChallenge { enabled: false, .. })) => OtherMember::Alone,
        Ok(Err(error)) => OtherMember::Unknown(error.to_string()),
        Err(_) => OtherMember::Unknown(format!("{address} does not answer")),
    }
}
