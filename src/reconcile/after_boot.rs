//! What a boot has undone, such as mounts, bridges and running containers, is brought back without counting as drift.

use std::collections::BTreeSet;

use super::task::{Left, Task};
use seedbed_host::Containers;
use seedbed_model::{Key, Object};

/// Tracks the objects that have not been in their desired state since the machine booted.
pub(super) struct AfterBoot {
    /// Whether the machine has booted, and the objects placed here are not listed yet.
    is_unlisted: bool,
    waiting: BTreeSet<Key>,
    is_finished: bool,
}

impl AfterBoot {
    pub fn new(containers: &dyn Containers) -> Self {
        Self { is_unlisted: containers.has_booted(), waiting: BTreeSet::new(), is_finished: false }
    }

    /// Takes all objects that are placed on this member. The first list after a boot is what has to come back.
    pub fn list(&mut self, placed: &[Object]) {
        if std::mem::take(&mut self.is_unlisted) {
            self.waiting = placed.iter().map(|object| object.key.clone()).collect();
        }
    }

    /// Treats an object that has not come back yet as one that is being made. Only a hold still leaves it alone.
    pub fn adjust(&self, task: &mut Task) {
        if self.waiting.contains(&task.object.key) {
            task.was_made = false;
            task.left = task.left.filter(|left| *left == Left::Held);
        }
    }

    /// From now on, differences of this object are drift.
    pub fn converged(&mut self, key: &Key) {
        self.waiting.remove(key);
    }

    /// Records on the machine, once, that every object has had its attempt.
    pub fn finish(&mut self, containers: &dyn Containers) {
        if !std::mem::replace(&mut self.is_finished, true) {
            containers.finish_boot();
        }
    }
}
