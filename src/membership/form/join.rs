//! The joining member's side of a join. The new database is prepared beside the old one, and replaces it only when the
//! cluster has committed the join. Only the cluster's log entry decides, and nothing on this side does.

use seedbed_service as service;
use seedbed_service::cluster::listen::listen_on;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout, timeout_at};

use super::super::machine;
use super::super::state_dir::DatabaseOwner;
use super::apply::limit;
use super::join_client::{self, JoinClient};
use super::join_journal::{Contacts, Prepared};
use super::part::{Endpoints, MemberFormation};
use super::{in_doubt, leftovers, preflight};
use crate::error::failed;
use crate::state::Membership;
use seedbed_api::joining::{JoinPlacement, JoinPreflight, JoinPreview};
use seedbed_api::{ApiError, InitOutcome, InitReply, JoinCommit, JoinEnd, JoinOffer, JoinRequest, JoinUndo, internal};
use seedbed_host::task;
use seedbed_kinds::server::TRUST_PASSWORD;
use seedbed_kinds::{self as kinds, Export, records};
use seedbed_model::{
    ClusterState, Code, ConditionState, Desired, Key, MemberName, Object, Phase, PlacementPhase, ReadSet, Revision,
    suggest,
};
use seedbed_service::{Failpoint, ServerCore, store_failed};

const COMMIT_LIMIT: Duration = Duration::from_secs(50);
const UNDO_LIMIT: Duration = Duration::from_secs(5);
/// How long the cluster's state may take to arrive after the commit, before the cluster is asked for the outcome.
const ARRIVE_LIMIT: Duration = Duration::from_secs(2);
/// How long the client that requested the join waits for its outcome; the daemon waits for ever.
const DECIDE_LIMIT: Duration = Duration::from_secs(20);

/// Joins, or leaves both sides as they were. Only the leftovers of an earlier membership may have been set aside.
pub async fn join(
    membership: &Arc<Membership>,
    part: &MemberFormation,
    endpoints: &Endpoints,
    desired: Desired,
    timeout_ms: Option<u64>,
) -> Result<InitReply, ApiError> {
    let server = &membership.server;
    let (contact, request, preview) = examine(server, part, endpoints, desired).await?;
    let JoinPreview { preflight: JoinPreflight { findings, .. }, placements } = preview;
    let offer =
        if findings.is_empty() { contact.request_offer(&request).await } else { Err(preflight::refusal(findings)) };
    let outcome = match offer {
        Ok(offer) => enter(membership, &contact, request, offer, &placements).await,
        Err(error) => Err(error),
    };
    if let Err(error) = outcome {
        if server.undecided.borrow().is_none() {
            listen_as_before(server).await?;
        }
        return Err(error);
    }
    server.replica.store().sync().await.map_err(store_failed)?;
    settle(server, "has joined", limit(timeout_ms)).await?;
    let revision = Some(*server.replica.store().applied().borrow());
    Ok(InitReply { outcome: InitOutcome::Joined, server_name: part.name.clone(), revision })
}

/// The preflight check alone.
pub async fn dry_run(
    server: &ServerCore,
    part: &MemberFormation,
    endpoints: &Endpoints,
    desired: Desired,
) -> Result<JoinPreflight, ApiError> {
    let (_, _, preview) = examine(server, part, endpoints, desired).await?;
    listen_as_before(server).await?;
    Ok(preview.preflight)
}

/// Finds all that prevents the join, there and here. The port is tried by opening it, and stays open.
async fn examine(
    server: &ServerCore,
    part: &MemberFormation,
    endpoints: &Endpoints,
    desired: Desired,
) -> Result<(JoinClient, JoinRequest, JoinPreview), ApiError> {
    refuse_if_not_empty(server)?;
    let (contact, request, mut preview) = preview(server, part, endpoints, desired).await?;
    let lacking = preflight::check(&server.services(), &part.name, &preview.placements).await;
    preview.preflight.findings.extend(lacking);
    let own = request.desired.objects.get(&Key::server()).map(|server| server.of(&part.name)).unwrap_or_default();
    if let Err(error) = listen_on(server, &own).await {
        preview.preflight.findings.push(Code::JoinerLacks.error(error.message));
    }
    Ok((contact, request, preview))
}

/// Asks the cluster what the join would lead to.
pub async fn preview(
    server: &ServerCore,
    part: &MemberFormation,
    endpoints: &Endpoints,
    desired: Desired,
) -> Result<(JoinClient, JoinRequest, JoinPreview), ApiError> {
    let (identity, certificate) = (server.credentials.identity()?, &server.credentials.server().certificate);
    let contact = join_client::reach(endpoints, (&part.name, &server.passwords), &identity, certificate).await?;
    let request = request(server, part, desired, &contact);
    let preview = contact.client.post(internal::JOIN_PREVIEW, &request).await.map_err(join_client::refused)?;
    Ok((contact, request, preview))
}

async fn listen_as_before(server: &ServerCore) -> Result<(), ApiError> {
    listen_on(server, &service::configuration(&server.replica, &server.replica.node().name)?).await
}

fn request(server: &ServerCore, part: &MemberFormation, mut desired: Desired, contact: &JoinClient) -> JoinRequest {
    // The password is proven and never sent, and the cluster does not compare it.
    if let Some(declared) = desired.objects.get_mut(&Key::server()) {
        let mut config = declared.spec.config();
        config.remove(TRUST_PASSWORD);
        declared.spec.set_config(&config);
    }
    JoinRequest {
        server_name: part.name.clone(),
        address: part.address.clone(),
        certificate: server.credentials.server().certificate.clone(),
        proof: contact.proof.clone(),
        desired,
        architecture: machine::environment().architectures.into_iter().next().unwrap_or_default(),
        version: service::Release::running().version.clone(),
        schema: service::Release::running().level.0,
        api_extensions: service::EXTENSIONS.count,
        extensions_digest: service::EXTENSIONS.digest.clone(),
        failure_domain: part.declared.failure_domain.clone(),
    }
}

/// The objects of a standalone server that joining would lose.
pub fn own_objects(state: &ClusterState) -> Vec<Key> {
    // The initial records are no loss, and the cluster has its own trusted certificates.
    let is_lost = |key: &&Key| match kinds::of(key) {
        Some(kind) => kind.handling().export == Export::Always && !kind.is_permanent(key),
        None => records::find(key.kind.as_str()).is_none(),
    };
    state.objects.keys().filter(is_lost).cloned().collect()
}

/// Refuses to join when this member has objects of its own, which would be lost.
fn refuse_if_not_empty(server: &ServerCore) -> Result<(), ApiError> {
    let state = server.replica.store().state().map_err(store_failed)?;
    let kept: Vec<String> = own_objects(&state).iter().map(Key::to_string).collect();
    if kept.is_empty() {
        return Ok(());
    }
    Err(ApiError::bad_request(format!(
        "this member has objects of its own, which joining would lose: {}; delete them first",
        kept.join(", ")
    )))
}

/// Continues after the offer: writes the journal, asks the cluster to commit, and learns the outcome.
async fn enter(
    membership: &Arc<Membership>,
    contact: &JoinClient,
    request: JoinRequest,
    offer: JoinOffer,
    placements: &[JoinPlacement],
) -> Result<(), ApiError> {
    let server = &membership.server;
    server.crash.at(Failpoint::Offered);
    let prepared = prepared(&request, offer);
    let undo = JoinUndo { id: prepared.owner.id, server_name: prepared.contacts.name.clone() };
    if let Err(error) = follow(membership, &prepared, placements).await {
        let client = contact.client.with_timeout(UNDO_LIMIT);
        if let Err(undone) = client.post::<JoinEnd>(internal::JOIN_UNDO, &undo).await {
            tracing::warn!(error = %undone, "the cluster could not be told that the join failed; it removes the record automatically");
        }
        in_doubt::move_out(membership).await?;
        return Err(error);
    }
    let commit = JoinCommit { id: prepared.owner.id, request };
    let client = contact.client.with_timeout(COMMIT_LIMIT);
    let committed = client.post::<Revision>(internal::JOIN_COMMIT, &commit).await.map_err(join_client::refused);
    // After a success the cluster's state is on its way. After an error it is unknown what was committed.
    let wait_max = if committed.is_ok() { ARRIVE_LIMIT } else { Duration::ZERO };
    let end = timeout(DECIDE_LIMIT, in_doubt::end(server, &prepared, Instant::now() + wait_max)).await;
    match end {
        Ok(Some(end)) => {
            in_doubt::conclude(membership, &prepared, end).await?;
            match (end, committed) {
                (JoinEnd::Member, _) => Ok(()),
                (JoinEnd::Undone, Err(error)) => Err(error),
                (JoinEnd::Undone, Ok(_)) => Err(ApiError::conflict("this member was removed again at once")),
            }
        }
        Ok(None) => Err(ApiError::unavailable("the daemon is shutting down; the join continues at its next start")),
        Err(_) => {
            let text = in_doubt::waits_for(&prepared);
            server.undecided.send_replace(Some(text.clone()));
            let membership = Arc::clone(membership);
            task::spawn(async move { in_doubt::resume(&membership).await });
            Err(ApiError::unavailable(text))
        }
    }
}

fn prepared(request: &JoinRequest, offer: JoinOffer) -> Prepared {
    let own = request.desired.objects.get(&Key::server()).map(|server| server.of(&request.server_name));
    let listen = own.map(|own| service::listen_keys(&own)).unwrap_or_default();
    let (address, name) = (request.address.clone(), Some(request.server_name.clone()));
    Prepared {
        owner: DatabaseOwner { id: offer.id, address, name, listen: listen.clone() },
        contacts: Contacts { name: request.server_name.clone(), listen, members: offer.members },
    }
}

/// Records that the join may be committed from now on, and opens the store that answers as the new member.
async fn follow(
    membership: &Arc<Membership>,
    prepared: &Prepared,
    placements: &[JoinPlacement],
) -> Result<(), ApiError> {
    let server = &membership.server;
    let cleared = leftovers::set_aside(&server.host, &prepared.contacts.name, prepared.owner.id, placements).await;
    cleared.map_err(service::machine::failed)?;
    membership.dir.prepare(prepared).map_err(failed)?;
    server.crash.at(Failpoint::Prepared);
    in_doubt::stand_by(membership, prepared).await?;
    server.crash.at(Failpoint::Following);
    Ok(())
}

/// Waits until this member has created all its objects. Other members that are away delay nothing.
///
/// # Errors
/// The missing objects. The member has joined all the same: `done` says what has succeeded before.
pub async fn settle(server: &ServerCore, done: &str, limit: Duration) -> Result<(), ApiError> {
    let node = server.replica.node();
    let (mut applied, deadline) = (node.store.applied(), Instant::now() + limit);
    loop {
        applied.borrow_and_update();
        let state = node.store.part(&|_| ReadSet { placed: true, ..ReadSet::default() }).map_err(store_failed)?;
        let left: Vec<&Object> = state.objects.values().filter(|object| is_awaited(object, &node.name)).collect();
        let faults: Vec<String> = left.iter().filter_map(|object| fault(object, &node.name)).collect();
        if faults.len() == left.len() && !left.iter().any(|object| is_retried_soon(object, &node.name)) {
            return if left.is_empty() { Ok(()) } else { Err(without(&node.name, done, &faults)) };
        }
        if !matches!(timeout_at(deadline, applied.changed()).await, Ok(Ok(()))) {
            let names: Vec<String> =
                left.iter().map(|object| fault(object, &node.name).unwrap_or_else(|| object.key.to_string())).collect();
            return Err(without(&node.name, done, &names));
        }
    }
}

/// The error for missing objects, as `seedbed status` reports them.
fn without(me: &MemberName, done: &str, missing: &[String]) -> ApiError {
    let missing = missing.join("; ");
    ApiError::new(
        504,
        format!(
            "{me} {done}, but some of its objects are not there yet, and are tried again: {missing}; see {}",
            suggest!("status")
        ),
    )
}

/// Whether the member still has to create the object, or has failed to.
fn is_awaited(object: &Object, me: &MemberName) -> bool {
    let placement = object.placements.get(me).filter(|_| object.phase != Phase::Pending);
    placement.is_some_and(|own| own.observed < object.generation || own.phase == PlacementPhase::Errored)
}

/// Whether the last failure may pass by itself.
fn is_retried_soon(object: &Object, me: &MemberName) -> bool {
    object.placements.get(me).is_some_and(|own| own.condition.state == ConditionState::Reconciling)
}

fn fault(object: &Object, me: &MemberName) -> Option<String> {
    let own = object.placements.get(me).filter(|own| own.observed == object.generation)?;
    Some(format!("{} on {me}: {}", object.key, own.condition.message))
}
