//! Finds an order of steps in which a server accepts every write. Pure.
//!
//! The steps come in the order that usually works. Each is replayed on a copy of the state (`effects`), and judged by the rules
//! of the server (`rules`, `replay`). One that would break a rule waits until others have made way. A deletion is brought
//! forward only if that helps and loses no data.

mod effects;
mod replay;
pub(super) mod rules;

use std::collections::BTreeSet;

use super::steps::{WriteStage, WriteStep, by_stage};
use crate::extensions::some_of;
use crate::info::Info;
use replay::WriteReplay;
use seedbed_kinds::instance::service::AFTER;
use seedbed_kinds::{self as kinds, Prune};
use seedbed_model::{Change, ClusterState, Code, Finding, Key};
use seedbed_plan::{Action, Plan};

/// The steps of a plan in an order that the server accepts, or the errors that bar it.
pub fn of<'a>(plan: &'a Plan, state: &ClusterState, info: &Info) -> Result<Vec<WriteStep<'a>>, Vec<Finding>> {
    let steps = by_stage(plan, state, info);
    let mut search = OrderSearch { replay: WriteReplay::new(state, &steps, info)?, ordered: Vec::new() };
    let (mut writes, mut rest): (Vec<_>, Vec<_>) =
        steps.into_iter().partition(|step| step.stage <= WriteStage::Instances);
    let mut turns: Vec<_> = rest.extract_if(.., |step| matches!(step.stage, WriteStage::Turn(_))).collect();
    let mut last: Vec<_> = rest.extract_if(.., |step| step.stage == WriteStage::Address).collect();
    search.take_possible(&mut writes);
    while let Some(position) = search.deletion_that_makes_way(&writes, &rest) {
        let deletion = rest.remove(position);
        search.ordered.push(WriteStep { stage: WriteStage::Early, ..deletion });
        search.take_possible(&mut writes);
    }
    if !writes.is_empty() {
        return Err(search.refusals(&writes, &rest));
    }
    search.ordered.append(&mut turns);
    search.take_possible(&mut rest);
    if !rest.is_empty() {
        return Err(search.refusals(&rest, &[]));
    }
    search.ordered.append(&mut last);
    Ok(search.ordered)
}

struct OrderSearch<'a> {
    replay: WriteReplay,
    ordered: Vec<WriteStep<'a>>,
}

impl<'a> OrderSearch<'a> {
    /// Takes steps from `pending` until none of the remaining ones is possible.
    fn take_possible(&mut self, pending: &mut Vec<WriteStep<'a>>) {
        loop {
            let count = pending.len();
            for step in std::mem::take(pending) {
                if self.waits_for_any(&step, pending) || self.replay.make(&step).is_err() {
                    pending.push(step);
                } else {
                    self.ordered.push(step);
                }
            }
            if pending.is_empty() || pending.len() == count {
                return;
            }
        }
    }

    /// Whether a step has to follow one of these earlier ones, whatever the server would accept.
    fn waits_for_any(&self, step: &WriteStep<'_>, earlier: &[WriteStep<'_>]) -> bool {
        if earlier.is_empty() {
            return false;
        }
        let own = names(step);
        let starts = step.has_call(&["start"]);
        let has_order = matches!(&step.change, Some(Change::Put(put)) if put.spec.0.contains_key(AFTER));
        earlier.iter().any(|other| {
            // An instance reads some keys of its profiles only when it starts.
            let is_read = || self.replay.is_used_by(&other.planned.key, &step.planned.key);
            let is_earlier_start = || has_order && other.has_call(&["start"]);
            names(other).iter().any(|name| own.contains(name)) || starts && (is_read() || is_earlier_start())
        })
    }

    /// Makes a deletion that the `waiting` steps need, and returns its position among the `later` ones.
    fn deletion_that_makes_way(&mut self, waiting: &[WriteStep<'_>], later: &[WriteStep<'_>]) -> Option<usize> {
        let obstacles = self.obstacles(waiting);
        later.iter().position(|step| {
            let is_harmless = step.planned.action == Action::Delete && !has_data(&step.planned.key);
            is_harmless && obstacles.contains(&step.planned.key) && self.replay.make(step).is_ok()
        })
    }

    /// The other objects that have what these steps need.
    fn obstacles(&mut self, waiting: &[WriteStep<'_>]) -> BTreeSet<Key> {
        waiting.iter().filter_map(|step| self.replay.check(step).err()).flat_map(|breach| breach.holders).collect()
    }

    /// An error for each step that a rule keeps waiting.
    fn refusals(&mut self, waiting: &[WriteStep<'_>], later: &[WriteStep<'_>]) -> Vec<Finding> {
        let obstacles = self.obstacles(waiting);
        let deletions = later.iter().filter(|step| step.planned.action == Action::Delete);
        let deleted: BTreeSet<&Key> =
            deletions.map(|step| &step.planned.key).filter(|key| obstacles.contains(key)).collect();
        let deleted = some_of(deleted.into_iter().filter(|key| has_data(key)).map(Key::to_string).collect());
        let mut errors = Vec::new();
        for (position, step) in waiting.iter().enumerate() {
            if self.waits_for_any(step, &waiting[..position]) {
                continue;
            }
            let Err(breach) = self.replay.check(step) else { continue };
            let key = &step.planned.key;
            let help = match &deleted {
                Some(deleted) => {
                    format!(
                        "data is deleted last, so split the commit: remove {deleted} in the first, and change {key} in the second"
                    )
                }
                None => breach.remedy,
            };
            let text = format!("{key} cannot be written in any order of these changes: {}", breach.message);
            errors.push(Finding { place: step.planned.at.clone(), ..Code::NotAppliedToLxd.error(text).helping(help) });
        }
        errors
    }
}

/// The keys of a step's object before and after its change.
fn names(step: &WriteStep<'_>) -> [Key; 2] {
    [step.planned.stored_key(), step.planned.key.clone()]
}

fn has_data(key: &Key) -> bool {
    kinds::of(key).is_some_and(|kind| kind.handling().prune == Prune::UntilMade)
}
