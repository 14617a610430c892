//! Real containers are launched, stopped, moved and deleted at random, while members are killed in the middle of it. None ever
//! runs twice, none loses what was written into it, and in the end each is on exactly one member.
//!
//! `SEEDBED_SOAK_SEED` chooses the requests and the victims, and `SEEDBED_SOAK_SECONDS` says for how long.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, Instant};

use seedbed_model::Object;

use super::{root, stored, with_cluster};
use crate::chaos::rng::SplitMix;
use crate::lab::{Lab, exists, wait_for};

const NAMES: [&str; 3] = ["c1", "c2", "c3"];
/// However slow the machine is, a run has so many moves, and so many deaths during one.
const EVENTS_MIN: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(180);

struct Soak<'a> {
    lab: &'a mut Lab,
    rng: SplitMix,
    /// What was last written into each instance that nobody has tried to delete since.
    written: BTreeMap<&'static str, String>,
    n_requests: usize,
    n_moves: usize,
    n_deaths_in_moves: usize,
}

fn setting(name: &str, usual: u64) -> u64 {
    std::env::var_os(name).map_or(usual, |text| text.to_string_lossy().parse().expect("a number"))
}

#[test]
fn instances_come_move_and_go_while_members_are_killed() {
    with_cluster(|lab| {
        let (seed, seconds) = (setting("SEEDBED_SOAK_SEED", 1), setting("SEEDBED_SOAK_SECONDS", 10));
        println!("to repeat it: SEEDBED_SOAK_SEED={seed}");
        let (rng, written) = (SplitMix(seed), BTreeMap::new());
        let mut soak = Soak { lab, rng, written, n_requests: 0, n_moves: 0, n_deaths_in_moves: 0 };
        let end = Instant::now() + Duration::from_secs(seconds);
        while Instant::now() < end || soak.n_moves.min(soak.n_deaths_in_moves) < EVENTS_MIN {
            assert!(Instant::now() < end + TIMEOUT, "hardly anything moves");
            soak.turn();
        }
        soak.check_at_rest();
        println!(
            "{} requests, {} moves, {} deaths during moves",
            soak.n_requests, soak.n_moves, soak.n_deaths_in_moves
        );
    });
}

impl Soak<'_> {
    fn turn(&mut self) {
        let (name, target) = (NAMES[self.rng.below(NAMES.len())], format!("node{}", 1 + self.rng.below(3)));
        let is_there = self.instances().iter().any(|instance| instance.key.name == name);
        match self.rng.below(8) {
            _ if !is_there => {
                self.ask(&["launch", "busybox", name, "--target", &target], 10);
                self.write(name);
            }
            0 => {
                self.written.remove(name);
                self.ask(&["delete", name, "--force"], 20);
            }
            1 | 2 => {
                self.ask(&["start", name], 10);
                self.write(name);
            }
            3 => self.n_moves += usize::from(self.ask(&["move", name, "--target", &target], 50)),
            _ => {
                self.ask(&["stop", name, "--force"], 5);
                self.n_moves += usize::from(self.ask(&["move", name, "--target", &target], 50));
            }
        }
    }

    /// Whether a command has succeeded. So often in a hundred, a member is killed meanwhile.
    fn ask(&mut self, words: &[&str], deaths: usize) -> bool {
        self.n_requests += 1;
        let mut command = self.lab.nodes[self.rng.below(3)].spawn(words);
        if self.rng.below(100) < deaths {
            // The pause counts from the commit, which takes longer on a busy machine.
            let mut is_moving = false;
            wait_for("the commit", TIMEOUT, || {
                let all = self.instances();
                is_moving = all.iter().any(Object::is_moving);
                !all.iter().all(Object::is_converged) || command.try_wait().expect("its status").is_some()
            });
            std::thread::sleep(Duration::from_millis([0, 0, 10, 30, 100][self.rng.below(5)]));
            self.n_deaths_in_moves += usize::from(is_moving && self.instances().iter().any(Object::is_moving));
            let victim = &mut self.lab.nodes[self.rng.below(3)];
            println!("{} is killed", victim.name);
            victim.kill9();
            victim.start();
            victim.wait_ready();
        }
        wait_for(&words.join(" "), TIMEOUT, || {
            running(self.lab.dir.path());
            command.try_wait().expect("its status").is_some()
        });
        let ended = command.wait_with_output().expect("its end");
        println!("{}: {}", words.join(" "), String::from_utf8_lossy(&ended.stderr).trim());
        ended.status.success()
    }

    /// Checks what was written last, and writes something new, if the instance runs.
    fn write(&mut self, name: &'static str) {
        if !running(self.lab.dir.path()).contains(name) {
            return;
        }
        let (before, text) = (self.written.remove(name), self.n_requests.to_string());
        let out =
            self.lab.nodes[0].run(&["exec", name, "--", "sh", "-c", &format!("cat /notes; echo -n {text} > /notes")]);
        if out.status.success() {
            assert!(before.is_none_or(|before| before.as_bytes() == out.stdout), "{name} has lost its notes: {out:?}");
            self.written.insert(name, text);
        }
    }

    fn instances(&self) -> Vec<Object> {
        let state = self.lab.nodes.iter().find_map(|node| node.get("/1.0/seedbed/objects")).expect("a member answers");
        let all: Vec<Object> = serde_json::from_value(state["objects"].clone()).expect("objects");
        all.into_iter().filter(|object| object.key.kind.as_str() == "instance").collect()
    }

    fn check_at_rest(&mut self) {
        self.lab.nodes[0].settled_entries();
        wait_for("all instances to be as asked", TIMEOUT, || self.instances().iter().all(Object::is_converged));
        let instances = self.instances();
        for node in &self.lab.nodes {
            let here = instances.iter().filter(|it| it.placements.keys().any(|on| on.as_str() == node.name));
            let names: Vec<&str> = here.map(|it| it.key.name.as_str()).collect();
            assert_eq!(stored(node).replace("containers/", ""), names.join(" "), "the roots on {}", node.name);
            for name in NAMES {
                assert_eq!(
                    exists(node, &format!("containers/{name}")),
                    names.contains(&name),
                    "{name} on {}",
                    node.name
                );
            }
        }
        for (name, text) in &self.written {
            let found =
                self.lab.nodes.iter().find_map(|node| std::fs::read_to_string(root(node, name).join("notes")).ok());
            assert_eq!(found.as_ref(), Some(text), "the notes of {name}");
        }
        assert!(self.ask(&["launch", "busybox", "last"], 0));
        assert!(running(self.lab.dir.path()).contains("last"), "what runs is seen");
    }
}

/// The containers that run in a laboratory, by the processes of the machine. Fails when one runs twice.
fn running(lab: &Path) -> BTreeSet<String> {
    let begin = format!("[lxc monitor] {}/", lab.display());
    let processes = std::fs::read_dir("/proc").expect("processes").flatten();
    let titles = processes.filter_map(|process| std::fs::read_to_string(process.path().join("cmdline")).ok());
    let monitors: BTreeSet<String> = titles.filter(|title| title.starts_with(&begin)).collect();
    let name = |title: &String| Some(title.trim_end_matches('\0').rsplit_once(' ')?.1.to_owned());
    let names: BTreeSet<String> = monitors.iter().filter_map(name).collect();
    assert_eq!(names.len(), monitors.len(), "an instance runs twice: {monitors:?}");
    names
}
