//! What an apply has done so far, for the error of one that does not finish.

use std::collections::BTreeSet;

use crate::extensions::listed;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_model::{Code, Key};
use seedbed_target::{Outage, TargetError, TargetErrorKind};

/// How many objects an error names in each of its lists.
const NAMED_MAX: usize = 20;

/// The changes of an apply, and those that the server has accepted.
#[derive(Default)]
pub struct ApplyProgress {
    pub all: Vec<Key>,
    pub done: Vec<Key>,
    /// Those for which it has accepted at least one call.
    pub begun: BTreeSet<Key>,
    /// Those that have failed, each with the reason.
    pub failed: Vec<(Key, TargetError)>,
    /// The first wait that has ended early. Its change is not complete, and has not failed.
    pub postponed: Option<TargetError>,
    /// Those that were left out because of a failure.
    pub held_back: BTreeSet<Key>,
    /// What else the user has to know, such as the instances that were started again.
    pub remarks: Vec<String>,
    /// Whether its trial has passed.
    pub has_passed: bool,
    /// Whether its witnesses, or the stop of a pruned instance, have failed its trial.
    is_rejected: bool,
    /// What it cannot undo, if it is a rollback.
    pub left: Vec<RemainingChange>,
}

impl ApplyProgress {
    /// Notes that a trial has failed with this error, and returns it.
    pub fn reject(&mut self, error: TargetError) -> TargetError {
        self.is_rejected = true;
        error
    }

    /// Whether the server or an instance has spoken against the apply. An outage says nothing about it.
    pub fn has_verdict(&self) -> bool {
        self.is_rejected || !self.failed.is_empty()
    }

    /// Adds what was done and what was not to an error of an apply that has begun.
    pub fn explain(&self, error: TargetError) -> TargetError {
        if self.all.is_empty() {
            return error;
        }
        let done: BTreeSet<&Key> = self.done.iter().collect();
        let open: Vec<&Key> = self.all.iter().filter(|key| !done.contains(key)).collect();
        let kind = match error.kind {
            TargetErrorKind::Unavailable(Outage::Failed) => TargetErrorKind::PartlyDone(Outage::Failed),
            TargetErrorKind::Unavailable(Outage::Postponed) => TargetErrorKind::PartlyDone(Outage::Postponed),
            _ => TargetErrorKind::PartlyDone(Outage::NotReady),
        };
        let others = self.failed.iter().map(|(_, it)| &it.message).filter(|it| **it != error.message);
        let mut help: Vec<String> = others.take(NAMED_MAX).map(|it| format!("also: {it}")).collect();
        help.push(format!("done: {}", named(&self.done.iter().collect::<Vec<_>>())));
        help.extend((!open.is_empty()).then(|| format!("not done: {}", named(&open))));
        for (what, keys) in [("changed in part", &self.begun), ("held back by a failure", &self.held_back)] {
            let some: Vec<&Key> = open.iter().copied().filter(|key| keys.contains(key)).collect();
            help.extend((!some.is_empty()).then(|| format!("of these, {what}: {}", named(&some))));
        }
        help.extend(self.remarks.iter().take(NAMED_MAX).cloned());
        help.extend((!open.is_empty()).then(|| {
            let when = if self.failed.is_empty() { "" } else { "when the cause is removed, " };
            format!("{when}the next apply continues with the rest")
        }));
        let finding =
            help.into_iter().fold(Code::PartlyApplied.error(error.message.clone()), |it, line| it.helping(line));
        TargetError::new(kind, error.message).with_findings(vec![finding])
    }
}

fn named(keys: &[&Key]) -> String {
    let mut names: Vec<String> = keys.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    names.extend((keys.len() > NAMED_MAX).then(|| format!("{} more", keys.len() - NAMED_MAX)));
    if names.is_empty() { "nothing".to_owned() } else { listed(&names) }
}
