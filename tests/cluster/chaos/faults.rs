//! What can happen to a cluster.

use std::time::Duration;

use super::clock;
use super::disk::Disk;
use super::network::{Delay, Filter};
use super::rng::SplitMix;
use crate::health::members::{self, copy_database, restore_database};
use crate::lab::{Lab, wait_for};

/// One fault of a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// `kill -9` of these.
    Kill(Whom),
    /// They stand still for a while and go on.
    Freeze(Whom),
    /// Their cables are out for a while.
    Unplug(Whom),
    /// Their disks are full for a while.
    Fill(Whom),
    /// They lose their power: what was not synced is gone.
    CutPower(Whom),
    /// They are stopped in good order and lose their power right after it.
    StopAndCutPower(Whom),
    /// A one-way partition: they reach the others, who do not reach them.
    BlockInbound(Whom),
    /// The other way round.
    BlockOutbound(Whom),
    /// Their links lose packets and delay the rest.
    LoseAndDelay(Whom),
    /// Their clocks jump by so many seconds, and back later.
    JumpClock(Whom, i64),
    /// A follower gets an old copy of its database. Raft survives that only while the others stay up.
    RestoreFollower,
    /// All are stopped, and then started, in the order with this number.
    RestartAll(usize),
}

/// Whom it happens to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Whom {
    /// The one that leads.
    Leader,
    /// Any one.
    One(usize),
    /// The leader, and as many more as the quorum can spare.
    Minority,
    /// All of them.
    All,
}

impl Fault {
    /// Any fault of a cluster of this size.
    pub fn any(rng: &mut SplitMix, members: usize) -> Self {
        let whom = match rng.below(5) {
            0 => Whom::Leader,
            1 => Whom::Minority,
            2 | 3 => Whom::One(rng.below(members)),
            _ => Whom::All,
        };
        match rng.below(16) {
            0 | 1 => Self::Kill(whom),
            2 => Self::Freeze(whom),
            3 | 4 => Self::Unplug(whom),
            5 => Self::Fill(if whom == Whom::All { Whom::Leader } else { whom }),
            6..=8 => Self::CutPower(whom),
            9 => Self::StopAndCutPower(whom),
            10 => Self::BlockInbound(whom),
            11 => Self::BlockOutbound(whom),
            12 => Self::LoseAndDelay(whom),
            13 => Self::JumpClock(whom, [-86_400, -60, 60, 86_400][rng.below(4)]),
            14 => Self::RestoreFollower,
            _ => Self::RestartAll(rng.below((1..=members).product())),
        }
    }

    /// Lets it happen for `length`, and takes it back. Daemons that it ended do not run then.
    pub fn happen(self, lab: &mut Lab, disks: &mut [Disk], length: Duration) {
        let pause = || std::thread::sleep(length);
        match self {
            Self::Kill(whom) => {
                whom.of(lab).into_iter().for_each(|number| lab.nodes[number].kill9());
                pause();
            }
            Self::Freeze(whom) => {
                let frozen = whom.of(lab);
                frozen.iter().for_each(|number| lab.nodes[*number].signal("STOP"));
                pause();
                frozen.iter().for_each(|number| lab.nodes[*number].signal("CONT"));
            }
            Self::Unplug(whom) => {
                let alone = whom.of(lab);
                alone.iter().for_each(|number| lab.cable(number + 1, "down"));
                pause();
                alone.iter().for_each(|number| lab.cable(number + 1, "up"));
            }
            Self::Fill(whom) => {
                let full = whom.of(lab);
                full.iter().for_each(|number| disks[*number].fill());
                pause();
                full.iter().for_each(|number| disks[*number].free());
            }
            Self::CutPower(whom) => cut(lab, disks, &whom.of(lab), pause),
            Self::StopAndCutPower(whom) => {
                let stopped = whom.of(lab);
                stopped.iter().for_each(|number| lab.nodes[*number].stop());
                cut(lab, disks, &stopped, pause);
            }
            Self::BlockInbound(whom) => hold(whom.of(lab), length, |number| Filter::no_requests(&lab.nodes[number])),
            Self::BlockOutbound(whom) => hold(whom.of(lab), length, |number| Filter::no_answers(&lab.nodes[number])),
            Self::LoseAndDelay(whom) => {
                let lab: &Lab = lab;
                hold(whom.of(lab), length, |number| (Delay::of(lab, number), Filter::lossy(&lab.nodes[number])));
            }
            Self::JumpClock(whom, seconds) => {
                let wrong = whom.of(lab);
                wrong.iter().for_each(|number| clock::jump(&lab.nodes[*number], seconds));
                pause();
                wrong.iter().for_each(|number| clock::jump(&lab.nodes[*number], 0));
            }
            Self::RestoreFollower => restore_follower(lab, length),
            Self::RestartAll(number) => restart_all(lab, number),
        }
    }
}

/// Keeps a fault that ends with its value on each of these machines.
fn hold<T>(whom: Vec<usize>, length: Duration, fault: impl Fn(usize) -> T) {
    let _held: Vec<T> = whom.into_iter().map(fault).collect();
    std::thread::sleep(length);
}

fn restore_follower(lab: &mut Lab, length: Duration) {
    let number = (members::leader(lab) + 1) % lab.nodes.len();
    let node = &mut lab.nodes[number];
    node.kill9();
    copy_database(node);
    clock::start(node, &[]);
    node.wait_ready();
    std::thread::sleep(length);
    node.kill9();
    restore_database(node);
    // What it has forgotten must be on most members before it votes again.
    lab.nodes.iter().filter(|node| node.is_running()).for_each(members::catch_up);
}

fn restart_all(lab: &mut Lab, number: usize) {
    let order = order(lab.nodes.len(), number);
    order.iter().for_each(|number| lab.nodes[*number].stop());
    for number in order {
        let node = &mut lab.nodes[number];
        clock::start(node, &[]);
        wait_for("a daemon without its cluster", Duration::from_secs(90), || node.get("/1.0/metrics").is_some());
    }
}

/// One of the `count!` orders of so many machines.
fn order(count: usize, mut number: usize) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    for at in 0..count {
        order.swap(at, at + number % (count - at));
        number /= count - at;
    }
    order
}

#[test]
fn every_order_has_a_number() {
    let orders: std::collections::BTreeSet<Vec<usize>> = (0..120).map(|number| order(5, number)).collect();
    assert_eq!(orders.len(), 120);
}

/// Nothing that is written while the processes end may reach the disks.
fn cut(lab: &mut Lab, disks: &mut [Disk], whom: &[usize], pause: impl Fn()) {
    whom.iter().for_each(|number| disks[*number].cut_power());
    whom.iter().for_each(|number| lab.nodes[*number].kill9());
    pause();
    whom.iter().for_each(|number| disks[*number].power_on());
}

impl Whom {
    fn of(self, lab: &Lab) -> Vec<usize> {
        match self {
            Self::Leader => vec![members::leader(lab)],
            Self::Minority => {
                (0..lab.nodes.len()).cycle().skip(members::leader(lab)).take(lab.nodes.len() / 2).collect()
            }
            Self::One(number) => vec![number],
            Self::All => (0..lab.nodes.len()).collect(),
        }
    }
}
