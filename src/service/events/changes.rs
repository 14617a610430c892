//! Sends a lifecycle event for every committed change as this member applies it.

use tokio::sync::watch;

use crate::loop_context::LoopContext;
use crate::{ServerCore, lifecycle_events, store_failed};
use seedbed_api::ApiError;
use seedbed_model::{MemberName, Revision};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_store::{Store, StoreError};

/// The most entries of the audit log that are read at once.
const BATCH: usize = 500;

/// Sends events for new entries of the audit log while there are listeners.
pub struct ChangeEvents {
    context: LoopContext,
    applied: watch::Receiver<Revision>,
    subscriptions: watch::Receiver<Revision>,
    /// The events up to this revision were sent, or had no listener.
    sent: Revision,
}

impl ChangeEvents {
    pub fn new(context: LoopContext) -> Self {
        let (mut applied, subscriptions) = (context.node.store.applied(), context.server.events.first_subscriptions());
        let sent = *applied.borrow_and_update();
        Self { context, applied, subscriptions, sent }
    }
}

impl BackgroundLoop for ChangeEvents {
    const SCHEDULE: Schedule = Schedule::named("change-events");

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        let now = *self.applied.borrow_and_update();
        let has_subscribers = server.events.has_subscribers();
        if let Some(subscribed_at) = take_change(&mut self.subscriptions) {
            // It is later than `now` when it was read from the store that a join has replaced.
            self.sent = self.sent.max(subscribed_at.min(now));
        }
        let outcome = if has_subscribers { send(server, &node.store, &node.name, &mut self.sent) } else { Ok(()) };
        // Entries that were applied during the read have been sent as well.
        self.sent = self.sent.max(now);
        outcome.map(|()| NextRound::OnChange).map_err(store_failed)
    }

    async fn woken(&mut self) {
        tokio::select! {
            biased;
            // Without listeners, a commit wakes no thread for this.
            Ok(()) = self.applied.changed(), if self.context.server.events.has_subscribers() => {}
            Ok(()) = self.subscriptions.changed() => self.subscriptions.mark_changed(),
            else => std::future::pending().await,
        }
    }
}

fn take_change(watch: &mut watch::Receiver<Revision>) -> Option<Revision> {
    let revision = watch.borrow_and_update();
    revision.has_changed().then_some(*revision)
}

fn send(server: &ServerCore, store: &Store, here: &MemberName, sent: &mut Revision) -> Result<(), StoreError> {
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
