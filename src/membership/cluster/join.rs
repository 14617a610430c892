//! The leader's part of a join. One log entry makes the joiner a member, and it is the only commit point. Before that
//! everything is undone after a failure: by the joiner, by the failing step itself, or by the leader's loop when the
//! joiner is silent.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::admission;
use super::removal;
use crate::state::Membership;
use seedbed_api::{ApiError, JoinEnd, JoinOffer, JoinProof, JoinRequest, PeerInfo};
use seedbed_client::fingerprint;
use seedbed_kinds as kinds;
use seedbed_kinds::member::{Member, id_of};
use seedbed_kinds::records::join_password::JoinPassword;
use seedbed_kinds::secrets::placeholder::DUMPED;
use seedbed_model::{
    Change, Key, Level, MemberId, MemberName, Object, Phase, PlacementPolicy, Put, Secret, Stage, Write, suggest,
};
use seedbed_service::access::caller::Caller;
use seedbed_service::access::key_derivation::Requester;
use seedbed_service::access::password;
use seedbed_service::access::tokens;
use seedbed_service::cluster::configuration::configuration;
use seedbed_service::commit::{Changes, Consistency, Decision, commit, commit_once, entry};
use seedbed_service::error::store_failed;
use seedbed_service::failpoints::Failpoint;
use seedbed_service::objects::records;
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;
use seedbed_store::{Peer, Store};

/// The refusal for a joiner with a password.
pub const NO_PASSWORD: &str = "the cluster has no trust password: get a token there with `seedbed cluster add NAME`";

/// Undoes a join unless it was committed, and returns which of the two it is. Both outcomes are final. `may` tells by
/// the record whether the join belongs to the caller; for others it counts as undone.
pub async fn undo_unless_committed(
    server: &ServerCore,
    id: MemberId,
    may: impl Fn(&Object) -> bool + Sync,
) -> Result<JoinEnd, ApiError> {
    let mut decision = || Decision::of(decide_end(&server.replica, id, &may));
    let (revision, end) = commit(server, Consistency::Linearizable, &mut decision).await?;
    if revision.is_some() {
        server.trust.refresh(&server.replica.store());
    }
    Ok(end)
}

fn decide_end(replica: &Replica, id: MemberId, may: &dyn Fn(&Object) -> bool) -> Result<(Write, JoinEnd), ApiError> {
    let records = replica.store().list(Key::MEMBER).map_err(store_failed)?;
    let own = records.into_iter().find(|record| id_of(record) == id).filter(|record| may(record));
    let (changes, end) = match own {
        None => (Changes::default(), JoinEnd::Undone),
        Some(record) if record.phase != Phase::Pending => (Changes::default(), JoinEnd::Member),
        // The leader's loop removes it from the Raft group, also when this leader crashes now.
        Some(record) => {
            ((vec![records::unchanged(&record)], vec![Change::Forget { key: record.key }]), JoinEnd::Undone)
        }
    };
    Ok((entry(replica, "join", changes), end))
}

/// The fingerprint of the joiner's certificate. Its connection must use the same one.
pub fn joiner_fingerprint(caller: &Caller, request: &JoinRequest) -> Result<String, ApiError> {
    let given = fingerprint(&request.certificate).map_err(|error| ApiError::bad_request(error.to_string()))?;
    let is_own = match caller {
        Caller::Stranger { certificate } => certificate.as_ref().is_some_and(|used| used.fingerprint == given),
        // The first request of the join has compared the certificates.
        Caller::Member(name) | Caller::Joining(name) => *name == request.server_name,
        Caller::Forwarded { .. } => false,
        Caller::Client { fingerprint, .. } => *fingerprint == given,
        Caller::Local { .. } => false,
    };
    if is_own { Ok(given) } else { Err(ApiError::forbidden()) }
}

/// The password with which machines join.
pub struct StoredPassword {
    pub hash: String,
    /// The only members that it admits; `None` for the trust password, which admits any.
    awaited: Option<BTreeSet<MemberName>>,
}

/// The trust password, or else the one of the list that has formed the cluster.
pub fn stored_password(replica: &Replica) -> Result<Option<StoredPassword>, ApiError> {
    let config = configuration(replica, &replica.node().name)?;
    if let Some(hash) = config.value(kinds::server::TRUST_PASSWORD) {
        return Ok(Some(StoredPassword { hash: hash.to_owned(), awaited: None }));
    }
    let Some(record) = replica.store().get(&JoinPassword::key()).map_err(store_failed)? else { return Ok(None) };
    let JoinPassword { hash, awaited } = records::typed(&record)?;
    Ok(Some(StoredPassword { hash, awaited: Some(awaited) }))
}

pub async fn check_proof(
    server: &ServerCore,
    name: &MemberName,
    proof: &JoinProof,
    joiner: &str,
) -> Result<(), ApiError> {
    match proof {
        JoinProof::Token(secret) => tokens::find(&server.replica, name, secret.reveal()).map(|_| ()),
        JoinProof::Password(given) => {
            let Some(StoredPassword { hash: stored, awaited }) = stored_password(&server.replica)? else {
                return Err(ApiError::forbidden_because(NO_PASSWORD));
            };
            if !password::is_proven(&stored, &server.credentials.fingerprint()?, joiner, given)? {
                return Err(ApiError::forbidden_because("the password is not the cluster's trust password"));
            }
            if awaited.is_some_and(|awaited| !awaited.contains(name)) {
                return Err(ApiError::forbidden_because(format!(
                    "the password admits each listed member once, and {name} is not awaited: for a token, run on a member: {} \
                     (or, if {name} has lost its state, {})",
                    suggest!("cluster add {}", name).plain(),
                    suggest!("cluster replace {}", name).plain()
                )));
            }
            if server.passwords.fits(&Secret::new(DUMPED), &stored, Requester::Stranger).await? {
                let text = "the cluster's trust password is the placeholder of a dump: set core.trust_password there";
                return Err(ApiError::forbidden_because(text));
            }
            Ok(())
        }
    }
}

/// What lets a machine join.
pub struct Authorized {
    /// The record that an earlier join of the same machine has left.
    pub earlier: Option<Object>,
    /// The operation of the token that the join uses.
    pub token: Option<String>,
}

/// Checks the proof of a join request. The certificate of a member is a proof, too: its token is used up.
///
/// # Errors
/// 403 with the reason.
pub async fn authorize(server: &ServerCore, request: &JoinRequest, joiner: &str) -> Result<Authorized, ApiError> {
    if !server.replica.is_clustered()? {
        return Err(ApiError::bad_request("Clustering isn't enabled"));
    }
    let name = &request.server_name;
    let earlier = server.replica.store().get(&Key::member(name)).map_err(store_failed)?;
    let earlier = earlier.filter(|record| admission::is_same_machine(request, record));
    let token = match &request.proof {
        _ if earlier.as_ref().is_some_and(|record| record.phase == Phase::Created) => None,
        JoinProof::Token(secret) => Some(tokens::find(&server.replica, name, secret.reveal())?),
        JoinProof::Password(_) => check_proof(server, name, &request.proof, joiner).await.map(|()| None)?,
    };
    Ok(Authorized { earlier, token: token.map(|token| token.spec.text("operation").to_owned()) })
}

/// The fingerprint of a member's own certificate.
pub fn member_fingerprint(store: &Store, name: &MemberName) -> Result<String, ApiError> {
    let record = store.get(&Key::member(name)).map_err(store_failed)?.ok_or_else(ApiError::forbidden)?;
    fingerprint(record.spec.text("certificate")).map_err(|error| ApiError::failed(error.to_string()))
}

/// Removes the member that an earlier join of the same machine has left.
pub async fn remove_earlier(membership: &Arc<Membership>, caller: &Caller, earlier: &Object) -> Result<(), ApiError> {
    let server = &membership.server;
    match earlier.phase {
        Phase::Pending => undo_unless_committed(server, id_of(earlier), |_| true).await.map(|_| ()),
        Phase::Created | Phase::Creating | Phase::Errored | Phase::Deleting => {
            removal::forget(membership, caller, earlier).await
        }
    }
}

/// Stores the record of the new member. It is pending until the join is committed.
pub async fn add_pending_member(
    server: &ServerCore,
    request: &JoinRequest,
    joiner: &str,
    token: Option<String>,
) -> Result<Object, ApiError> {
    let key = Key::member(&request.server_name);
    let mut spec = records::spec_of(&admission::record(request, MemberId(0)))?;
    if let Some(token) = token {
        spec.0.insert(admission::JOIN_TOKEN.to_owned(), token.into());
    }
    let put = Put {
        key: key.clone(),
        placement_policy: PlacementPolicy::Record,
        stage: Stage::Define,
        spec,
        applied: None,
        management: None,
        references: Default::default(),
        placements: Default::default(),
    };
    commit_once(server, joiner, (vec![records::absent(&key)], vec![Change::Put(put)])).await?;
    let found = server.replica.store().get(&key).map_err(store_failed)?;
    found.ok_or_else(|| ApiError::conflict("the join was undone in the meantime; try again"))
}

pub fn offer_of(replica: &Replica, id: MemberId) -> Result<JoinOffer, ApiError> {
    Ok(JoinOffer { id, members: replica.members()?.iter().map(peer).collect::<Result<_, _>>()? })
}

fn peer(object: &Object) -> Result<PeerInfo, ApiError> {
    let record: Member = records::typed(object)?;
    Ok(PeerInfo {
        name: MemberName(object.key.name.clone()),
        id: id_of(object),
        address: record.address,
        certificate: record.certificate,
    })
}

pub async fn follow_and_commit(
    membership: &Arc<Membership>,
    request: &JoinRequest,
    id: MemberId,
    joiner: &str,
) -> Result<seedbed_model::Revision, ApiError> {
    let server = &membership.server;
    check_pending(&server.replica.store(), &request.server_name, id, joiner)?;
    // An upgrade may have come to its end since the offer.
    admission::check_level(server, request)?;
    server.peers.close_address(&request.address);
    let peer = Peer { id, address: request.address.clone() };
    server.replica.store().add_learner(peer, Level(request.schema)).await.map_err(store_failed)?;
    server.crash.at(Failpoint::Seated);
    let revision = admission::commit(membership, request, id, joiner).await?;
    server.crash.at(Failpoint::Admitted);
    Ok(revision)
}

fn check_pending(store: &Store, name: &MemberName, id: MemberId, joiner: &str) -> Result<Object, ApiError> {
    let found = store.get(&Key::member(name)).map_err(store_failed)?;
    let record = found.filter(|record| record.phase == Phase::Pending && record.uid.0 == id.0);
    let record = record.ok_or_else(|| ApiError::conflict("this join was undone meanwhile; try again"))?;
    let known = fingerprint(record.spec.text("certificate")).map_err(|error| ApiError::failed(error.to_string()))?;
    if known == joiner { Ok(record) } else { Err(ApiError::forbidden()) }
}

/// Undoes a join after a failure. When that fails, too, the joiner or the leader's loop does it later.
pub async fn undo_failed_join(server: &ServerCore, name: &MemberName, id: MemberId) {
    if let Err(error) = undo_unless_committed(server, id, |_| true).await {
        tracing::warn!(member = %name, error = %error.message, "a failed join is not undone yet; it will be");
    }
}
