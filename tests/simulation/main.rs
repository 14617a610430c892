//! The loops under a seeded scheduler: members that lag, hosts that fail, reports that are lost, doubled and
//! reordered, crashes at every step, members that come and go, requests that race. The code is the program's own
//! (`store::transition`, `reconcile::Controller`, the kinds, the fake host); only log, network and time are simulated.
//!
//! A failure prints its seed: `SEEDBED_SEED=17 cargo test --test simulation` runs that one alone.
//!
//! `raft` is a second tier below this one: there the log is the real one.

mod bugs;
mod faults;
mod invariants;
mod log;
mod machine;
mod member;
mod neighbours;
mod people;
mod raft;
mod rng;
mod slow;
mod tally;
mod waves;
mod workloads;
mod world;

use std::collections::BTreeSet;
use std::num::NonZero;
use std::ops::Range;
use std::thread;

use bugs::Bug;
use invariants::Violation;
use tally::Tally;
use world::World;

/// As many as `make test` has time for. `make soak` runs more: `SEEDBED_SIM_SEEDS` says how many.
const SEEDS: u64 = 400;

/// A planted bug must show within so many seeds.
const SEEDS_FOR_A_BUG: Range<u64> = 0..300;

#[test]
fn every_seed_keeps_every_invariant() {
    let seeds: Vec<u64> = match number_of("SEEDBED_SEED") {
        Some(seed) => vec![seed],
        None => seeds(SEEDS),
    };
    let runs = in_threads(&seeds, |seed| World::run(seed, &bugs::NONE).map_err(|violation| told(seed, &violation)));
    let failures: Vec<&String> = runs.iter().filter_map(|run| run.as_ref().err()).collect();
    assert!(failures.is_empty(), "{} of {} seeds fail. The first:\n{}", failures.len(), seeds.len(), failures[0]);
    let tally = runs.into_iter().flatten().fold(Tally::default(), Tally::plus);
    println!("{tally:#?}");
    if seeds.len() > 1 {
        tally.assert_rich(seeds.len());
    }
}

#[test]
fn every_planted_bug_is_caught_by_its_invariant() {
    let bugs: Vec<&'static Bug> = bugs::ALL.iter().collect();
    let misses: Vec<String> = in_threads(&bugs, miss).into_iter().flatten().collect();
    assert!(misses.is_empty(), "{}", misses.join("\n"));
}

/// Why a planted bug was not caught as it must be.
fn miss(bug: &'static Bug) -> Option<String> {
    // A run ends at its first violation, which may be another consequence of the same bug.
    let mut others = BTreeSet::new();
    for (seed, violation) in SEEDS_FOR_A_BUG.filter_map(|seed| Some((seed, World::run(seed, bug).err()?))) {
        let by = violation.invariant;
        if bug.caught_by.contains(&by) {
            println!("{by:14} caught at seed {seed:2}: {}", bug.name);
            return None;
        }
        others.insert(by);
    }
    Some(format!("in {} seeds caught by {others:?}, not by {:?}: {}", SEEDS_FOR_A_BUG.end, bug.caught_by, bug.name))
}

fn told(seed: u64, violation: &Violation) -> String {
    let Violation { invariant, detail } = violation;
    format!(
        "seed {seed} breaks `{invariant}` {detail}\nto run it alone: SEEDBED_SEED={seed} cargo test --test simulation"
    )
}

/// `SEEDBED_SIM_SEEDS` seeds, or else `count`, from `SEEDBED_FIRST_SEED` on.
fn seeds(count: u64) -> Vec<u64> {
    let first = number_of("SEEDBED_FIRST_SEED").unwrap_or(0);
    (first..first + number_of("SEEDBED_SIM_SEEDS").unwrap_or(count)).collect()
}

#[expect(clippy::disallowed_methods, reason = "the environment is how seeds are given on the command line")]
fn number_of(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{variable} is a number")))
}

/// Runs all inputs on all processors; what is found comes in the order of the inputs.
fn in_threads<T: Copy + Send + Sync, R: Send>(inputs: &[T], run: impl Fn(T) -> R + Sync) -> Vec<R> {
    let n_threads = thread::available_parallelism().map_or(1, NonZero::get);
    let part = inputs.len().div_ceil(n_threads).max(1);
    thread::scope(|scope| {
        let run = &run;
        let running: Vec<_> = inputs
            .chunks(part)
            .map(|part| scope.spawn(move || part.iter().map(|input| run(*input)).collect::<Vec<R>>()))
            .collect();
        running.into_iter().flat_map(|thread| thread.join().expect("no simulation panics")).collect()
    })
}
