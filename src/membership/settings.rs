//! The loop that applies the stored state to this daemon itself: its trusted certificates, its name and its ports.

use std::sync::Arc;
use std::time::Duration;

use crate::form;
use crate::state::Membership;
use seedbed_api::ApiError;
use seedbed_host::task;
use seedbed_kinds::member::id_of;
use seedbed_model::{Generation, Key, Object};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::cluster::listen::listen_on;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::{HTTPS_ADDRESS, ServerCore, changes_of_trust, store_failed};
use seedbed_store::TopicSubscription;

/// Writes come in bursts: this daemon reads its configuration once they have settled.
const SETTLE: Duration = Duration::from_millis(25);

/// The loop.
pub struct OwnSettings {
    membership: Arc<Membership>,
    context: LoopContext,
    /// The generation of the server configuration whose ports are open.
    listening: Option<Generation>,
}

impl OwnSettings {
    pub fn new(membership: Arc<Membership>, context: LoopContext) -> Self {
        Self { membership, context, listening: None }
    }
}

impl BackgroundLoop for OwnSettings {
    const SCHEDULE: Schedule = Schedule { settle: SETTLE, ..Schedule::named("settings") };

    fn changes(&self) -> Option<TopicSubscription> {
        let store = &self.context.node.store;
        Some(changes_of_trust(store).and(store.changes(&[Key::server().kind.as_str()])))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        server.trust.refresh(&node.store);
        notice_rename(&self.membership);
        // The configuration is read while no change of the ports is running: an older one would move the ports back.
        let _turn = server.ports.lock().await;
        let config = node.store.get(&Key::server()).map_err(store_failed)?;
        if let Some(config) = config.filter(|config| self.listening != Some(config.generation))
            && listen(server, &config, self.listening.is_none()).await
        {
            self.listening = Some(config.generation);
        }
        Ok(NextRound::OnChange)
    }
}

/// Has the daemon look for its new name when the record under its present one is not its own.
fn notice_rename(membership: &Arc<Membership>) {
    let server = &membership.server;
    let node = server.replica.node();
    if matches!(node.store.get(&Key::member(&node.name)), Ok(Some(record)) if id_of(&record) == node.id) {
        return;
    }
    let membership = Arc::clone(membership);
    // In a task of its own, because it ends this loop.
    task::spawn(async move {
        if let Err(error) = form::follow_rename(&membership).await {
            tracing::warn!(error = %error.message, "cannot follow a rename of this member");
        }
    });
}

/// Opens the configured ports. False when the configuration has no keys of this member yet: while a cluster is being
/// formed, it may not have its name yet.
async fn listen(server: &Arc<ServerCore>, config: &Object, is_first: bool) -> bool {
    let name = server.replica.node().name.clone();
    let Some(placement) = config.placements.get(&name) else { return false };
    // At the first look the ports are open as stored, or were just opened to form a cluster.
    if (!is_first || placement.config.value(HTTPS_ADDRESS).is_some())
        && let Err(error) = listen_on(server, &placement.config).await
    {
        tracing::error!(error = %error.message, "the ports stay as they are");
    }
    true
}
