//! A seeded simulation of the lease protocol that tries to make two copies of an instance run.
//!
//! It covers one tenure: the active member, two possible standbys and the log. `SEEDBED_SIM_SEEDS` sets the number of seeds,
//! and `SEEDBED_FIRST_SEED` the first one.

mod active;
mod faults;
mod scenarios;
mod standby;
mod world;

use std::collections::BTreeMap;

use faults::SimFault;
use scenarios::{attack_on, disturbed, random, scripted};
use world::{ACTIVE, SimMilestone, SimMutation, SimWorld};

const SEEDS: u64 = 1_500;

#[expect(clippy::disallowed_methods, reason = "the environment is how seeds are given on the command line")]
fn seeds() -> std::ops::Range<u64> {
    let number = |name| std::env::var(name).map_or(0, |text| text.parse::<u64>().expect("a number"));
    let first = number("SEEDBED_FIRST_SEED");
    first..first + number("SEEDBED_SIM_SEEDS").max(SEEDS)
}

fn assert_one_copy(world: &SimWorld, seed: u64) {
    assert!(!world.has_reached(SimMilestone::TwoCopies), "two copies ran with seed {seed}:\n{}", world.history());
}

#[test]
fn two_copies_never_run_under_random_faults() {
    let mut counts = BTreeMap::new();
    for seed in seeds() {
        let world = random(seed, None);
        assert_one_copy(&world, seed);
        for milestone in world.reached.keys() {
            *counts.entry(*milestone).or_insert(0) += 1;
        }
    }
    println!("{counts:?}");
    for milestone in SimMilestone::EXPECTED {
        assert!(counts.get(&milestone).is_some_and(|count| *count >= 10), "too few reach {milestone:?}: {counts:?}");
    }
}

#[test]
fn two_copies_never_run_in_variations_of_the_attacks() {
    for (seed, mutation) in seeds().take(seeds().count() / 2).zip(SimMutation::ALL.into_iter().cycle()) {
        assert_one_copy(&disturbed(seed, &attack_on(mutation), None), seed);
    }
}

#[test]
fn a_seed_repeats() {
    assert_eq!(random(7, None).history(), random(7, None).history());
}

/// The attack ends in a promotion either way, and runs two copies only with the mutation.
fn assert_caught(mutation: SimMutation) {
    let script = attack_on(mutation);
    let sound = scripted(SimWorld::calm(0, None), &script);
    assert_one_copy(&sound, 0);
    assert!(sound.has_reached(SimMilestone::Promotion), "no promotion:\n{}", sound.history());
    let mutant = scripted(SimWorld::calm(0, Some(mutation)), &script);
    assert!(mutant.has_reached(SimMilestone::TwoCopies), "{mutation:?} is not caught:\n{}", mutant.history());
}

#[test]
fn a_wait_of_14_seconds_runs_two_copies() {
    assert_caught(SimMutation::ShortWait);
}

#[test]
fn a_claim_that_is_not_synced_runs_two_copies() {
    assert_caught(SimMutation::UnsyncedClaim);
}

#[test]
fn a_recorded_revision_that_falls_runs_two_copies() {
    assert_caught(SimMutation::FallingRecord);
}

#[test]
fn a_release_while_the_arming_may_commit_runs_two_copies() {
    assert_caught(SimMutation::EarlyRelease);
}

#[test]
fn an_arming_that_is_not_synced_runs_two_copies() {
    assert_caught(SimMutation::UnsyncedArming);
}

#[test]
fn a_promise_that_revives_a_lease_after_a_reboot_runs_two_copies() {
    assert_caught(SimMutation::PromiseAfterReboot);
}

#[test]
fn random_faults_alone_catch_the_simple_mutations() {
    for mutation in [SimMutation::ShortWait, SimMutation::UnsyncedClaim] {
        let is_caught = (0..SEEDS).any(|seed| random(seed, Some(mutation)).has_reached(SimMilestone::TwoCopies));
        assert!(is_caught, "{mutation:?} is not caught");
    }
}

/// Runs with drifting clocks, and with the faults at every offset in a renewal. Yields the time of the first fault too.
fn armed_runs(faults: &[(u64, SimFault)]) -> impl Iterator<Item = (u64, SimWorld)> {
    (0..20).map(move |seed| {
        let start = 10_000 + seed * 100;
        let script: Vec<_> = faults.iter().map(|(after, fault)| (start + after, *fault)).collect();
        let world = scripted(SimWorld::calm(seed, None).with_drift(), &script);
        assert!(world.reached[&SimMilestone::Arming] < start);
        assert_one_copy(&world, seed);
        (start, world)
    })
}

fn assert_undisturbed(faults: &[(u64, SimFault)]) {
    for (_, world) in armed_runs(faults) {
        let is_disturbed = world.has_reached(SimMilestone::Freeze) || world.has_reached(SimMilestone::Promotion);
        assert!(world.active.is_running() && !is_disturbed, "{}", world.history());
    }
}

#[test]
fn the_loss_of_the_quorum_freezes_nothing() {
    assert_undisturbed(&[(0, SimFault::LoseQuorum)]);
}

#[test]
fn the_loss_of_the_standby_freezes_nothing() {
    assert_undisturbed(&[(0, SimFault::PowerCut { member: 1, lost: 0 })]);
    assert_undisturbed(&[(0, SimFault::Isolate(1))]);
    assert_undisturbed(&[(0, SimFault::Cut(ACTIVE, 1))]);
}

#[test]
fn a_restart_of_the_daemon_freezes_nothing() {
    let (kill, start) = ((0, SimFault::Kill(ACTIVE)), (5_000, SimFault::Start(ACTIVE)));
    assert_undisturbed(&[kill, start]);
    assert_undisturbed(&[(0, SimFault::LoseQuorum), kill, start]);
}

#[test]
fn a_crash_of_the_active_member_leads_to_a_promotion_within_35_seconds() {
    for crash in [SimFault::PowerCut { member: ACTIVE, lost: 0 }, SimFault::Kill(ACTIVE), SimFault::Stop(ACTIVE)] {
        for (start, world) in armed_runs(&[(0, crash)]) {
            let promoted = world.reached.get(&SimMilestone::Promotion);
            assert!(promoted.is_some_and(|time| *time <= start + 35_000), "{}", world.history());
        }
    }
}
