//! Sends a lifecycle event for every committed change as this member applies it.

use std::sync::Arc;

use tokio::sync::watch;

use crate::model::{MemberName, Revision};
use crate::service::{LocalMember, Server, lifecycle_events};
use crate::store::{Store, StoreError};

/// The most entries of the audit log that are read at once.
const BATCH: usize = 500;

/// Sends events for new entries of the audit log while there are listeners, until `stop`.
pub async fn publish_changes(server: Arc<Server>, node: Arc<LocalMember>, mut stop: watch::Receiver<bool>) {
    let mut applied = node.store.applied();
    let mut sent = *applied.borrow_and_update();
    let mut subscriptions = server.events.first_subscriptions();
    while !*stop.borrow() {
        tokio::select! {
            // The entry that renames this member also ends this loop.
            biased;
            // Without listeners, a commit wakes no thread for this.
            changed = applied.changed(), if server.events.has_subscribers() => if changed.is_err() { return },
            Ok(()) = subscriptions.changed() => subscriptions.mark_changed(),
            _ = stop.changed() => return,
        }
        let now = *applied.borrow_and_update();
        let has_subscribers = server.events.has_subscribers();
        if let Some(subscribed_at) = take_change(&mut subscriptions) {
            // It is later than `now` when it was read from the store that a join has replaced.
            sent = sent.max(subscribed_at.min(now));
        }
        if has_subscribers && let Err(error) = send(&server, &node.store, &node.name, &mut sent) {
            tracing::warn!(%error, "listeners miss events: the audit log cannot be read");
        }
        // Entries that were applied during the read have been sent as well.
        sent = sent.max(now);
    }
}

fn take_change(watch: &mut watch::Receiver<Revision>) -> Option<Revision> {
    let revision = watch.borrow_and_update();
    revision.has_changed().then_some(*revision)
}

fn send(server: &Server, store: &Store, here: &MemberName, sent: &mut Revision) -> Result<(), StoreError> {
    loop {
        let entries = store.audit_next(*sent, BATCH)?;
        for entry in &entries {
            *sent = entry.revision;
            lifecycle_events(&entry.entry, here).into_iter().for_each(|event| server.events.pass_on(event));
        }
        if entries.len() < BATCH {
            return Ok(());
        }
    }
}
