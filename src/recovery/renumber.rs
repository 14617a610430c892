//! Moves a member to another address. It notes the address in a file, listens there, and tells the others, who call it
//! there from then on. With a quorum it commits the address, and the leader passes it on to Raft. `seedbed cluster edit`
//! only writes the file, so the same loop finishes that, and whatever a crash has interrupted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::{addresses, follow};
use crate::run_mode::RunMode;
use seedbed_api::{ApiError, EpochStatus, MemberAddressPut, internal};
use seedbed_client::{Client, ClientError};
use seedbed_kinds::member::id_of;
use seedbed_membership::state::Membership;
use seedbed_membership::state_dir::StateDir;
use seedbed_model::{CollectMap as _, Config, Key, MemberName, Object, address_covers};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::cluster::listen::listen_on;
use seedbed_service::cluster::listen::{moved, own_change};
use seedbed_service::commit::commit_changes;
use seedbed_service::objects::records;
use seedbed_service::peers::address_change::AddressChange;
use seedbed_service::{
    CLUSTER_ADDRESS, Failpoint, HTTPS_ADDRESS, ServerCore, configuration, store_failed, unreachable,
};
use seedbed_store::{Peer, Role};

const PROBE_LIMIT: Duration = Duration::from_secs(4);
const NOTIFY_TIMEOUT: Duration = Duration::from_secs(6);
const FINISH_LIMIT: Duration = Duration::from_secs(15);
const AGAIN: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Moves this member, if most voters and all members that are online reach it at the new address.
pub async fn renumber(dir: &StateDir, server: &ServerCore, address: &str, by: &str) -> Result<(), ApiError> {
    if !server.replica.is_clustered()? {
        return Err(ApiError::bad_request("this server is not in a cluster: set core.https_address instead"));
    }
    server.replica.require_current().await?;
    let turn = server.ports.lock().await;
    let name = server.replica.node().name.clone();
    let (me, to) = checked(server, &name, address)?;
    if let Some(change) = own_change(server) {
        return Err(ApiError::conflict(format!("{name} is still moving to {}: try again afterwards", change.to)));
    }
    if me.spec.text("address") == to {
        return Ok(());
    }
    let own = configuration(&server.replica, &name)?;
    if let Err(error) = begin(dir, server, &me, &own, &to).await {
        listen_on(server, &own).await?;
        return Err(error);
    }
    server.crash.at(Failpoint::RenumberNoted);
    announce(online(server), &to, RunMode::Real).await;
    server.crash.at(Failpoint::RenumberAnnounced);
    let unfinished = |why: &str| {
        ApiError::unavailable(format!("{name} listens on {to}, and stores that by itself when it can: {why}"))
    };
    commit(server, &to, by).await.map_err(|error| unfinished(&error.message))?;
    server.crash.at(Failpoint::RenumberStored);
    drop(turn);
    timeout(FINISH_LIMIT, finished(server, &to)).await.map_err(|_| unfinished("the leader is slow"))
}

/// Tries the new address beside the old one, and then leaves the old one.
async fn begin(dir: &StateDir, server: &ServerCore, me: &Object, own: &Config, to: &str) -> Result<(), ApiError> {
    let from = me.spec.text("address");
    let covers = |address: &str| own.value(HTTPS_ADDRESS).is_some_and(|https| address_covers(https, address));
    if !covers(to) {
        let spare = if covers(from) { CLUSTER_ADDRESS } else { HTTPS_ADDRESS };
        listen_on(server, &own.overlaid(&Config::from([(spare, to)]))).await?;
    }
    let mut refusals = announce(follow::others(server), to, RunMode::Dry).await;
    if has_quorum_without(server, &refusals)? {
        // Those that give no answer at all learn the address when they are back.
        refusals.retain(|_, error| error.status().is_some());
    }
    let refusals: Vec<String> =
        refusals.iter().map(|(name, error)| format!("{name} does not reach it at {to} ({error})")).collect();
    if !refusals.is_empty() {
        return Err(ApiError::conflict(format!("{} stays at {from}: {}", me.key.name, refusals.join("; "))));
    }
    listen_on(server, &moved(own, from, to)).await?;
    edit(dir, server, |changes| addresses::set(changes, me, to))
}

fn has_quorum_without(server: &ServerCore, refusals: &BTreeMap<MemberName, ClientError>) -> Result<bool, ApiError> {
    let (mut voters, mut refusing) = (server.replica.store().peers(), server.replica.members()?);
    voters.retain(|it| it.role == Role::Voter);
    refusing.retain(|it| {
        refusals.contains_key(it.key.name.as_str()) && voters.iter().any(|voter| voter.peer.id == id_of(it))
    });
    Ok(2 * refusing.len() < voters.len())
}

async fn finished(server: &ServerCore, to: &str) {
    let store = server.replica.store();
    while own_change(server).is_some() || store.peers().iter().all(|it| it.peer.address != to) {
        sleep(POLL_INTERVAL).await;
    }
}

/// Checks that another member answers at its new address, and calls it there from now on.
pub async fn redirect(
    dir: &StateDir,
    server: &ServerCore,
    name: &MemberName,
    address: &str,
    run: RunMode,
) -> Result<(), ApiError> {
    let (member, to) = checked(server, name, address)?;
    let client = Client::to_member(&to, member.spec.text("certificate"), &server.credentials.identity()?);
    let client = client.map_err(unreachable)?.with_timeout(PROBE_LIMIT);
    let path = format!("{}{}", internal::EPOCH, server.replica.cluster_id()?);
    client.get::<EpochStatus>(&path).await.map_err(unreachable)?;
    match run {
        RunMode::Dry => Ok(()),
        RunMode::Real => edit(dir, server, |changes| addresses::set(changes, &member, &to)),
    }
}

/// The loop that finishes changes of addresses.
pub struct AddressChanges {
    membership: Arc<Membership>,
    /// Subscribed before each round reads the state.
    changed: BoxFuture<'static, ()>,
}

impl AddressChanges {
    pub fn new(membership: Arc<Membership>) -> Self {
        Self { membership, changed: Box::pin(std::future::pending()) }
    }
}

impl BackgroundLoop for AddressChanges {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("address-changes") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let server = &self.membership.server;
        let (records, mut leadership) =
            (server.replica.next_change(&[Key::MEMBER]), server.replica.store().leadership());
        let mut changes = server.peers.address_changes.subscribe();
        leadership.mark_unchanged();
        self.changed = Box::pin(async move {
            tokio::select! {
                () = records => {}
                Ok(()) = leadership.changed() => {}
                _ = changes.changed() => {}
            }
        });
        // Members that have all moved have no quorum until they have told each other, so there is no backoff.
        let outcome = finish(&self.membership.dir, server).await;
        let outcome = outcome.inspect_err(|error| tracing::debug!(%error, "an address is not stored yet"));
        Ok(if outcome.is_ok() { NextRound::OnChange } else { NextRound::After(AGAIN) })
    }

    async fn woken(&mut self) {
        self.changed.as_mut().await;
    }
}

async fn finish(dir: &StateDir, server: &ServerCore) -> Result<(), ApiError> {
    if own_change(server).is_some() {
        // A request that is under way commits in the name of its caller.
        drop(server.ports.lock().await);
    }
    forget_stored(dir, server).await?;
    if let Some(change) = own_change(server) {
        announce(follow::others(server), &change.to, RunMode::Real).await;
        commit(server, &change.to, "daemon").await?;
    }
    let store = server.replica.store();
    let leads = store.leadership().borrow().is_me;
    for member in if leads { server.replica.members()? } else { Vec::new() } {
        let peer = Peer { id: id_of(&member), address: member.spec.text("address").to_owned() };
        if !peer.address.is_empty() && store.peers().iter().any(|it| it.peer.id == peer.id && it.peer != peer) {
            store.set_address(peer).await.map_err(store_failed)?;
        }
    }
    Ok(())
}

/// Drops the changes that the database has by now.
pub async fn forget_stored(dir: &StateDir, server: &ServerCore) -> Result<(), ApiError> {
    let is_done = server.peers.address_changes.borrow().is_empty();
    if is_done {
        return Ok(());
    }
    let members = server.replica.members()?;
    // A power cut must not take the database back once the file is gone.
    server.replica.store().sync().await.map_err(store_failed)?;
    server.trust.refresh(&server.replica.store());
    edit(dir, server, |changes| changes.retain(|it| members.iter().any(|member| addresses::concerns(it, member))))
}

fn edit(dir: &StateDir, server: &ServerCore, change: impl FnOnce(&mut Vec<AddressChange>)) -> Result<(), ApiError> {
    let mut written = Ok(());
    server.peers.address_changes.send_if_modified(|changes| {
        let mut new = changes.clone();
        change(&mut new);
        if new == *changes {
            return false;
        }
        written = addresses::write(dir, &new).map(|()| *changes = new);
        written.is_ok()
    });
    written
}

fn checked(server: &ServerCore, name: &MemberName, address: &str) -> Result<(Object, String), ApiError> {
    let (member, all) = (server.replica.member(name)?, server.replica.members()?);
    let address = addresses::checked(address, &member, &all.iter().collect::<Vec<_>>())?;
    Ok((member, address))
}

async fn commit(server: &ServerCore, to: &str, by: &str) -> Result<(), ApiError> {
    let node = server.replica.node();
    let committed = commit_changes(server, by, || {
        let (me, to) = checked(server, &node.name, to)?;
        let config = node.store.get(&Key::server()).map_err(store_failed)?;
        let expect = config.iter().chain([&me]).map(records::unchanged).collect();
        Ok((expect, addresses::changes(&me, config.as_ref(), &to)))
    });
    committed.await.map(drop)
}

fn online(server: &ServerCore) -> Vec<(MemberName, Client)> {
    let liveness = server.replica.liveness();
    follow::others(server).into_iter().filter(|(name, _)| liveness.is_reachable(name)).collect()
}

/// Tells members the new address, and returns why some do not take it.
async fn announce(
    members: Vec<(MemberName, Client)>,
    address: &str,
    run: RunMode,
) -> BTreeMap<MemberName, ClientError> {
    let calls: Vec<_> = members.into_iter().map(|(name, client)| announce_to(name, client, address, run)).collect();
    join_all(calls).await.into_iter().flatten().collect_map()
}

async fn announce_to(
    name: MemberName,
    client: Client,
    address: &str,
    run: RunMode,
) -> Option<(MemberName, ClientError)> {
    let path = format!("{}?confirm={}", internal::ADDRESS, run == RunMode::Real);
    let put = MemberAddressPut { address: address.to_owned() };
    let error = client.with_timeout(NOTIFY_TIMEOUT).put::<Value>(&path, &put).await.err()?;
    Some((name, error))
}
