//! The runs: random faults, and a directed attack on each rule.

use super::faults::SimFault::{
    self, ApplyOne, ContainerExit, Cut, DelayProposals, Disarm, FinishSeeding, Isolate, Join, Kill, LoseQuorum, Mend,
    OperatorClaim, PowerCut, Recreate, RegainQuorum, Rewrite, Start, Stop,
};
use super::world::{ACTIVE, LEADER, SimMilestone, SimMutation, SimWorld, TICK};

/// Faults, with their times.
type SimScript = Vec<(u64, SimFault)>;

const LENGTH: u64 = 120_000;
/// How long a random run goes on after the promotion.
const AFTERMATH: u64 = 40_000;

/// `add` may extend the script before each tick, and ends the run by returning false.
fn run(mut world: SimWorld, mut script: SimScript, add: impl Fn(&mut SimWorld, &mut SimScript) -> bool) -> SimWorld {
    let mut next = 0;
    while world.now < LENGTH {
        let known = script.len();
        if !add(&mut world, &mut script) {
            break;
        }
        if world.now == 0 || script.len() > known {
            script[next..].sort_by_key(|(time, _)| *time);
        }
        while next < script.len() && script[next].0 <= world.now {
            world.inject(script[next].1);
            next += 1;
        }
        world.tick();
    }
    world
}

pub fn scripted(world: SimWorld, script: &[(u64, SimFault)]) -> SimWorld {
    run(world, script.to_vec(), |_, _| true)
}

/// Faults come at random, and more often just after a proposal or a commit.
pub fn random(seed: u64, mutation: Option<SimMutation>) -> SimWorld {
    let mut world = SimWorld::calm(seed, mutation).with_drift();
    world.is_rough = !world.rng.one_in(4);
    let period = world.rng.pick(&[20, 50, 100]);
    run(world, Vec::new(), |world, script| {
        if world.rng.one_in(if world.now <= world.changed + 2 * TICK { 8 } else { period }) {
            script.extend(episode(world));
        }
        !world.committed().is_promoted || world.now < world.reached[&SimMilestone::Promotion] + AFTERMATH
    })
}

/// A script with shifted times, drifting clocks and a few more faults.
pub fn disturbed(seed: u64, script: &[(u64, SimFault)], mutation: Option<SimMutation>) -> SimWorld {
    let mut world = SimWorld::calm(seed, mutation).with_drift();
    world.is_rough = world.rng.one_in(2);
    let mut shift = 0;
    let shifted = script.iter().map(|(time, fault)| {
        shift += world.rng.below(600);
        (time + shift, *fault)
    });
    let script = shifted.collect();
    run(world, script, |world, script| {
        if world.rng.one_in(200) {
            script.extend(episode(world));
        }
        true
    })
}

/// A fault that begins now, and its repair.
fn episode(world: &mut SimWorld) -> SimScript {
    let (now, standby, rng) = (world.now, world.committed().standby, &mut world.rng);
    let member = rng.pick(&[ACTIVE, ACTIVE, ACTIVE, standby, standby, 3 - standby]);
    let peer = if member == ACTIVE { standby } else { ACTIVE };
    let other = rng.pick(&[LEADER, peer]);
    let longest = rng.pick(&[3_000, 15_000, 40_000, 80_000]);
    let length = rng.below(longest);
    let (soon, end) = (now + rng.below(5_000), now + length);
    let power_cut = PowerCut { member, lost: rng.pick(&[0, 1, 2, 2, 3, 4, 6]) };
    match rng.below(20) {
        0 => vec![(now, Cut(member, other)), (end, Mend(member, other))],
        1 => vec![(now, Cut(other, member)), (end, Mend(other, member))],
        2..=5 => {
            let mut script = vec![(now, Isolate(member)), (end, Join(member, other))];
            let last = end + rng.below(longest);
            script.extend((0..=LEADER).map(|other| (last, Join(member, other))));
            script
        }
        6 => vec![(now, LoseQuorum), (end, RegainQuorum)],
        7 | 8 => vec![(now, DelayProposals(member, length)), (end, DelayProposals(member, 0))],
        9 => vec![(now, Kill(member)), (rng.pick(&[soon, end]), Start(member))],
        10 => vec![(now, Stop(member)), (end, Start(member))],
        11 => vec![(now, power_cut), (end, Start(member))],
        12 | 13 => vec![
            (now, power_cut),
            (now, Cut(LEADER, member)),
            (soon, Start(member)),
            (soon + rng.below(longest), ApplyOne(member)),
            (soon + length, Mend(LEADER, member)),
        ],
        14 => vec![(now, ContainerExit)],
        15 | 16 => vec![(now, OperatorClaim)],
        17 => vec![(now, Disarm)],
        18 => vec![(now, Rewrite)],
        _ => vec![(now, Recreate(rng.pick(&[1, 2]))), (soon, FinishSeeding), (soon + length, FinishSeeding)],
    }
}

/// The faults that run two copies in a calm world with this mutation. There, the record is armed within the first second.
pub fn attack_on(mutation: SimMutation) -> SimScript {
    match mutation {
        // The claim directly follows a renewal.
        SimMutation::ShortWait => vec![(10_200, OperatorClaim), (10_200, Isolate(ACTIVE))],
        // After its promotion, the standby is rolled back to `Armed`, and the active member reaches it again.
        SimMutation::UnsyncedClaim => vec![
            (5_000, Isolate(ACTIVE)),
            (40_000, PowerCut { member: 1, lost: 2 }),
            (40_000, Cut(LEADER, 1)),
            (41_000, Start(1)),
            (42_000, Join(ACTIVE, 1)),
        ],
        // It is rolled back to an earlier claim instead, records that, and then applies the withdrawal.
        SimMutation::FallingRecord => vec![
            (5_000, OperatorClaim),
            (9_000, Isolate(ACTIVE)),
            (42_000, PowerCut { member: 1, lost: 3 }),
            (42_000, Cut(LEADER, 1)),
            (43_000, Start(1)),
            (44_000, ApplyOne(1)),
            (45_000, Join(ACTIVE, 1)),
        ],
        // The arming is committed after the second renewal, when the active member is cut off.
        SimMutation::EarlyRelease => vec![(0, DelayProposals(ACTIVE, 10_000)), (3_000, Isolate(ACTIVE))],
        // The same, with a reboot before the second renewal.
        SimMutation::UnsyncedArming => vec![
            (0, DelayProposals(ACTIVE, 10_000)),
            (1_000, PowerCut { member: ACTIVE, lost: 0 }),
            (1_000, Cut(ACTIVE, 1)),
            (2_000, Start(ACTIVE)),
            (5_000, Isolate(ACTIVE)),
        ],
        // Standby 1 does not learn that 2 has replaced it. The active member is rolled back to that time too, and gets a
        // promise from 1 during the wait of 2. A read then lets it start the container, and its withdrawal is late.
        SimMutation::PromiseAfterReboot => vec![
            (5_000, Cut(LEADER, 1)),
            (5_000, Recreate(2)),
            (6_000, FinishSeeding),
            (15_000, PowerCut { member: ACTIVE, lost: 4 }),
            (15_000, Cut(LEADER, ACTIVE)),
            (15_000, DelayProposals(ACTIVE, 60_000)),
            (35_000, Start(ACTIVE)),
            (39_000, Mend(LEADER, ACTIVE)),
            (42_000, Isolate(ACTIVE)),
        ],
    }
}
