//! Clients of a round: each asks any member for anything, and writes down what it was told.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use serde_json::{Value, json};

use super::history::{Fate, History};
use super::register::{self, Act};
use super::rng::SplitMix;
use crate::wire::{Reply, Silence, exchange};

/// A member that is stopped answers nobody: what it was asked is open after this time.
const LIMIT: Duration = Duration::from_secs(4);
/// Each of these parts of a profile is a register of its own.
const KEYS: [&str; 2] = ["user.a", "user.b"];

/// Values are never used twice.
static NEXT: AtomicU64 = AtomicU64::new(1);

/// What all clients of a round share.
pub struct Round<'a> {
    pub number: usize,
    pub sockets: Vec<PathBuf>,
    pub history: &'a History,
    pub stop: &'a AtomicBool,
}

/// The profiles whose parts are the registers of a round.
pub fn profiles(round: usize) -> [String; 2] {
    [0, 1].map(|number| format!("registers-{round}-{number}"))
}

/// One client that reads and writes registers until it is told to stop.
pub fn use_registers(round: &Round<'_>, client: usize, mut rng: SplitMix) {
    let names = profiles(round.number);
    while !round.stop.load(Ordering::Relaxed) {
        let via = &round.sockets[rng.below(round.sockets.len())];
        let other = &round.sockets[rng.below(round.sockets.len())];
        let name = &names[rng.below(names.len())];
        let who = |what: &str| format!("client {client}, {what}");
        match rng.below(6) {
            0 | 1 => {
                read(round.history, via, name, &who("read"));
            }
            2 => swap(round.history, (via, other), name, "PUT", &who("PUT with If-Match")),
            3 => swap(round.history, (via, other), name, "PATCH", &who("PATCH with If-Match")),
            _ => {
                let key = KEYS[rng.below(KEYS.len())];
                let value = NEXT.fetch_add(1, Ordering::Relaxed);
                let body = json!({ "config": { key: text(value) } });
                let called = round.history.now();
                let fate = fate(&exchange(via, "PATCH", &path(name), None, Some(&body), LIMIT));
                round.history.record(&format!("{name} {key}"), &who("PATCH"), Act::Write(value), called, fate);
            }
        }
        std::thread::sleep(Duration::from_millis(rng.below(8) as u64));
    }
}

/// One client that makes things until it is told to stop.
pub fn make_things(round: &Round<'_>, client: usize, mut rng: SplitMix) {
    let mut count = 0;
    while !round.stop.load(Ordering::Relaxed) {
        let via = &round.sockets[rng.below(round.sockets.len())];
        let name = format!("made-{}-{client}-{count}", round.number);
        let body = json!({ "name": name });
        round.history.creation(name, fate(&exchange(via, "POST", "/1.0/profiles", None, Some(&body), LIMIT)));
        count += 1;
        std::thread::sleep(Duration::from_millis(10 + rng.below(30) as u64));
    }
}

/// The objects of one plan.
const PARTS: [&str; 3] = ["a", "b", "c"];

/// One client that applies manifests of several objects, and looks for halves of them, until it is told to stop.
pub fn apply_plans(round: &Round<'_>, mut rng: SplitMix) {
    while !round.stop.load(Ordering::Relaxed) {
        let [via, other] = [(); 2].map(|()| &round.sockets[rng.below(round.sockets.len())]);
        let plan = NEXT.fetch_add(1, Ordering::Relaxed);
        let names = PARTS.map(|part| format!("plan-{plan}-{part}"));
        let body = json!({ "yaml": format!("profiles:\n- name: {}\n", names.join("\n- name: ")) });
        let answer = exchange(via, "POST", "/1.0/seedbed/apply", None, Some(&body), LIMIT);
        assert!(!matches!(answer, Ok(Reply { status: 400 | 404 | 422, .. })), "{body} is not taken");
        names.into_iter().for_each(|name| round.history.creation(name, fate(&answer)));
        if let Ok(Reply { status: 200, value, .. }) = exchange(other, "GET", "/1.0/profiles", None, None, LIMIT) {
            assert_eq!(half_applied(&value), None, "a plan is half applied at {}", other.display());
        }
        std::thread::sleep(Duration::from_millis(30 + rng.below(60) as u64));
    }
}

/// A plan of which this list of profiles has some objects, but not all.
pub fn half_applied(profiles: &Value) -> Option<&str> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for path in profiles.as_array().expect("a list").iter().filter_map(Value::as_str) {
        if let Some((plan, _)) = path.strip_prefix("/1.0/profiles/plan-").and_then(|rest| rest.split_once('-')) {
            *counts.entry(plan).or_default() += 1;
        }
    }
    counts.into_iter().find(|(_, count)| *count != PARTS.len()).map(|(plan, _)| plan)
}

#[test]
fn half_a_plan_is_found() {
    let paths = ["plan-1-a", "plan-1-b", "plan-1-c", "plan-2-a"].map(path);
    assert_eq!(half_applied(&json!(paths)), Some("2"));
}

/// Reads all registers of a profile as they are now. Planning is what waits until this member has everything.
pub fn read(history: &History, via: &Path, name: &str, who: &str) -> bool {
    let called = history.now();
    let nothing = json!({ "desired": { "objects": [] } });
    let current = exchange(via, "POST", "/1.0/seedbed/plan", None, Some(&nothing), LIMIT);
    if !matches!(current, Ok(Reply { status: 200, .. })) {
        return false;
    }
    let Ok(Reply { status: 200, value, .. }) = exchange(via, "GET", &path(name), None, None, LIMIT) else {
        return false;
    };
    let found = number(&value["description"]);
    history.record(&format!("{name} description"), who, Act::Read(found), called, Fate::Done);
    for key in KEYS {
        let found = number(&value["config"][key]);
        history.record(&format!("{name} {key}"), who, Act::Read(found), called, Fate::Done);
    }
    true
}

/// Replaces what one member shows through another one, unless it has changed by then.
fn swap(history: &History, (via, other): (&Path, &Path), name: &str, method: &str, who: &str) {
    let Ok(Reply { status: 200, value, etag: Some(etag) }) = exchange(via, "GET", &path(name), None, None, LIMIT)
    else {
        return;
    };
    let (from, to) = (number(&value["description"]), NEXT.fetch_add(1, Ordering::Relaxed));
    let body = match method {
        "PUT" => json!({ "description": text(to), "config": value["config"], "devices": value["devices"] }),
        _ => json!({ "description": text(to) }),
    };
    let called = history.now();
    let fate = fate(&exchange(other, method, &path(name), Some(&etag), Some(&body), LIMIT));
    history.record(&format!("{name} description"), who, Act::Swap { from, to }, called, fate);
}

fn fate(answer: &Result<Reply, Silence>) -> Fate {
    match answer {
        Ok(Reply { status: 200..=299, .. }) => Fate::Done,
        Ok(Reply { status: 400..=499, .. }) | Err(Silence::Unsent) => Fate::Refused,
        Ok(_) | Err(Silence::Open(_)) => Fate::Unknown,
    }
}

fn path(name: &str) -> String {
    format!("/1.0/profiles/{name}")
}

fn text(value: register::Value) -> String {
    format!("v{value}")
}

fn number(text: &Value) -> register::Value {
    text.as_str().and_then(|text| text.strip_prefix('v')?.parse().ok()).unwrap_or(0)
}
