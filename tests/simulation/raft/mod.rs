//! The second tier: the real openraft and the whole store, with its log and its state in SQLite, under a network, disks and
//! a clock that a seed drives. The first tier asks whether the loops are right when the log is; this one whether it is.
//!
//! Members lose their power and what they had not synced, messages are lost, late, doubled and overtaken, lines are cut in one
//! direction, disks are slow, clocks run fast or slow, snapshots are taken, members come and go. Meanwhile clients write and
//! read. In the end no acknowledged write is lost or done twice, nobody has read the past, all members have the same, and
//! the cluster works again soon after all was mended.
//!
//! How many lead in one term is not looked at: openraft orders votes by term and member, so that a second member may take
//! over within a term. What counts is that every entry is the same everywhere, with the term and the leader that it is of.
//!
//! `SEEDBED_SIM_SEED=17 cargo test --test simulation raft -- --nocapture` repeats one seed and tells what happened; with
//! `RUST_LOG=openraft=debug` also what openraft thinks.

mod administrator;
mod bugs;
mod client;
mod disk;
mod faults;
mod history;
mod member;
mod network;
mod process;
mod randomness;
mod run;
mod world;

use std::collections::BTreeMap;

use bugs::Bug;
use process::{Outcome, Run, Violation, variable};

use crate::{in_threads, seeds};

/// How many seeds are run, unless the environment says another number.
const SEEDS: u64 = 300;

/// A planted bug must show within so many seeds.
const SEEDS_FOR_A_BUG: u64 = 100;

/// What must happen often, or the promises are kept for nothing.
const EVENTS: &[&str] = &[
    "glances",
    "leads handed over",
    "lines cut",
    "members added",
    "members removed",
    "messages doubled",
    "messages lost",
    "power cuts",
    "reads",
    "requests repeated",
    "snapshots sent",
    "snapshots taken",
    "votes taken away",
    "writes",
    "writes refused",
];

#[test]
fn every_seed_keeps_what_raft_promises() {
    let number = |name| variable(name).map(|text| text.parse().expect("a number"));
    let one: Option<u64> = number(process::SEED);
    let seeds = one.map_or_else(|| seeds(SEEDS), |seed| vec![seed]);
    let outcomes = in_threads(&seeds, |seed| {
        let mut outcome = process::run(seed, "");
        // Nobody reads what happened where all went well.
        if one.is_none() && outcome.violation.is_none() {
            outcome.trace.clear();
        }
        outcome
    });
    if one.is_some() {
        println!("{}", outcomes[0].trace.join("\n"));
    }
    let broken: Vec<(&u64, &Outcome)> = seeds.iter().zip(&outcomes).filter(|(_, it)| it.violation.is_some()).collect();
    if let Some((seed, outcome)) = broken.first() {
        let others: Vec<&u64> = broken.iter().map(|(seed, _)| *seed).collect();
        panic!("{} of {} seeds fail: {others:?}. The first:\n{}", broken.len(), seeds.len(), told(**seed, outcome));
    }
    let mut counts: BTreeMap<&str, u64> = EVENTS.iter().map(|event| (*event, 0)).collect();
    for (event, count) in outcomes.iter().flat_map(|outcome| &outcome.counts) {
        *counts.entry(event).or_default() += count;
    }
    println!("{counts:#?}");
    let is_rich = seeds.len() == 1 || counts.values().all(|count| *count * 20 > seeds.len() as u64);
    assert!(is_rich, "something hardly ever happens: {counts:#?}");
}

#[test]
fn every_planted_bug_of_disks_networks_and_clients_is_caught() {
    let bugs: Vec<&'static Bug> = bugs::ALL.iter().collect();
    let misses: Vec<String> = in_threads(&bugs, miss).into_iter().flatten().collect();
    assert!(misses.is_empty(), "{}", misses.join("\n"));
}

/// Why a planted bug was not caught as it must be.
fn miss(bug: &'static Bug) -> Option<String> {
    let found = (0..SEEDS_FOR_A_BUG).find_map(|seed| Some((seed, process::run(seed, bug.name).violation?)));
    let Some((seed, Violation { invariant, detail })) = found else {
        return Some(format!("not caught in {SEEDS_FOR_A_BUG} seeds: {}", bug.name));
    };
    println!("{invariant:10} caught at seed {seed:2}: {}", bug.name);
    let is_right = bug.caught_by.contains(&invariant.as_str());
    (!is_right).then(|| format!("caught by {invariant}, not by {:?}: {}: {detail}", bug.caught_by, bug.name))
}

#[test]
fn a_seed_gives_the_same_run_again() {
    for seed in [1, 2, 3] {
        let [once, again] = [(); 2].map(|()| process::run(seed, "").trace);
        let differs = once.iter().zip(&again).find(|(once, again)| once != again);
        assert!(differs.is_none() && once.len() == again.len(), "seed {seed} differs: {differs:?}");
    }
}

fn told(seed: u64, outcome: &Outcome) -> String {
    let Some(Violation { invariant, detail }) = &outcome.violation else { return String::new() };
    let last = outcome.trace.len().saturating_sub(40);
    format!(
        "seed {seed} breaks `{invariant}`: {detail}\nto run it alone: {}={seed} cargo test --test simulation raft -- \
         --nocapture\nbefore that:\n{}",
        process::SEED,
        outcome.trace[last..].join("\n")
    )
}

#[test]
#[ignore = "the other tests start a process for each run, which runs this one"]
fn one_run() {
    let run = Run::of_this_process().expect("another test names the run");
    run::simulate(run);
}
