//! Watches on parts of the state. A change wakes only those who need it: readers of a kind when an object of that kind
//! has changed, a member when the placements on it need action.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::future::select_all;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::sync::watch::error::RecvError;

use seedbed_model::Revision;

/// One watch for each topic that has subscribers.
#[derive(Clone)]
pub(super) struct Topics<T>(Arc<Mutex<Watched<T>>>);

struct Watched<T> {
    /// The revision of the state.
    revision: Revision,
    topics: BTreeMap<T, watch::Sender<Revision>>,
}

impl<T> Default for Topics<T> {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(Watched { revision: Revision::default(), topics: BTreeMap::new() })))
    }
}

impl<T: Clone + Ord> Topics<T> {
    /// Wakes the subscribers of these topics.
    pub(super) fn notify(&self, revision: Revision, changed: &BTreeSet<T>) {
        let mut watched = self.0.lock();
        watched.revision = revision;
        for topic in changed {
            if let Some(watch) = watched.topics.get(topic) {
                watch.send_replace(revision);
            }
        }
    }

    /// Wakes all subscribers: a snapshot has replaced the state, and everything may have changed.
    pub(super) fn notify_all(&self, revision: Revision) {
        let mut watched = self.0.lock();
        watched.revision = revision;
        for watch in watched.topics.values() {
            watch.send_replace(revision);
        }
    }

    pub(super) fn subscribe(&self, topics: impl IntoIterator<Item = T>) -> TopicSubscription {
        let mut watched = self.0.lock();
        let revision = watched.revision;
        let subscribe = |topic| watched.topics.entry(topic).or_insert_with(|| watch::Sender::new(revision)).subscribe();
        TopicSubscription(topics.into_iter().map(subscribe).collect())
    }
}

/// A subscription to some topics.
#[derive(Clone, Debug)]
pub struct TopicSubscription(Vec<watch::Receiver<Revision>>);

impl TopicSubscription {
    /// These topics and those of `other`.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }

    /// Returns the revision of the last change on these topics, and marks all changes so far as seen.
    pub fn mark_seen(&mut self) -> Revision {
        self.0.iter_mut().map(|kind| *kind.borrow_and_update()).max().unwrap_or_default()
    }

    /// Returns when something on these topics has changed since the last [`TopicSubscription::mark_seen`].
    ///
    /// # Errors
    /// When the store has gone.
    pub async fn changed(&mut self) -> Result<(), RecvError> {
        if self.0.is_empty() {
            return std::future::pending().await;
        }
        let changes = self.0.iter_mut().map(|kind| Box::pin(kind.changed()));
        select_all(changes).await.0
    }
}
