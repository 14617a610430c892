//! The loop of webhooks: while this member leads, one delivery task for each webhook sends its messages.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::delivery::{Delivery, SETTLE};
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::webhook::{Webhook, WebhookStatus};
use seedbed_model::{Change, Expect, Object, Revision};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::loop_context::LoopContext;
use seedbed_service::{LocalMember, ServerCore, commit_once, store_failed};
use seedbed_store::{StoreError, TopicSubscription};

/// One running delivery task.
struct Running {
    uid: Revision,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

/// Keeps the delivery tasks of this member running.
pub struct WebhookLoop {
    context: LoopContext,
    running: BTreeMap<String, Running>,
}

impl WebhookLoop {
    /// A loop without deliveries.
    pub fn new(context: LoopContext) -> Self {
        Self { context, running: BTreeMap::new() }
    }
}

impl BackgroundLoop for WebhookLoop {
    const SCHEDULE: Schedule = Schedule { settle: SETTLE, follows_leadership: true, ..Schedule::named("webhooks") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&[Webhook::KIND, WebhookStatus::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        let is_leader = node.store.leadership().borrow().is_me;
        if is_leader {
            reconcile(server, node, &mut self.running).await.map_err(store_failed)?;
        } else {
            end(&mut self.running);
        }
        Ok(NextRound::OnChange)
    }

    async fn end(mut self) {
        for task in end(&mut self.running) {
            if let Err(error) = task.await {
                tracing::debug!(%error, "a delivery task ended early");
            }
        }
    }
}

/// Ends all delivery tasks. They store their progress.
fn end(running: &mut BTreeMap<String, Running>) -> Vec<JoinHandle<()>> {
    let all = std::mem::take(running).into_values();
    all.map(|delivery| {
        delivery.stop.send_replace(true);
        delivery.task
    })
    .collect()
}

/// Starts and ends delivery tasks.
async fn reconcile(
    server: &Arc<ServerCore>,
    node: &Arc<LocalMember>,
    running: &mut BTreeMap<String, Running>,
) -> Result<(), StoreError> {
    let webhooks = node.store.list(Webhook::KIND)?;
    running.retain(|name, delivery| {
        let is_same = webhooks.iter().any(|webhook| webhook.key.name == *name && webhook.uid == delivery.uid);
        if !is_same {
            delivery.stop.send_replace(true);
        }
        is_same
    });
    for webhook in &webhooks {
        if running.contains_key(&webhook.key.name) {
            continue;
        }
        let (stop, stopped) = watch::channel(false);
        let delivery = Delivery::new(Arc::clone(server), Arc::clone(node), webhook, stopped)?;
        let task = tokio::spawn(delivery.run());
        running.insert(webhook.key.name.clone(), Running { uid: webhook.uid, stop, task });
    }
    forget_orphans(server, &node.store.list(WebhookStatus::KIND)?, &webhooks).await;
    Ok(())
}

/// Removes the status of webhooks that are gone.
async fn forget_orphans(server: &ServerCore, statuses: &[Object], webhooks: &[Object]) {
    let is_orphan = |status: &&Object| !webhooks.iter().any(|webhook| webhook.key.name == status.key.name);
    let gone: Vec<&Object> = statuses.iter().filter(is_orphan).collect();
    if gone.is_empty() {
        return;
    }
    let changes = gone.iter().map(|status| Change::Forget { key: status.key.clone() }).collect();
    let no_webhook = gone.iter().map(|status| Expect::absent(Webhook::key(&status.key.name)));
    let same = gone.iter().map(|status| Expect::unchanged(status));
    if let Err(error) = commit_once(server, "webhooks", (no_webhook.chain(same).collect(), changes)).await {
        tracing::debug!(error = %error.message, "the status of a removed webhook is dropped in the next round");
    }
}
