//! What clients did and were told, held to what one store that never fails would have done.
//!
//! Each write that was carried out names its entry, so that their order is known: they are carried out once more in that
//! order, in memory, and must give the same replies and the same states. Whatever was over before something else began must
//! come before it.

use std::collections::BTreeMap;

use seedbed_model::{ClusterState, Command, FailedPrecondition, Key, Reply, Revision, Version};
use seedbed_store::MemoryState;

/// One thing that a client did, to its end: a write is repeated until somebody tells what became of it.
pub struct Operation {
    pub who: String,
    /// When it began, and when it was over.
    pub called: u64,
    pub answered: u64,
    pub act: Act,
}

/// What it was, and what came of it.
pub enum Act {
    Write {
        command: Command,
        reply: Reply,
    },
    /// The state after everything that was acknowledged before.
    Read(ClusterState),
    /// The state of a copy, which may be old.
    Glance(ClusterState),
}

impl Operation {
    /// The entry that it is or has seen, where it must fit into the order of time.
    pub fn revision(&self) -> Option<Revision> {
        match &self.act {
            Act::Write { reply: Reply::Applied { revision }, .. } => Some(*revision),
            Act::Read(state) => Some(state.revision),
            Act::Write { .. } | Act::Glance(_) => None,
        }
    }

    fn is_write(&self) -> bool {
        matches!(self.act, Act::Write { .. })
    }
}

/// Between which entries an operation must have taken effect.
#[derive(Clone, Copy)]
struct Window {
    /// The newest entry that was known to somebody before it began.
    after: Revision,
    /// The oldest entry that was written by somebody who began after it was over.
    before: Revision,
}

/// What was broken, and how.
pub type Broken = (&'static str, String);

/// Checks all operations of a run and returns the state that they lead to.
///
/// # Errors
/// The first operation that one store could not have answered so.
pub fn check(operations: &[Operation]) -> Result<ClusterState, Broken> {
    let windows = windows(operations);
    for (operation, window) in operations.iter().zip(&windows) {
        in_time(operation, *window)?;
    }
    let mut order: Vec<usize> = (0..operations.len()).collect();
    order.sort_by_key(|at| place(&operations[*at]));
    let (mut ledger, mut versions) = (MemoryState::default(), Versions::default());
    let mut last = Revision(0);
    for operation in order.into_iter().map(|at| &operations[at]) {
        match &operation.act {
            Act::Write { command, reply: reply @ Reply::Applied { revision } } => {
                if std::mem::replace(&mut last, *revision) == *revision {
                    return Err((
                        "writes",
                        format!("entry {revision} is that of two writes, one of {}", operation.who),
                    ));
                }
                let wanted = ledger.apply(*revision, command);
                if wanted != *reply {
                    return Err((
                        "writes",
                        format!("{}: {reply:?} instead of {wanted:?} to {command:?}", operation.who),
                    ));
                }
                versions.note(*revision, command, &ledger.state);
            }
            Act::Read(state) | Act::Glance(state) => same(&ledger.state, state, &operation.who)?,
            Act::Write { reply: Reply::Refused { .. }, .. } => {}
            Act::Write { reply: Reply::Nothing, .. } => {
                return Err(("writes", format!("{} was told nothing", operation.who)));
            }
        }
    }
    for (operation, window) in operations.iter().zip(&windows) {
        if let Act::Write { reply: Reply::Refused { faults }, .. } = &operation.act {
            let unfounded = faults.iter().find(|fault| !versions.had(fault, *window));
            if let Some(fault) = unfounded {
                return Err(("writes", format!("{} was refused for what never was: {fault:?}", operation.who)));
            }
        }
    }
    Ok(ledger.state)
}

/// The place of an operation in the order of entries. A read comes after the entry that it has seen.
fn place(operation: &Operation) -> (Revision, bool) {
    match &operation.act {
        Act::Write { reply: Reply::Applied { revision }, .. } => (*revision, false),
        Act::Read(state) | Act::Glance(state) => (state.revision, true),
        Act::Write { .. } => (Revision(0), false),
    }
}

fn windows(operations: &[Operation]) -> Vec<Window> {
    let mut windows = vec![Window { after: Revision(0), before: Revision(u64::MAX) }; operations.len()];
    let calls = operations.iter().enumerate().map(|(at, operation)| (operation.called, false, at));
    let answers = operations.iter().enumerate().map(|(at, operation)| (operation.answered, true, at));
    let mut instants: Vec<(u64, bool, usize)> = calls.chain(answers).collect();
    instants.sort_unstable();
    let mut newest = Revision(0);
    for (_, is_answer, at) in &instants {
        match is_answer {
            true => newest = newest.max(operations[*at].revision().unwrap_or_default()),
            false => windows[*at].after = newest,
        }
    }
    let mut oldest = Revision(u64::MAX);
    for (_, is_answer, at) in instants.iter().rev() {
        match (is_answer, operations[*at].revision()) {
            (true, _) => windows[*at].before = oldest,
            (false, Some(revision)) if operations[*at].is_write() => oldest = oldest.min(revision),
            (false, _) => {}
        }
    }
    windows
}

fn in_time(operation: &Operation, window: Window) -> Result<(), Broken> {
    let Some(revision) = operation.revision() else { return Ok(()) };
    let (Window { after, before }, who) = (window, &operation.who);
    if revision >= before {
        return Err(("writes", format!("{who}: entry {revision} was known before {before} was asked for")));
    }
    match operation.is_write() {
        true if revision <= after => Err(("writes", format!("{who}: entry {revision} was asked for after {after}"))),
        false if revision < after => Err(("reads", format!("{who}: entry {revision} was read, and {after} was known"))),
        _ => Ok(()),
    }
}

/// Whether a member shows what the writes so far lead to.
///
/// # Errors
/// The first object that differs.
pub fn same(wanted: &ClusterState, found: &ClusterState, who: &str) -> Result<(), Broken> {
    let keys = wanted.objects.keys().chain(found.objects.keys());
    let Some(key) = keys.into_iter().find(|key| wanted.get(key) != found.get(key)) else { return Ok(()) };
    let (wanted, shown) = (wanted.get(key), found.get(key));
    Err(("reads", format!("{who}, at entry {}: {key:?} is {shown:?} instead of {wanted:?}", found.revision)))
}

/// The versions that each object has had, each from an entry on.
#[derive(Default)]
struct Versions(BTreeMap<Key, Vec<(Revision, Option<Version>)>>);

impl Versions {
    fn note(&mut self, revision: Revision, command: &Command, state: &ClusterState) {
        let Command::Write(write) = command else { return };
        for key in write.changes.iter().flat_map(super::client::keys) {
            let version = state.get(key).map(seedbed_model::Object::version);
            self.0.entry(key.clone()).or_default().push((revision, version));
        }
    }

    /// Whether an object was as it is said to have been found, at some moment of a window.
    fn had(&self, fault: &FailedPrecondition, window: Window) -> bool {
        let known = self.0.get(&fault.expected.key).map_or(&[][..], Vec::as_slice);
        let begins = std::iter::once((Revision(0), None)).chain(known.iter().copied());
        let ends = known.iter().map(|(revision, _)| *revision).chain([Revision(u64::MAX)]);
        let mut spans = begins.zip(ends);
        spans.any(|((from, version), until)| version == fault.found && from < window.before && until > window.after)
    }
}
