//! One at a time, for each name: a container is not started while it is removed, and an image is unpacked once.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{Mutex as Turn, OwnedMutexGuard};

/// The names that somebody works on.
#[derive(Debug, Default)]
pub struct Locks {
    turns: Mutex<BTreeMap<String, Weak<Turn<()>>>>,
}

/// The right to work on a name, until the last copy is dropped.
pub type Held = Arc<OwnedMutexGuard<()>>;

impl Locks {
    /// Waits for the turn to work on a name.
    pub async fn hold(&self, name: &str) -> Held {
        let turn = self.turn(name);
        Arc::new(turn.lock_owned().await)
    }

    /// The turn to work on a name, if nobody has it.
    pub fn try_hold(&self, name: &str) -> Option<Held> {
        self.turn(name).try_lock_owned().ok().map(Arc::new)
    }

    fn turn(&self, name: &str) -> Arc<Turn<()>> {
        let mut turns = self.turns.lock();
        turns.retain(|_, turn| turn.strong_count() > 0);
        let turn = turns.get(name).and_then(Weak::upgrade).unwrap_or_default();
        turns.insert(name.to_owned(), Arc::downgrade(&turn));
        turn
    }
}

/// Marks on names. Each lasts as long as one of its tokens.
#[derive(Default)]
pub struct NameMarks(parking_lot::Mutex<BTreeMap<String, std::sync::Weak<()>>>);

impl NameMarks {
    /// Marks a name.
    pub fn mark(&self, name: &str) -> Arc<()> {
        let mut all = self.0.lock();
        all.retain(|_, token| token.strong_count() > 0);
        let token = all.get(name).and_then(std::sync::Weak::upgrade).unwrap_or_default();
        all.insert(name.to_owned(), Arc::downgrade(&token));
        token
    }

    /// Whether a name is marked.
    pub fn has(&self, name: &str) -> bool {
        self.0.lock().get(name).is_some_and(|token| token.strong_count() > 0)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn who_works_on_a_name_has_it_alone_until_all_copies_are_gone() {
        let locks = Locks::default();
        let held = locks.hold("a").await;
        let copy = Arc::clone(&held);
        drop(held);
        let is_free = async |name: &str| tokio::time::timeout(Duration::from_secs(1), locks.hold(name)).await.is_ok();
        assert!(is_free("b").await && !is_free("a").await);
        drop(copy);
        assert!(is_free("a").await);
        let _other = locks.hold("b").await;
        assert_eq!(locks.turns.lock().len(), 1, "names that nobody works on are forgotten");
    }
}
