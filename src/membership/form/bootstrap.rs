//! Bootstraps a cluster of this member: one entry names it, enables clustering and contains every declared object.

use crate::cluster::shared_certificate;
use seedbed_kinds::records::join_password::JoinPassword;
use seedbed_kinds::server::TRUST_PASSWORD;
use seedbed_service as service;
use seedbed_service::cluster::configure::hide_password;
use seedbed_service::cluster::listen::listen_on;
use std::sync::Arc;

use super::super::state_dir::DatabaseOwner;
use super::apply::limit;
use super::part::{FormationRequest, MemberFormation};
use crate::error::failed;
use crate::initial_records::{self, Clustering};
use crate::state::Membership;
use seedbed_api::{ApiError, InitOutcome, InitReply};
use seedbed_kinds::member::Member;
use seedbed_model::{
    Change, ClusterState, Command, Config, Desired, Expect, Key, MemberName, Object, Reply, Revision, SyncPolicy, Write,
};
use seedbed_plan::{AcceptedLosses, Context, Mode, Plan, plan};
use seedbed_reconcile::loss_check;
use seedbed_service::objects::records;
use seedbed_service::{LocalMember, Pair, ServerCore, SystemRng, store_failed};
use seedbed_store::{MemoryState, Peer};

/// The member's own loops write meanwhile, but they do not get in between more often than this in a row.
const ATTEMPTS_MAX: usize = 20;

/// What a cluster is formed from.
struct Founding<'a> {
    part: &'a MemberFormation,
    desired: &'a Desired,
    /// The certificate of the new cluster.
    shared: &'a Pair,
    join_password: Option<JoinPassword>,
    by: &'a str,
}

/// The entry that forms the cluster, and the declared objects that it changes.
struct FoundingEntry {
    write: Write,
    keys: Vec<Key>,
}

/// Forms the cluster, or leaves everything as it was.
pub async fn bootstrap(
    membership: &Arc<Membership>,
    part: &MemberFormation,
    mut desired: Desired,
    by: &str,
    timeout_ms: Option<u64>,
) -> Result<InitReply, ApiError> {
    let server = &membership.server;
    service::hide_secrets(server, &mut desired).await?;
    let node = server.replica.node();
    let shared = shared_certificate::new_pair()?;
    let join_password = join_password(server, part, &desired).await?;
    let founding = Founding { part, desired: &desired, shared: &shared, join_password, by };
    let entry = founding_entry(server, &node, &founding).await?;
    listen_on(server, &listen_keys(&desired, part)).await?;
    membership.dir.set_pair("cluster", Some(&shared)).map_err(failed)?;
    match commit(membership, &founding, &node, entry).await {
        Ok((revision, keys)) => {
            server.credentials.set_cluster(Some(shared));
            super::removal_notice::clear(&membership.dir)?;
            service::settle(&server.replica.store(), &keys, limit(timeout_ms)).await?;
            Ok(InitReply {
                outcome: InitOutcome::Bootstrapped,
                server_name: part.name.clone(),
                revision: Some(revision),
            })
        }
        Err(error) => {
            membership.dir.set_pair("cluster", None).map_err(failed)?;
            listen_on(server, &service::configuration(&server.replica, &node.name)?).await?;
            Err(error)
        }
    }
}

/// What lets the others of the list join, unless the file has a trust password for that.
async fn join_password(
    server: &ServerCore,
    part: &MemberFormation,
    desired: &Desired,
) -> Result<Option<JoinPassword>, ApiError> {
    let FormationRequest::Found(list) = &part.formation else { return Ok(None) };
    let declared = desired.objects.get(&Key::server()).map(|server| server.spec.config()).unwrap_or_default();
    if list.password.is_empty() || declared.value(TRUST_PASSWORD).is_some() {
        return Ok(None);
    }
    // It is checked and hashed as a trust password is.
    let mut config = Config::from([(TRUST_PASSWORD, list.password.reveal())]);
    hide_password(server, &mut config, &Object::blank(Key::server())).await?;
    let awaited = list.others.iter().map(|(name, _)| name.clone()).collect();
    Ok(config.remove(TRUST_PASSWORD).map(|hash| JoinPassword { hash, awaited }))
}

/// Plans and checks the entry on the present state.
async fn founding_entry(
    server: &ServerCore,
    node: &LocalMember,
    founding: &Founding<'_>,
) -> Result<FoundingEntry, ApiError> {
    let Founding { part, desired, shared, by, .. } = *founding;
    let state = node.store.state().map_err(store_failed)?;
    let mut naming = naming(server, part, node, (&state, shared), by)?;
    if let Some(password) = &founding.join_password {
        naming.changes.push(records::record(JoinPassword::key(), records::spec_of(password)?));
    }
    let (plan, losses) = dry_run(server, part, desired, state, &naming)?;
    if let Command::Write(write) = plan.write(String::new(), naming.at, String::new()) {
        service::commit::host_check::check_founder(server, &part.name, &write.changes).await?;
    }
    let mut write = in_one_entry(naming, &plan);
    loss_check::admit(&node.store, &mut write, &losses).map_err(store_failed)?.map_err(ApiError::conflict)?;
    let keys = plan.changes.into_iter().map(|change| change.key).collect();
    Ok(FoundingEntry { write, keys })
}

/// The addresses of this member in the file; by default the one at which the others will reach it.
fn listen_keys(desired: &Desired, part: &MemberFormation) -> Config {
    let own = desired.objects.get(&Key::server()).map(|server| server.of(&part.name)).unwrap_or_default();
    Config::from([(service::HTTPS_ADDRESS, part.address.as_str())]).overlaid(&service::listen_keys(&own))
}

/// The write that turns the standalone member into a cluster of one, under its new name.
fn naming(
    server: &ServerCore,
    part: &MemberFormation,
    node: &LocalMember,
    (state, shared): (&ClusterState, &Pair),
    by: &str,
) -> Result<Write, ApiError> {
    let missing = || ApiError::failed("the first records of this member are missing: restart the daemon");
    let old = state.get(&Key::member(&node.name)).ok_or_else(missing)?;
    let list = state.get(&Key::membership()).ok_or_else(missing)?;
    let member = Member {
        address: part.address.clone(),
        failure_domain: part.declared.failure_domain.clone(),
        description: part.declared.description.clone(),
        groups: part.declared.groups.clone(),
        roles: part.declared.roles.clone(),
        config: part.declared.config.clone(),
        ..initial_records::member(node.id, server.credentials.server())
    };
    let (mut expect, mut changes) = seedbed_plan::membership::rename_in_records(&node.name, &part.name, state);
    expect.extend([records::unchanged(old), records::unchanged(list)]);
    if part.name != node.name {
        changes.push(Change::Forget { key: old.key.clone() });
        changes.push(Change::RenameMember { from: node.name.clone(), to: part.name.clone() });
    }
    changes.push(records::record(Key::member(&part.name), records::spec_of(&member)?));
    changes
        .push(records::record(Key::membership(), initial_records::membership(Clustering::On(shared)).map_err(failed)?));
    Ok(Write {
        request: uuid::Uuid::new_v4().to_string(),
        at: server.replica.now(),
        by: by.to_owned(),
        origin: None,
        expect,
        changes,
    })
}

/// Plans the manifest as if the member were named already, so that errors show before anything is changed.
fn dry_run(
    server: &ServerCore,
    part: &MemberFormation,
    desired: &Desired,
    state: ClusterState,
    naming: &Write,
) -> Result<(Plan, AcceptedLosses), ApiError> {
    let revision = Revision(state.revision.0 + 1);
    let mut memory = MemoryState::default();
    memory.state = state;
    memory.apply(revision, &Command::Write(naming.clone()));
    let liveness = server.replica.liveness();
    let context =
        Context { here: &part.name, liveness: &liveness, mode: Mode::Merge, sync_policy: Some(&SyncPolicy::default()) };
    let plan = plan(desired, &memory.state, &context, &mut SystemRng).map_err(|findings| {
        ApiError::bad_request("the manifest cannot be applied: nothing was changed").with_findings(findings)
    })?;
    let losses = plan.losses(&memory.state);
    Ok((plan, losses))
}

/// Submits the entry, and plans it again whenever another write has got in between. Returns its revision and its objects.
async fn commit(
    membership: &Arc<Membership>,
    founding: &Founding<'_>,
    node: &Arc<LocalMember>,
    mut entry: FoundingEntry,
) -> Result<(Revision, Vec<Key>), ApiError> {
    let part = founding.part;
    let peer = Peer { id: node.id, address: part.address.clone() };
    node.store.set_address(peer.clone()).await.map_err(store_failed)?;
    let listen = listen_keys(founding.desired, part);
    let owner = DatabaseOwner { id: node.id, address: peer.address, name: Some(part.name.clone()), listen };
    membership.dir.set_owner(&membership.dir.database(), &owner).map_err(failed)?;
    for _ in 0..ATTEMPTS_MAX {
        match node.store.submit(Command::Write(entry.write)).await.map_err(store_failed)? {
            Reply::Applied { revision } => {
                node.store.sync().await.map_err(store_failed)?;
                take_name(membership, node, &part.name).await;
                return Ok((revision, entry.keys));
            }
            Reply::Refused { .. } => entry = founding_entry(&membership.server, node, founding).await?,
            Reply::Nothing => return Err(ApiError::failed("the log did not accept the command")),
        }
    }
    Err(ApiError::conflict("every attempt to form the cluster conflicted with another write; run seedbed init again"))
}

/// Joins the naming and the plan in one entry. Preconditions of the plan on records that the naming changes are left
/// out: the plan was made after that change.
fn in_one_entry(naming: Write, plan: &Plan) -> Write {
    let Write { request, at, by, origin, mut expect, mut changes } = naming;
    let changed: Vec<Key> = expect.iter().map(|it| it.key.clone()).collect();
    let named = |key: &Key| key.kind.as_str() == Key::MEMBER || key.location.is_some() || changed.contains(key);
    if let Command::Write(planned) = plan.write(request.clone(), at, by.clone()) {
        expect.extend(planned.expect.into_iter().filter(|it: &Expect| !named(&it.key)));
        changes.extend(planned.changes);
    }
    Write { request, at, by, origin, expect, changes }
}

async fn take_name(membership: &Arc<Membership>, node: &Arc<LocalMember>, name: &MemberName) {
    let server = &membership.server;
    server.replica.node.send_replace(Arc::new(LocalMember {
        store: node.store.clone(),
        name: name.clone(),
        id: node.id,
    }));
    if let Some((_, known_as)) = membership.loops.lock().await.as_ref() {
        known_as.send_replace(name.clone());
    }
    server.trust.refresh(&node.store);
}
