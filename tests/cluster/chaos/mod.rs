//! Faults on a real cluster while clients use it, with everything checked that they were told.
//!
//! Three or five voters in network namespaces, each with its state on an ext4 image. In every round clients read and
//! write registers and make things through all members, something happens to the cluster, and then must hold:
//!
//! - every register is linearizable ([`register`]), with `If-Match` as compare-and-set;
//! - nothing whose creation was acknowledged is missing on any member, and nothing that was refused is there;
//! - no member ever shows half of a plan, and the applied entries of a term are those of one leader;
//! - no member has ended that was not ended, but for one whose disk was full, which ends with an error;
//! - all members answer and hear each other again, their audit logs are equal, and their states byte for byte.

mod clients;
pub mod clock;
pub mod disk;
mod faults;
mod full;
mod history;
mod network;
mod register;
mod replicas;
pub mod rng;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::json;

use self::clients::Round;
use self::disk::Disk;
use self::faults::{Fault, Whom};
use self::history::History;
use self::replicas::{Replica, term_with_two_leaders};
pub use self::rng::SplitMix;
use crate::health::members::{self, ADDRESSES};
use crate::lab::{Lab, wait_for, with};
use crate::soak::number_of;

/// The rounds of the short run, with three members and with five. Restarts have a test of their own.
const OF_THREE: [Fault; 9] = [
    Fault::StopAndCutPower(Whom::All),
    Fault::Kill(Whom::Leader),
    Fault::CutPower(Whom::Leader),
    Fault::Fill(Whom::Leader),
    Fault::Unplug(Whom::Leader),
    Fault::Freeze(Whom::One(1)),
    Fault::BlockOutbound(Whom::Leader),
    Fault::JumpClock(Whom::Leader, -86_400),
    Fault::RestoreFollower,
];
const OF_FIVE: [Fault; 4] = [
    Fault::CutPower(Whom::Minority),
    Fault::Kill(Whom::Minority),
    Fault::BlockInbound(Whom::Minority),
    Fault::LoseAndDelay(Whom::Leader),
];
/// The seed when nobody says: the same in every run, so that a change is what makes it fail.
const SEED: u64 = 2026;
/// How long all may take to be as they should be after the faults.
const TIMEOUT: Duration = Duration::from_secs(90);

/// Runs `test` with a cluster of so many voters whose state lies on disks of their own.
fn with_disks(count: usize, test: impl FnOnce(&mut Lab, &mut [Disk])) {
    if !disk::can_run() {
        return;
    }
    with(&ADDRESSES[..count], |lab| {
        let root = lab.dir.path().to_owned();
        let mount = |node: &crate::lab::Node| Disk::mounted(root.join(format!("{}.img", node.name)), &node.state_dir);
        let mut disks: Vec<Disk> = lab.nodes.iter().map(mount).collect();
        lab.nodes.iter_mut().for_each(|node| clock::start(node, &[]));
        members::form(lab, count);
        test(lab, &mut disks);
        lab.nodes.iter_mut().for_each(|node| node.kill9());
    });
}

/// Starts whoever does not run and waits until all answer and hear each other.
fn heal(lab: &mut Lab) {
    for node in &mut lab.nodes {
        if !node.is_running() {
            clock::start(node, &[]);
        }
    }
    for node in &lab.nodes {
        node.wait_ready();
        members::wait_all_heard(node, lab.nodes.len());
    }
}

/// Daemons do not end by themselves, but for those whose disk was full.
fn none_has_died(lab: &mut Lab, fault: Fault) {
    for node in &mut lab.nodes {
        if let Some(code) = node.ended() {
            let may = matches!(fault, Fault::Fill(_)) && code == 1;
            assert!(may, "{} ended with {code} after {fault:?}:\n{}", node.name, node.log());
        }
    }
}

fn play(lab: &mut Lab, disks: &mut [Disk], number: usize, fault: Fault, rng: &mut SplitMix) {
    for name in clients::profiles(number) {
        let body = json!({ "name": name });
        // An election may leave the outcome of an attempt unknown.
        wait_for(&format!("the creation of {name}"), TIMEOUT, || {
            lab.nodes[0].request("POST", "/1.0/profiles", Some(&body));
            lab.nodes[0].get(&format!("/1.0/profiles/{name}")).is_some()
        });
        for node in &lab.nodes {
            wait_for(&format!("{name} on {}", node.name), TIMEOUT, || {
                node.get(&format!("/1.0/profiles/{name}")).is_some()
            });
        }
    }
    let (history, stop) = (History::new(), AtomicBool::new(false));
    let sockets = lab.nodes.iter().map(|node| node.state_dir.join("unix.socket")).collect();
    let round = Round { number, sockets, history: &history, stop: &stop };
    let [before, length, after] = [200 + rng.below(500), 1500 + rng.below(1500), 300 + rng.below(700)]
        .map(|milliseconds| Duration::from_millis(milliseconds as u64));
    let seeds: Vec<u64> = (0..6).map(|_| rng.below(usize::MAX) as u64).collect();
    std::thread::scope(|scope| {
        // Also when something fails: the clients would never end.
        let _stops = StopOnDrop(&stop);
        for (client, seed) in seeds.into_iter().enumerate() {
            let round = &round;
            scope.spawn(move || match client {
                0 => clients::make_things(round, client, SplitMix(seed)),
                1 => clients::apply_plans(round, SplitMix(seed)),
                _ => clients::use_registers(round, client, SplitMix(seed)),
            });
        }
        std::thread::sleep(before);
        fault.happen(lab, disks, length);
        if matches!(fault, Fault::Fill(_)) {
            // A daemon whose store has just failed takes a while to end, and has to be started again then.
            wait_for("each daemon to end or to go on", TIMEOUT, || {
                none_has_died(lab, fault);
                lab.nodes.iter().all(|node| !node.is_running() || members::is_current(node))
            });
        }
        none_has_died(lab, fault);
        heal(lab);
        std::thread::sleep(after);
    });
    none_has_died(lab, fault);
    heal(lab);
    for (node, socket) in lab.nodes.iter().zip(&round.sockets) {
        for name in clients::profiles(number) {
            wait_for(&format!("a reading of {name} on {}", node.name), TIMEOUT, || {
                clients::read(&history, socket, &name, &format!("at the end, on {}", node.name))
            });
        }
    }
    verify(lab, number, fault, &history);
}

struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn verify(lab: &Lab, number: usize, fault: Fault, history: &History) {
    let (operations, open) = history.verify().unwrap_or_else(|why| panic!("round {number}, {fault:?}: {why}"));
    let created = history.all_created();
    for node in &lab.nodes {
        let there = node.get("/1.0/profiles").unwrap_or_default();
        assert_eq!(clients::half_applied(&there), None, "round {number}, {fault:?}: half a plan on {}", node.name);
        let there: BTreeSet<&str> = there.as_array().into_iter().flatten().filter_map(|path| path.as_str()).collect();
        for name in &created {
            let path = format!("/1.0/profiles/{name}");
            assert!(there.contains(path.as_str()), "round {number}, {fault:?}: {name} is lost on {}", node.name);
        }
        for name in history.all_refused() {
            let path = format!("/1.0/profiles/{name}");
            assert!(!there.contains(path.as_str()), "round {number}, {fault:?}: {name} was refused, and is there");
        }
        wait_for(&format!("equal audit logs, seen from {}", node.name), TIMEOUT, || {
            node.run(&["audit", "verify"]).status.success()
        });
    }
    let mut replicas: Vec<Replica> = Vec::new();
    wait_for(&format!("equal databases after round {number}, {fault:?}"), TIMEOUT, || {
        replicas = lab.nodes.iter().filter_map(Replica::of).collect();
        replicas.len() == lab.nodes.len() && replicas.iter().all(|replica| replica.rows == replicas[0].rows)
    });
    assert!(replicas[0].rows.len() > created.len() && !replicas[0].leaders.is_empty(), "nothing was compared");
    assert_eq!(term_with_two_leaders(&replicas), None, "round {number}, {fault:?}");
    println!("  {number}: {fault:?}: {operations} operations, {open} open; {} things made", created.len());
}

#[test]
fn whatever_happens_nothing_acknowledged_is_lost_and_no_member_dies_of_it() {
    with_disks(3, |lab, disks| {
        let pool = lab.write("pool.yaml", "storage_pools:\n- {name: young, driver: dir}\n");
        lab.nodes[0].run_ok(&["apply", &pool]);
        // The power goes before anything was written by itself: right after forming, and right after a good stop.
        Fault::CutPower(Whom::All).happen(lab, disks, Duration::ZERO);
        heal(lab);
        lab.nodes[1].request("DELETE", "/1.0/storage-pools/young", None);
        for node in &lab.nodes {
            wait_for(&format!("the pool to go from {}", node.name), TIMEOUT, || {
                node.request("GET", "/1.0/storage-pools/young", None).0 == 404
                    && !node.state_dir.join("storage-pools/young").exists()
            });
        }
        play_all(lab, disks, &OF_THREE, seconds());
    });
}

#[test]
fn whatever_happens_nothing_is_lost_among_five_voters() {
    with_disks(5, |lab, disks| play_all(lab, disks, &OF_FIVE, seconds()));
}

#[test]
fn all_members_are_restarted_in_every_order() {
    // Five have 120 orders: that is for the long run.
    let count: usize = if seconds() == 0 { 3 } else { 5 };
    let faults: Vec<Fault> = (0..(1..=count).product::<usize>()).map(Fault::RestartAll).collect();
    with_disks(count, |lab, disks| play_all(lab, disks, &faults, 0));
}

/// How long faults are drawn by chance: `make chaos` says.
fn seconds() -> u64 {
    number_of("SEEDBED_CHAOS_SECONDS").unwrap_or(0)
}

/// Plays the `first` faults, and then any until `seconds` are over.
fn play_all(lab: &mut Lab, disks: &mut [Disk], first: &[Fault], seconds: u64) {
    let seed = number_of("SEEDBED_CHAOS_SEED").unwrap_or(SEED);
    println!("SEEDBED_CHAOS_SEED={seed}");
    let (mut rng, end) = (SplitMix(seed), Instant::now() + Duration::from_secs(seconds));
    for number in (0_usize..).take_while(|number| *number < first.len() || Instant::now() < end) {
        let fault = first.get(number).copied().unwrap_or_else(|| Fault::any(&mut rng, lab.nodes.len()));
        play(lab, disks, number, fault, &mut rng);
    }
    for node in &mut lab.nodes {
        node.stop();
        let log = node.log();
        let errors: Vec<&str> = log.lines().filter(|line| line.contains("openraft")).collect();
        assert_eq!(errors, [""; 0], "{}: what ends in good order is no error", node.name);
    }
}
