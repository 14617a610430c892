//! What is done to the Raft group while things go wrong: the lead is handed over, snapshots are taken, members come and go.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use seedbed_kinds::Rng;
use seedbed_model::{Level, MemberId};
use seedbed_store::{Role, StoreError};
use tokio::time::sleep;

use super::member::{Life, peer, start, stop};
use super::world::World;

const MEMBERS_MIN: usize = 3;
const MEMBERS_MAX: usize = 5;
/// The longest pause between two changes, in milliseconds.
const PAUSE_MS_MAX: u64 = 1000;

/// Forms a cluster of so many members that all vote.
pub async fn form(world: &Arc<World>, count: u64) {
    start(world, 1).await;
    let first = world.life(1).expect("it has started");
    first.store.bootstrap().await.expect("it leads");
    for id in 2..=count {
        start(world, id).await;
        first.store.add_learner(peer(id), Level::NEWEST).await.expect("it follows");
    }
    first.store.set_voters((1..=count).map(MemberId).collect()).await.expect("all vote");
}

/// Changes the group until the run is over.
pub async fn administer(world: Arc<World>) {
    let mut dice = world.dice("administrator");
    let mut newest = world.with(|state| state.members.keys().max().copied().unwrap_or_default());
    while !world.is_over() {
        sleep(Duration::from_millis(dice.below(PAUSE_MS_MAX))).await;
        let Some(leader) = world.leader() else { continue };
        let group: Vec<u64> = leader.store.peers().iter().map(|status| status.peer.id.0).collect();
        let others: Vec<u64> = group.iter().copied().filter(|id| *id != leader.id).collect();
        let Some(other) = dice.pick(&others).copied() else { continue };
        match dice.below(8) {
            0..=3 => {
                let lives = world.lives();
                let Some(life) = dice.pick(&lives) else { continue };
                told(&world, "snapshots taken", format!("{} takes a snapshot", life.id), life.store.snapshot().await);
            }
            4 => {
                let result = leader.store.transfer_leadership(MemberId(other)).await;
                told(&world, "leads handed over", format!("{} hands the lead to {other}", leader.id), result);
            }
            5 if group.len() > MEMBERS_MIN => remove(&world, &leader, other).await,
            6 if group.len() > MEMBERS_MIN => {
                let voters = group.iter().copied().filter(|id| *id != other).map(MemberId).collect();
                let result = leader.store.set_voters(voters).await;
                told(&world, "votes taken away", format!("{other} has no vote"), result);
            }
            _ if group.len() < MEMBERS_MAX => {
                // The name of a member that has gone is never used again.
                newest += 1;
                add(&world, &leader, newest).await;
            }
            _ => vote_again(&world, &leader).await,
        }
    }
}

async fn add(world: &Arc<World>, leader: &Life, id: u64) {
    start(world, id).await;
    let result = leader.store.add_learner(peer(id), Level::NEWEST).await;
    let has_come = result.is_ok();
    told(world, "members added", format!("{id} is added"), result);
    if has_come {
        vote_again(world, leader).await;
    }
}

async fn remove(world: &World, leader: &Life, id: u64) {
    let result = leader.store.remove(MemberId(id)).await;
    let has_left = result.is_ok();
    told(world, "members removed", format!("{id} is removed"), result);
    if has_left {
        retire(world, id).await;
    }
}

/// Ends a member for good.
pub async fn retire(world: &World, id: u64) {
    world.with(|state| state.members.get_mut(&id).expect("it was there").has_left = true);
    stop(world, id).await;
}

/// Gives a vote to all who follow.
async fn vote_again(world: &World, leader: &Life) {
    let peers = leader.store.peers();
    if peers.iter().any(|status| status.role == Role::Learner) {
        let all: BTreeSet<MemberId> = peers.iter().map(|status| status.peer.id).collect();
        let what = format!("{all:?} vote");
        told(world, "votes given", what, leader.store.set_voters(all).await);
    }
}

/// Notes what was tried. It may fail, as long as no promise is broken.
fn told(world: &World, count: &str, what: String, result: Result<(), StoreError>) {
    match result {
        Ok(()) => {
            world.count(count);
            world.tell(what);
        }
        Err(error) => world.tell(format!("not done: {what}: {error}")),
    }
}
