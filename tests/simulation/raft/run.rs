//! One run: a cluster is formed, things go wrong, all is mended, and every promise is looked at.

use std::sync::Arc;
use std::time::Duration;

use seedbed_kinds::Rng;
use seedbed_model::{AuditCheck, Revision};
use tokio::runtime::Builder;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;

use super::administrator::{administer, form, retire};
use super::client::Client;
use super::disk;
use super::faults;
use super::history::{self, check};
use super::member::{Life, chain};
use super::process::{LOG, Run, variable};
use super::randomness;
use super::world::World;

const CLIENTS: usize = 4;
/// How long things go wrong, in milliseconds: many short runs show more than a few long ones.
const FAULTS_MS: std::ops::Range<u64> = 1500..5000;
/// Within this time after all was mended the cluster works again, and every open request has its answer.
const RECOVERY: Duration = Duration::from_secs(10);

/// A run takes less than a second of real time, unless it stands still.
const REAL_LIMIT: Duration = Duration::from_secs(300);

/// Simulates a seed, and ends this process.
pub fn simulate(run: Run) -> ! {
    randomness::begin(run.seed);
    let runtime = Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime");
    runtime.block_on(async {
        let world = World::new(run);
        log(&world);
        end_on_panic(&world);
        end_in_time(&world);
        form(&world, 3 + world.dice("size").below(3)).await;
        let clients: Vec<_> = (0..CLIENTS).map(|number| tokio::spawn(Client::new(&world, number).work())).collect();
        let faults = tokio::spawn(faults::happen(Arc::clone(&world)));
        let administrator = tokio::spawn(administer(Arc::clone(&world)));
        let duration = FAULTS_MS.start + world.dice("length").below(FAULTS_MS.end - FAULTS_MS.start);
        sleep(Duration::from_millis(duration)).await;
        world.with(|state| state.is_over = true);
        // Faults end by themselves, and so do calls that change the group.
        faults.await.expect("a panic ends the process");
        administrator.await.expect("a panic ends the process");
        world.tell("all is mended");
        let recovered = timeout(RECOVERY, recover(&world, clients)).await;
        let Ok(lives) = recovered else { world.broken("recovery", "the cluster does not work again in time") };
        agree(&world, &lives);
        world.end(None)
    })
}

/// Shows what the store and openraft log, where somebody asks for it, by the clock of the simulation.
fn log(world: &World) {
    if let Some(filter) = variable(LOG) {
        let time = Clock(world.begun);
        tracing_subscriber::fmt().with_env_filter(filter).with_timer(time).with_writer(std::io::stderr).init();
    }
}

struct Clock(Instant);

impl FormatTime for Clock {
    fn format_time(&self, writer: &mut Writer<'_>) -> std::fmt::Result {
        write!(writer, "{} ms", self.0.elapsed().as_millis())
    }
}

/// A panic anywhere is a broken promise: tokio would hide it.
fn end_on_panic(world: &Arc<World>) {
    let world = Arc::clone(world);
    std::panic::set_hook(Box::new(move |panic| world.broken("alive", format!("something panics: {panic}"))));
}

/// A run that stands still ends, and tells where it was.
fn end_in_time(world: &Arc<World>) {
    let world = Arc::clone(world);
    std::thread::spawn(move || {
        std::thread::sleep(REAL_LIMIT);
        world.broken("alive", "it goes on for ever")
    });
}

/// Returns the members of the group once all of them have answered and have everything.
async fn recover(world: &Arc<World>, clients: Vec<JoinHandle<()>>) -> Vec<Arc<Life>> {
    let lives = loop {
        if let Some(leader) = world.leader()
            && leader.store.read_index().await.is_ok()
        {
            let group: Vec<u64> = leader.store.peers().iter().map(|status| status.peer.id.0).collect();
            let (lives, strangers): (Vec<_>, Vec<_>) = world.lives().into_iter().partition(|it| group.contains(&it.id));
            for stranger in strangers {
                retire(world, stranger.id).await;
            }
            if lives.len() < group.len() {
                world.broken("alive", format!("the group is {group:?}, and not all of them run"));
            }
            break lives;
        }
        sleep(Duration::from_millis(50)).await;
    };
    for client in clients {
        client.await.expect("a panic ends the process");
    }
    Client::new(world, CLIENTS).write_through(&lives).await;
    for life in &lives {
        if let Err(error) = life.store.read_index().await {
            world.broken("recovery", format!("member {} is not up to date: {}", life.id, chain(&error)));
        }
    }
    lives
}

/// What clients were told, and what every member has, must be one and the same.
fn agree(world: &World, lives: &[Arc<Life>]) {
    let state = world.with(|state| check(&state.operations));
    let state = state.unwrap_or_else(|(invariant, detail)| world.broken(invariant, detail));
    let mut first: Option<(AuditCheck, Vec<String>)> = None;
    for life in lives {
        let broken = |detail: String| -> ! { world.broken("agreement", format!("member {}: {detail}", life.id)) };
        let copy = life.store.state().unwrap_or_else(|error| broken(chain(&error)));
        history::same(&state, &copy, "its state").unwrap_or_else(|(_, detail)| broken(detail));
        let audit =
            life.store.audit_check(Revision(0), Revision(u64::MAX)).unwrap_or_else(|error| broken(chain(&error)));
        if audit.broken.is_some() {
            broken(format!("its chain is broken: {audit:?}"));
        }
        let rows = disk::rows(&world.with(|state| state.members[&life.id].dir.clone()));
        let (wanted, wanted_rows) = first.get_or_insert_with(|| (audit.clone(), rows.clone()));
        if *wanted != audit {
            broken(format!("its chain is {audit:?} instead of {wanted:?}"));
        }
        if let Some((found, wanted)) = rows.iter().zip(wanted_rows.iter()).find(|(found, wanted)| found != wanted) {
            broken(format!("its entry is {found} instead of {wanted}"));
        }
        if rows.len() != wanted_rows.len() {
            broken(format!("it has {} entries instead of {}", rows.len(), wanted_rows.len()));
        }
    }
}
