//! Members that start, are stopped, and lose their power.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use seedbed_kinds::Rng;
use seedbed_model::{Level, MemberId};
use seedbed_store::{Peer, Store, StoreOptions, Timing};
use tokio::sync::watch;
use tokio::time::timeout;

use super::disk::{self, Disk};
use super::network::Line;
use super::world::World;

/// The longest that a start may take.
const START_MAX: Duration = Duration::from_secs(60);

/// A member: its disk, and its present life if it has one.
pub struct Member {
    pub dir: PathBuf,
    pub disk: Arc<Disk>,
    timing: Timing,
    /// How often it has begun to start.
    starts: u64,
    /// The number of its present life, from the moment at which it begins to start.
    pub present: Option<u64>,
    /// Its present life, once it has started.
    pub life: Option<Arc<Life>>,
    /// Whether it was removed for good.
    pub has_left: bool,
}

/// What a member is from its start to its end.
pub struct Life {
    pub id: u64,
    pub store: Store,
    /// The newest revision that anybody has read here.
    pub seen: AtomicU64,
    has_ended: watch::Sender<bool>,
}

impl Life {
    /// Returns when this life has ended.
    pub async fn ended(&self) {
        let mut has_ended = self.has_ended.subscribe();
        // The sender is here, so that waiting cannot fail.
        let _closed = has_ended.wait_for(|has_ended| *has_ended).await;
    }
}

pub fn peer(id: u64) -> Peer {
    Peer { id: MemberId(id), address: format!("10.0.0.{id}:8443") }
}

/// Snapshots come often. The clock of each member is a little fast or slow.
fn timing(percent: u64) -> Timing {
    let Timing { heartbeat_ms, election_ms_min, election_ms_max, .. } = Timing::default();
    Timing {
        heartbeat_ms: heartbeat_ms * percent / 100,
        election_ms_min: election_ms_min * percent / 100,
        election_ms_max: election_ms_max * percent / 100,
        snapshot_after_entries: 25,
        keep_entries: 5,
        wait_ms_max: 2500,
    }
}

impl Member {
    fn new(world: &World, id: u64) -> Self {
        let mut dice = world.dice(&format!("member {id}"));
        Self {
            dir: world.run.dir.join(id.to_string()),
            timing: timing(85 + dice.below(31)),
            disk: Disk::new(dice),
            starts: 0,
            present: None,
            life: None,
            has_left: false,
        }
    }

    /// Begins to start: gives what its store needs to know, and the number of its new life.
    fn begin(&mut self, id: u64) -> (StoreOptions, u64) {
        self.starts += 1;
        self.present = Some(self.starts);
        let (dir, timing, io) = (self.dir.clone(), self.timing.clone(), self.disk.io());
        (StoreOptions { dir, me: peer(id), level: Level::NEWEST, timing, io }, self.starts)
    }
}

/// Starts a member, for the first time or again. It must be able to, whatever has happened to it, and be it that its power
/// fails again while it starts.
pub async fn start(world: &Arc<World>, id: u64) {
    let fresh = Member::new(world, id);
    world.with(|state| {
        state.members.entry(id).or_insert(fresh);
    });
    loop {
        let (options, number) = world.with(|state| state.members.get_mut(&id).expect("it is there").begin(id));
        let line = Line { world: Arc::clone(world), from: id, life: number };
        match timeout(power_lasts(world, id, number), Store::open(options, Arc::new(line))).await {
            Ok(Ok(store)) => return begin_life(world, id, store),
            Ok(Err(error)) => world.broken("alive", format!("member {id} cannot start: {}", chain(&error))),
            Err(_) => drop(lose_what_was_not_synced(world, id)),
        }
    }
}

/// Until when a member that starts again has power.
fn power_lasts(world: &World, id: u64, number: u64) -> Duration {
    let mut dice = world.dice(&format!("start {id} {number}"));
    match number > 1 && dice.percent(20) {
        true => Duration::from_millis(dice.below(15)),
        false => START_MAX,
    }
}

fn begin_life(world: &Arc<World>, id: u64, store: Store) {
    let life = Arc::new(Life { id, store, seen: AtomicU64::new(0), has_ended: watch::Sender::new(false) });
    world.with(|state| state.members.get_mut(&id).expect("it is there").life = Some(Arc::clone(&life)));
    world.tell(format!("{id} has started"));
    tokio::spawn(watch_over(Arc::clone(world), life));
}

/// Ends a member as a service manager does.
pub async fn stop(world: &World, id: u64) {
    let Some(life) = world.with(|state| state.members.get_mut(&id)?.life.take()) else { return };
    world.tell(format!("{id} is stopped"));
    life.store.shutdown().await;
    life.has_ended.send_replace(true);
    world.with(|state| state.members.get_mut(&id).expect("it is there").present = None);
}

/// Cuts the power of a member. What goes on in this process is cut off from everything, and its files are not those that
/// it finds when it starts again.
pub fn cut_power(world: &World, id: u64) {
    let Some(life) = world.with(|state| state.members.get_mut(&id)?.life.take()) else { return };
    life.has_ended.send_replace(true);
    let old = lose_what_was_not_synced(world, id);
    tokio::spawn(async move {
        life.store.shutdown().await;
        std::fs::remove_dir_all(old).expect("nobody needs it");
    });
}

/// Gives a member new files, with what is left of the old ones, and returns where those are.
fn lose_what_was_not_synced(world: &World, id: u64) -> PathBuf {
    world.tell(format!("{id} loses power"));
    world.count("power cuts");
    let (number, old, new) = world.with(|state| {
        let member = state.members.get_mut(&id).expect("it is there");
        member.present = None;
        let new = world.run.dir.join(format!("{id}-{}", member.starts));
        (member.starts, std::mem::replace(&mut member.dir, new.clone()), new)
    });
    disk::after_power_cut(&old, &new, &mut world.dice(&format!("power cut {id} {number}")), world.flaw());
    old
}

/// Holds a member to what it must keep at every moment.
async fn watch_over(world: Arc<World>, life: Arc<Life>) {
    let mut leadership = life.store.leadership();
    loop {
        let now = leadership.borrow_and_update().clone();
        let (id, term) = (life.id, now.term.0);
        let leader = now.leader.map(|leader| leader.id.0);
        world.tell(format!("{id} is in term {term}, which {leader:?} leads"));
        tokio::select! {
            biased;
            () = life.ended() => return,
            why = life.store.stopped() => world.broken("alive", format!("member {} has stopped: {}", life.id, chain(&why))),
            changed = leadership.changed() => if changed.is_err() { return },
        }
    }
}

/// An error with its causes.
pub fn chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
