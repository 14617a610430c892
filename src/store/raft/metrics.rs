//! What openraft's metrics tell: who leads, where the members are, and how far each of them is.

use openraft::async_runtime::{Instant as _, WatchReceiver};
use openraft::metrics::RaftServerMetrics;
use openraft::type_config::alias::WatchReceiverOf;
use openraft::{RaftMetrics, ServerState};

use super::leadership::{Leadership, PeerStatus, Role};
use super::types::{Config, Node, peer};
use crate::inner::{Inner, Owner};
use seedbed_model::{CollectMap as _, millis};

/// Keeps the table of addresses and the leadership current, until the store closes.
pub async fn follow(store: Owner, mut metrics: WatchReceiverOf<Config, RaftServerMetrics<Config>>) {
    loop {
        {
            let Some(store) = store.upgrade() else { return };
            let now = metrics.borrow_and_update().clone();
            update(&store, &now);
        }
        if metrics.changed().await.is_err() {
            let Some(store) = store.upgrade() else { return };
            store.raft_has_ended();
            store.leadership.send_replace(Leadership::nobody());
            return;
        }
    }
}

fn update(store: &Inner, metrics: &RaftServerMetrics<Config>) {
    let nodes = metrics.membership_config.membership().nodes();
    store.network.addresses.replace(nodes.map(|(id, node)| (*id, node.addr.clone())).collect_map());
    store.network.pacing.set_learners(metrics.membership_config.membership().non_write_voter_ids());
    let now = Leadership::of(metrics);
    store.leadership.send_if_modified(|old| {
        let is_new = !old.is_equivalent_to(&now);
        if is_new {
            *old = now;
        }
        is_new
    });
}

/// All members of the group.
pub fn peers(store: &Inner) -> Vec<PeerStatus> {
    let metrics: RaftMetrics<Config> = store.metrics();
    let leads = metrics.state == ServerState::Leader;
    let membership = metrics.membership_config.membership();
    let voters: Vec<u64> = membership.voter_ids().collect();
    let since = store.leadership.borrow().since;
    let silent_ms = |id: &u64| {
        let heard = metrics.heartbeat.as_ref()?;
        if *id == metrics.id {
            return Some(0);
        }
        let in_time = heard.get(id)?.map(|at| at.into_inner().elapsed());
        // A slow learner is not offline. Its answers from an earlier term of this member say nothing about now.
        let late = store.network.pacing.heard(*id).filter(|at| *at >= since).map(|at| at.elapsed());
        in_time.into_iter().chain(late).min().map(millis)
    };
    let applied = metrics.last_applied.map_or(0, |id| id.index);
    let confirmed = |id: &u64| match *id == metrics.id {
        true => Some(applied),
        false => store.network.replicas.confirmed(*id).map(|index| index.min(applied)),
    };
    let status = |(id, node): (&u64, &Node)| PeerStatus {
        peer: peer(*id, node),
        level: node.level,
        role: if voters.contains(id) { Role::Voter } else { Role::Learner },
        silent_ms: silent_ms(id),
        confirmed: confirmed(id).filter(|_| leads),
        fault: store.network.replicas.fault(*id, silent_ms(id)).filter(|_| leads),
    };
    membership.nodes().map(status).collect()
}
