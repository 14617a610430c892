//! The shared certificate, which all members present to clients. The log has the certificate. Members fetch its private
//! key from each other; it is never written to the log, because joining members receive the log, too.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};

use super::member_list;
use crate::error::failed;
use crate::state::Membership;
use crate::{certificate, initial_records};
use seedbed_api::{ApiError, ClusterCertificatePut, SharedPair, internal};
use seedbed_client::{der_of, fingerprint};
use seedbed_http::connection::tls;
use seedbed_kinds::Resource as _;
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::member::id_of;
use seedbed_kinds::token::Token;
use seedbed_model::{Change, Key, Object, OrderBy as _, Spec};
use seedbed_service::access::caller::Validity;
use seedbed_service::access::credentials::Pair;
use seedbed_service::access::trust::CLUSTER_CERTIFICATE;
use seedbed_service::commit::commit_changes;
use seedbed_service::error::store_failed;
use seedbed_service::objects::records;
use seedbed_service::peers::connections::Channel;
use seedbed_service::server::ServerCore;
use seedbed_store::Store;

const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// How many members are asked at once, beginning with the leader. Each costs a TLS handshake, and one answer is enough.
const QUERIES_MAX: usize = 4;

/// Fetches the pair of the certificate in the log from another member, and uses it. Returns whether this member uses it
/// now.
///
/// # Errors
/// When the store cannot be read, or the certificate cannot be kept.
pub async fn follow(membership: &Arc<Membership>) -> Result<bool, ApiError> {
    let server = &membership.server;
    let Some(wanted) = wanted(&server.replica.store())? else { return Ok(true) };
    if server.credentials.presented().certificate == wanted {
        return Ok(true);
    }
    let pair = match server.credentials.shared_as(&wanted) {
        Some(pair) => Some(Pair::clone(&pair)),
        None => fetch_from_members(server, &wanted).await?,
    };
    let Some(pair) = pair else { return Ok(false) };
    adopt(membership, pair)?;
    tracing::info!(fingerprint = fingerprint_of(&wanted)?, "this member answers with the cluster's new certificate");
    Ok(true)
}

/// Replaces the shared certificate. Join tokens contain the fingerprint of the old one, so they are removed.
///
/// # Errors
/// When the entry cannot be committed.
pub async fn renew(membership: &Arc<Membership>, by: &str, pair: Pair) -> Result<(), ApiError> {
    let server = &membership.server;
    server.credentials.set_next(pair.clone());
    let store = server.replica.store();
    commit_changes(server, by, || {
        let list = member_list::record(&store)?;
        let (spec, mut changes) = renewal(&store, &list, &pair)?;
        changes.push(records::revised(&list, spec, Default::default()));
        Ok((vec![records::unchanged(&list)], changes))
    })
    .await?;
    adopt(membership, pair)
}

/// The record of the member list with the new certificate, and the changes that remove the join tokens.
pub fn renewal(store: &Store, list: &Object, pair: &Pair) -> Result<(Spec, Vec<Change>), ApiError> {
    let mut spec = list.spec.clone();
    spec.0.insert(CLUSTER_CERTIFICATE.to_owned(), pair.certificate.clone().into());
    let tokens = store.list(Token::KIND).map_err(store_failed)?;
    Ok((spec, tokens.into_iter().map(|token| Change::Forget { key: token.key }).collect()))
}

/// Generates a certificate and a key for all members of a cluster to share.
pub fn new_pair() -> Result<Pair, ApiError> {
    certificate::of_cluster(initial_records::hostname().as_str()).map_err(failed)
}

/// Refuses a certificate that this member cannot use.
pub fn check_pair(pair: &Pair) -> Result<(), ApiError> {
    tls::check(pair).map_err(|detail| ApiError::bad_request(format!("the certificate cannot be used: {detail}")))
}

/// Stores this pair as the cluster's, and uses it from now on.
pub fn adopt(membership: &Membership, pair: Pair) -> Result<(), ApiError> {
    let credentials = &membership.server.credentials;
    if credentials.presented().certificate != pair.certificate {
        membership.dir.set_pair("cluster", Some(&pair)).map_err(failed)?;
        credentials.set_cluster(Some(pair));
    }
    Ok(())
}

/// The shared certificate in the log; `None` outside of a cluster.
pub fn wanted(store: &Store) -> Result<Option<String>, ApiError> {
    let list = store.get(&Key::membership()).map_err(store_failed)?;
    let text = list.map(|record| record.spec.text(CLUSTER_CERTIFICATE).to_owned());
    Ok(text.filter(|text| !text.is_empty()))
}

pub(crate) fn requested_pair(server: &ServerCore, request: ClusterCertificatePut) -> Result<Option<Pair>, ApiError> {
    let ClusterCertificatePut { cluster_certificate: certificate, cluster_certificate_key: key } = request;
    if certificate.is_empty() && key.is_empty() {
        return Ok(None);
    }
    let pair = Pair { certificate, key };
    check_pair(&pair)?;
    if !der_of(&pair.certificate).is_some_and(|der| Validity::of(&der).holds(server.replica.now())) {
        return Err(ApiError::bad_request("the certificate cannot be used: it has expired, or is not valid yet"));
    }
    let own = fingerprint_of(&pair.certificate)?;
    let who = [("member", Key::MEMBER), ("client", Certificate::KIND)];
    for (word, kind) in who {
        let known = server.replica.store().list(kind).map_err(store_failed)?;
        let is_it = |object: &Object| fingerprint(object.spec.text("certificate")).is_ok_and(|print| print == own);
        if let Some(object) = known.iter().find(|object| object.key.name == own || is_it(object)) {
            let text = format!("the certificate is that of the {word} {}: the cluster needs its own", object.key.name);
            return Err(ApiError::bad_request(text));
        }
    }
    Ok(Some(pair))
}

async fn fetch_from_members(server: &ServerCore, wanted: &str) -> Result<Option<Pair>, ApiError> {
    let me = server.replica.node().name.clone();
    let (mut others, liveness) = (server.replica.members()?, server.replica.liveness());
    others.retain(|member| member.key.name != me.as_str());
    let leader = server.replica.store().leadership().borrow().leader.as_ref().map(|leader| leader.id);
    others.order_by(|it| (Some(id_of(it)) != leader, !liveness.is_reachable(&it.key.name.as_str().into())));
    let requests: Vec<_> = others.into_iter().map(|member| fetch_from(server, member)).collect();
    let mut requests = stream::iter(requests).buffer_unordered(QUERIES_MAX);
    while let Some(answer) = requests.next().await {
        if let Some(SharedPair { certificate, key }) = answer.filter(|pair| pair.certificate == wanted) {
            let pair = Pair { certificate, key };
            check_pair(&pair)?;
            return Ok(Some(pair));
        }
    }
    Ok(None)
}

async fn fetch_from(server: &ServerCore, member: Object) -> Option<SharedPair> {
    let client = server.peers.client(member.spec.text("address"), Channel::Calls).ok()?;
    let answer = client.with_timeout(QUERY_TIMEOUT).get::<SharedPair>(internal::SHARED_CERTIFICATE).await;
    answer.inspect_err(|error| tracing::debug!(member = %member.key.name, %error, "gives no certificate")).ok()
}

pub(crate) fn fingerprint_of(certificate: &str) -> Result<String, ApiError> {
    fingerprint(certificate).map_err(|error| ApiError::bad_request(error.to_string()))
}
