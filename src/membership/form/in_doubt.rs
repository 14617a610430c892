//! The time in which the outcome of a join is in doubt, as in a two-phase commit: from the request to commit until the
//! joining member knows the outcome. It is the same after an answer, after a lost answer, and after a restart.
//!
//! Only two facts decide. The joiner is a member when its second store has received a state that contains it. It is
//! none, and never will be, when the cluster says that the join was undone. Nothing else counts, so nothing has to be
//! guessed.

use seedbed_service as service;
use seedbed_service::cluster::listen::listen_on;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::join_journal::Prepared;
use crate::error::failed;
use crate::state::Membership;
use crate::state_dir::DatabaseOwner;
use seedbed_api::{ApiError, JoinEnd, JoinUndo, internal};
use seedbed_kinds::member::id_of;
use seedbed_model::{Key, LivenessReport, Phase, Revision};
use seedbed_service::{Channel, Failpoint, HeardReport, LocalMember, ServerCore, store_failed};
use seedbed_store::Store;

const QUERY_INTERVAL: Duration = Duration::from_millis(500);
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// Heartbeats come several times a second.
const CONTACT_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The second store has applied the join already, and applies it again after it was moved.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(20);
/// How long the switch to the cluster's database is tried.
const SWITCH_LIMIT: Duration = Duration::from_secs(10);
const SWITCH_AGAIN: Duration = Duration::from_millis(500);

/// How long to ask for the shared certificate: the other members may not know yet that this is a member.
const CERTIFICATE_LIMIT: Duration = Duration::from_secs(5);
const CERTIFICATE_AGAIN: Duration = Duration::from_millis(50);

/// Opens the second store, which answers as the new member, so that the cluster can continue.
pub async fn stand_by(membership: &Arc<Membership>, prepared: &Prepared) -> Result<(), ApiError> {
    let server = &membership.server;
    server.trust.offer(&prepared.contacts.members).map_err(|error| ApiError::failed(error.to_string()))?;
    server.peers.forget();
    let owner = &prepared.owner;
    let store = membership.stores.open_store(&membership.dir.joining(), owner).await.map_err(store_failed)?;
    server.joining.send_replace(Some(Arc::new(LocalMember {
        store,
        name: prepared.contacts.name.clone(),
        id: owner.id,
    })));
    Ok(())
}

/// Waits for the outcome of the join, and asks the cluster for it from `query_from` on. `None` when the daemon stops
/// first.
pub async fn end(server: &ServerCore, prepared: &Prepared, query_from: Instant) -> Option<JoinEnd> {
    let mut joining = server.joining.subscribe();
    loop {
        let node = joining.borrow_and_update().clone()?;
        let mut applied = node.store.applied();
        applied.borrow_and_update();
        if is_member(&node) {
            return Some(JoinEnd::Member);
        }
        let mut answer = None;
        if Instant::now() >= query_from {
            answer = query_members(server, prepared).await;
        }
        if answer == Some(JoinEnd::Undone) {
            return answer;
        }
        tokio::select! {
            _ = applied.changed() => {}
            _ = joining.changed() => {}
            () = sleep(QUERY_INTERVAL) => {}
        }
    }
}

/// Whether the state that has arrived from the cluster contains this member.
fn is_member(node: &LocalMember) -> bool {
    let record = node.store.get(&Key::member(&node.name)).ok().flatten();
    record.is_some_and(|record| record.phase == Phase::Created && id_of(&record) == node.id)
}

/// Asks the members in turn. Each answers with its own certificate, which no other server has.
async fn query_members(server: &ServerCore, prepared: &Prepared) -> Option<JoinEnd> {
    let undo = JoinUndo { id: prepared.owner.id, server_name: prepared.contacts.name.clone() };
    for member in &prepared.contacts.members {
        let Ok(client) = server.peers.client(&member.address, Channel::Calls) else { continue };
        match client.with_timeout(QUERY_TIMEOUT).post::<JoinEnd>(internal::JOIN_UNDO, &undo).await {
            Ok(end) => return Some(end),
            Err(error) => tracing::debug!(member = %member.name, %error, "does not know the outcome of the join"),
        }
    }
    None
}

/// The message for users meanwhile.
pub fn waits_for(prepared: &Prepared) -> String {
    let members: Vec<String> =
        prepared.contacts.members.iter().map(|member| format!("{} ({})", member.name, member.address)).collect();
    format!(
        "this member was joining a cluster when it was interrupted, and does not know the outcome yet: it \
         waits for an answer of {}, and continues by itself as soon as one of them is reached and has a leader. Only when \
         that cluster is permanently gone: stop this daemon, remove `database.joining` from its state directory, start it again",
        members.join(" or ")
    )
}

/// Continues as a member, or as a standalone server, depending on the outcome.
pub async fn conclude(membership: &Arc<Membership>, prepared: &Prepared, end: JoinEnd) -> Result<(), ApiError> {
    let server = &membership.server;
    server.crash.at(Failpoint::Ended);
    let concluded = match end {
        JoinEnd::Member => move_in(membership, prepared).await,
        JoinEnd::Undone => move_out(membership).await,
    };
    if concluded.is_ok() {
        server.undecided.send_replace(None);
    }
    concluded
}

/// Replaces the old database by that of the cluster.
async fn move_in(membership: &Arc<Membership>, prepared: &Prepared) -> Result<(), ApiError> {
    let server = &membership.server;
    membership.end_loops().await;
    let leadership = server.joining.borrow().as_ref().map(|node| node.store.leadership());
    let leader = leadership.as_ref().and_then(|leadership| leadership.borrow().leader.clone());
    let goal = close_joining(server).await;
    server.replica.node().store.shutdown().await;
    // The last report of the standalone loops must not outlive the reports of the cluster's leader.
    server.replica.liveness_report.send_replace(HeardReport::now(LivenessReport::default()));
    let owner = &prepared.owner;
    let store = switch_database(membership, owner).await.map_err(|error| {
        let text = format!(
            "{} has joined the cluster, but cannot open the cluster's database: {}; fix the cause, then restart its daemon",
            prepared.contacts.name, error.message
        );
        // Both stores are closed, so every other answer would hide this cause.
        server.undecided.send_replace(Some(text.clone()));
        ApiError::failed(text)
    })?;
    let mut applied = store.applied();
    let caught_up = applied.wait_for(|applied| Some(*applied) >= goal);
    if timeout(CATCH_UP_LIMIT, caught_up).await.is_err() {
        tracing::warn!("the cluster's state was not applied again in time; it follows");
    }
    server.replica.node.send_replace(Arc::new(LocalMember {
        store: store.clone(),
        name: prepared.contacts.name.clone(),
        id: owner.id,
    }));
    forget_offer(server)?;
    server.trust.refresh(&store);
    take_certificate(membership).await;
    // A replacement has instances at once, and asks only members that it knows to be online for their images.
    if let Some(leader) = leader {
        crate::leader_report::fetch_report(server, &leader.address).await;
    }
    membership.restart_loops().await;
    // A client that learns that this member has joined must find a current state here. For that, the leader's calls
    // have to reach this store.
    let present = async {
        while store.freshness().lack.is_some() {
            sleep(POLL_INTERVAL).await;
        }
    };
    if timeout(CONTACT_TIMEOUT, present).await.is_err() {
        tracing::warn!("there has been no contact with a leader since the join");
    }
    Ok(())
}

/// Moves the cluster's database into place, and opens it. A failed attempt is repeated: readers of the two closed stores
/// may still have files open.
async fn switch_database(membership: &Membership, owner: &DatabaseOwner) -> Result<Store, ApiError> {
    membership.dir.commit().map_err(failed)?;
    membership.server.crash.at(Failpoint::Decided);
    let deadline = Instant::now() + SWITCH_LIMIT;
    loop {
        match open_moved(membership, owner).await {
            Err(error) if Instant::now() < deadline => {
                tracing::warn!(error = %error.message, "cannot open the cluster's database yet; trying again");
                sleep(SWITCH_AGAIN).await;
            }
            outcome => return outcome,
        }
    }
}

async fn open_moved(membership: &Membership, owner: &DatabaseOwner) -> Result<Store, ApiError> {
    membership.dir.finish().map_err(failed)?;
    membership.server.crash.at(Failpoint::Moved);
    super::removal_notice::clear(&membership.dir)?;
    membership.stores.open_store(&membership.dir.database(), owner).await.map_err(store_failed)
}

fn forget_offer(server: &ServerCore) -> Result<(), ApiError> {
    server.trust.offer(&[]).map_err(|error| ApiError::failed(error.to_string()))
}

/// Fetches the key of the certificate that all members share. They give it only to members, which this one is now.
async fn take_certificate(membership: &Arc<Membership>) {
    let deadline = Instant::now() + CERTIFICATE_LIMIT;
    loop {
        match crate::cluster::shared_certificate::follow(membership).await {
            Ok(true) => return,
            Err(error) => return tracing::error!(error = %error.message, "cannot keep the cluster's certificate"),
            Ok(false) if Instant::now() > deadline => {
                return tracing::warn!("no member has sent the cluster's certificate yet; the request is repeated");
            }
            Ok(false) => sleep(CERTIFICATE_AGAIN).await,
        }
    }
}

/// Drops the join: this member stays standalone.
pub async fn move_out(membership: &Arc<Membership>) -> Result<(), ApiError> {
    let server = &membership.server;
    close_joining(server).await;
    forget_offer(server)?;
    server.credentials.set_cluster(None);
    server.peers.forget();
    membership.dir.drop_joining().map_err(failed)?;
    listen_on(server, &service::configuration(&server.replica, &server.replica.node().name)?).await?;
    membership.restart_loops().await;
    Ok(())
}

/// Closes the second store, and returns its revision.
async fn close_joining(server: &ServerCore) -> Option<Revision> {
    let joining = server.joining.send_replace(None)?;
    let revision = *joining.store.applied().borrow();
    joining.store.shutdown().await;
    Some(revision)
}

/// Finishes an interrupted join, however long that takes.
pub async fn resume(membership: &Arc<Membership>) {
    let server = &membership.server;
    let _one_at_a_time = membership.busy.lock().await;
    let prepared = match membership.dir.prepared() {
        Ok(Some(prepared)) => prepared,
        Ok(None) => return,
        Err(error) => {
            tracing::error!(error = %failed(error).message, "cannot resume an interrupted join");
            return;
        }
    };
    tracing::warn!("{}", waits_for(&prepared));
    let Some(end) = end(server, &prepared, Instant::now()).await else { return };
    match conclude(membership, &prepared, end).await {
        Ok(()) => {
            tracing::info!(?end, member = %server.replica.node().name, "the interrupted join has finished")
        }
        Err(error) => tracing::error!(error = %error.message, "the interrupted join continues at the next start"),
    }
}
