//! The loops of one store: they run as long as this member uses it.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::sources::Loader;
use super::{events, images, liveness, renew, shared_certificate, sources, webhooks};
use crate::host::Clock;
use crate::kinds::member::id_of;
use crate::model::{Key, MemberName, Object};
use crate::reconcile::{Activity, run_leader, run_member};
use crate::service::SystemRng;
use crate::service::follow_ups;
use crate::service::health::monitor;
use crate::service::instances::ephemeral;
use crate::service::maintenance::evacuator;
use crate::service::roles::shutdown::announce_start;
use crate::service::snapshots::{expiry, schedule};
use crate::service::transfer::cleanup;
use crate::service::{HTTPS_ADDRESS, LocalMember, Server, changes_of_trust};

/// Writes come in bursts: this daemon reads its configuration once they have settled.
const SETTLE: Duration = Duration::from_millis(25);
/// The time limit for ending the loops. Work that is cut off is repeated at the next start.
const END_LIMIT: Duration = Duration::from_secs(5);

/// The running loops of one store.
pub struct Loops {
    stop: watch::Sender<bool>,
    name: watch::Sender<MemberName>,
    tasks: JoinSet<()>,
}

impl Loops {
    /// Starts them.
    pub fn start(server: &Arc<Server>, node: &Arc<LocalMember>, sources: PathBuf, loader: &Arc<Loader>) -> Self {
        let (stop, stopped) = watch::channel(false);
        let (name, me) = watch::channel(node.name.clone());
        let mut tasks = JoinSet::new();
        let host = server.host.clone();
        let activity = Activity { tally: server.tally.clone(), under_way: server.steps.clone() };
        let rng = Box::new(SystemRng);
        let cluster: Arc<dyn Clock> = Arc::clone(&server.replica.clock) as _;
        tasks.spawn(run_member(node.store.clone(), host, Arc::clone(&cluster), me, rng, activity, stopped.clone()));
        let (clock, chance) = (cluster, Box::new(SystemRng));
        tasks.spawn(run_leader(node.store.clone(), clock, chance, stopped.clone()));
        tasks.spawn(liveness::run(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(announce_start(Arc::clone(server), stopped.clone()));
        tasks.spawn(monitor::run(Arc::clone(server), stopped.clone()));
        let readers = sources::Readers { server: Arc::clone(server), loader: Arc::clone(loader), homes: sources };
        tasks.spawn(sources::run(readers, Arc::clone(node), stopped.clone()));
        tasks.spawn(webhooks::run(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(shared_certificate::run(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(renew::run(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(events::publish_changes(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(events::follow_members(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(cleanup::run(Arc::clone(server), stopped.clone()));
        tasks.spawn(evacuator::run(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(ephemeral::run(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(follow_ups::run(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(schedule::run(Arc::clone(server), stopped.clone()));
        tasks.spawn(expiry::run(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(images::keep_up(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(images::remove_unused(Arc::clone(server), Arc::clone(node), stopped.clone()));
        tasks.spawn(follow(Arc::clone(server), Arc::clone(node), stopped));
        Self { stop, name, tasks }
    }

    /// Passes a new name of this member to the loops.
    pub fn rename(&self, name: &MemberName) {
        self.name.send_replace(name.clone());
    }

    /// Ends the loops, and aborts those that take too long.
    pub async fn end(mut self) {
        self.stop.send_replace(true);
        let ended = timeout(END_LIMIT, async { while self.tasks.join_next().await.is_some() {} }).await;
        if ended.is_err() {
            self.tasks.abort_all();
        }
    }
}

/// Applies the stored state to this daemon itself: its trusted certificates, its name and its ports.
async fn follow(server: Arc<Server>, node: Arc<LocalMember>, mut stop: watch::Receiver<bool>) {
    let mut trusted = changes_of_trust(&node.store);
    let mut configured = node.store.changes(&[Key::server().kind.as_str()]);
    let mut before = None;
    loop {
        trusted.mark_seen();
        configured.mark_seen();
        server.trust.refresh(&node.store);
        notice_rename(&server);
        // The configuration is read while no change of the ports is running: an older one would move the ports back.
        let turn = server.ports.lock().await;
        match node.store.get(&Key::server()) {
            Ok(Some(config)) if before != Some(config.generation) => {
                if listen(&server, &config, before.is_none()).await {
                    before = Some(config.generation);
                }
            }
            Ok(_) => {}
            Err(error) => tracing::warn!(%error, "cannot read the server configuration"),
        }
        drop(turn);
        sleep(SETTLE).await;
        tokio::select! {
            changed = trusted.changed() => if changed.is_err() { return },
            changed = configured.changed() => if changed.is_err() { return },
            _ = stop.changed() => return,
        }
    }
}

/// Has the daemon look for its new name when the record under its present one is not its own.
fn notice_rename(server: &Server) {
    let node = server.replica.node();
    if matches!(node.store.get(&Key::member(&node.name)), Ok(Some(record)) if id_of(&record) == node.id) {
        return;
    }
    let lifecycle = Arc::clone(&server.lifecycle);
    // In a task of its own, because it ends this loop.
    tokio::spawn(async move {
        if let Err(error) = lifecycle.follow_rename().await {
            tracing::warn!(error = %error.message, "cannot follow a rename of this member");
        }
    });
}

/// Opens the configured ports. False when the configuration has no keys of this member yet: while a cluster is being
/// formed, it may not have its name yet.
async fn listen(server: &Arc<Server>, config: &Object, is_first: bool) -> bool {
    let name = server.replica.node().name.clone();
    let Some(placement) = config.placements.get(&name) else { return false };
    // At the first look the ports are open as stored, or were just opened to form a cluster.
    if (!is_first || placement.config.value(HTTPS_ADDRESS).is_some())
        && let Err(error) = server.lifecycle.listen(&placement.config).await
    {
        tracing::error!(error = %error.message, "the ports stay as they are");
    }
    true
}
