//! What goes wrong: power cuts, stops, cut lines, bad networks and slow disks, each for a while and many at the same time.

use std::sync::Arc;
use std::time::Duration;

use seedbed_kinds::Rng;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::member::{cut_power, start, stop};
use super::world::World;
use crate::rng::Seeded;

/// The longest pause between two faults, in milliseconds.
const PAUSE_MS_MAX: u64 = 900;
/// The longest that a fault lasts, in milliseconds.
const FAULT_MS_MAX: u64 = 1500;

/// Lets things go wrong until the run is over. In the end all are mended.
pub async fn happen(world: Arc<World>) {
    let mut dice = world.dice("faults");
    let mut faults = JoinSet::new();
    while !world.is_over() {
        sleep(Duration::from_millis(dice.below(PAUSE_MS_MAX))).await;
        let (duration, lives) = (Duration::from_millis(dice.below(FAULT_MS_MAX)), world.lives());
        let Some(id) = dice.pick(&lives).map(|life| life.id) else { continue };
        let leader = world.leader().map_or(id, |leader| leader.id);
        let world = Arc::clone(&world);
        match dice.below(20) {
            0..=2 => drop(faults.spawn(restart(world, vec![id], duration))),
            3..=4 => drop(faults.spawn(restart(world, vec![leader], duration))),
            5 => drop(faults.spawn(restart(world, lives.iter().map(|life| life.id).collect(), duration / 4))),
            6..=7 => drop(faults.spawn(stop_and_start(world, id, duration))),
            8..=10 => {
                let others: Vec<u64> = lives.iter().map(|life| life.id).filter(|other| *other != id).collect();
                let line = dice.pick(&others).map(|other| (id, *other));
                faults.spawn(cut(world, line.into_iter().collect(), duration));
            }
            11..=13 => {
                let id = if dice.percent(50) { id } else { leader };
                let lines = around(&mut dice, id, lives.iter().map(|life| life.id));
                faults.spawn(cut(world, lines, duration));
            }
            14..=16 => drop(faults.spawn(bad_network(world, dice.below(30), dice.below(15), dice.below(20), duration))),
            _ => drop(faults.spawn(slow_disk(world, id, 10 + dice.below(900), duration))),
        }
    }
    faults.join_all().await;
}

/// Power fails, for several at the same instant.
async fn restart(world: Arc<World>, ids: Vec<u64>, duration: Duration) {
    for id in &ids {
        cut_power(&world, *id);
    }
    sleep(duration).await;
    for id in ids {
        start_again(&world, id).await;
    }
}

async fn stop_and_start(world: Arc<World>, id: u64, duration: Duration) {
    stop(&world, id).await;
    sleep(duration).await;
    start_again(&world, id).await;
}

/// Starts a member that is down, unless it was removed meanwhile or somebody else starts it.
async fn start_again(world: &Arc<World>, id: u64) {
    let is_down = |member: &super::member::Member| member.present.is_none() && !member.has_left;
    if world.with(|state| state.members.get(&id).is_some_and(is_down)) {
        start(world, id).await;
    }
}

/// The lines to, from or between a member and all others.
fn around(dice: &mut Seeded, id: u64, others: impl Iterator<Item = u64>) -> Vec<(u64, u64)> {
    let (is_deaf, is_mute) = [(true, false), (false, true), (true, true)][dice.index(3)];
    let lines = others.filter(|other| *other != id).flat_map(|other| [((other, id), is_deaf), ((id, other), is_mute)]);
    lines.filter(|(_, is_cut)| *is_cut).map(|(line, _)| line).collect()
}

async fn cut(world: Arc<World>, lines: Vec<(u64, u64)>, duration: Duration) {
    world.tell(format!("cut are {lines:?}"));
    world.count("lines cut");
    world.with(|state| state.network.cuts.extend(&lines));
    sleep(duration).await;
    world.with(|state| state.network.cuts.retain(|line| !lines.contains(line)));
}

async fn bad_network(world: Arc<World>, lost: u64, late: u64, doubled: u64, duration: Duration) {
    world.tell(format!("of 100 messages {lost} are lost, {late} late, {doubled} doubled"));
    let set = |(lost, late, doubled)| {
        world.with(|state| (state.network.lost, state.network.late, state.network.doubled) = (lost, late, doubled));
    };
    set((lost, late, doubled));
    sleep(duration).await;
    set((0, 0, 0));
}

async fn slow_disk(world: Arc<World>, id: u64, ms_max: u64, duration: Duration) {
    world.tell(format!("the disk of {id} takes up to {ms_max} ms"));
    let disk = world.with(|state| Arc::clone(&state.members[&id].disk));
    disk.slow_down(Some(ms_max));
    sleep(duration).await;
    disk.slow_down(None);
}
