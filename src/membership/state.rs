//! The parts of a member that outlive its store: its directory, the way to open another store, and its loops.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use tokio::sync::{Mutex, Notify, watch};

use crate::error::DaemonError;
use crate::form::missed_calls::MissedCalls;
use crate::health::full_pools::FullPools;
use crate::state_dir::StateDir;
use crate::stores::StoreOpener;
use seedbed_model::MemberName;
use seedbed_reconcile::background::LoopDriver;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::{LocalMember, ServerCore};

/// Starts the loops of all features for one store. The receiver has the name of this member.
pub type StartLoops =
    Box<dyn Fn(&Arc<Membership>, &LoopContext, watch::Receiver<MemberName>) -> LoopDriver + Send + Sync>;

/// The state of this feature.
pub struct Membership {
    /// The shared parts of the member.
    pub server: Arc<ServerCore>,
    /// The state directory.
    pub dir: StateDir,
    /// Opens stores.
    pub stores: StoreOpener,
    /// Only one bootstrap, join, departure or restore runs at a time.
    pub busy: Mutex<()>,
    /// Locked while a member is removed: two removals must not each count on the vote that the other one takes.
    pub removals: Arc<Mutex<()>>,
    /// Wakes the loop that keeps the liveness report current.
    pub members_changed: Arc<Notify>,
    /// Makes the daemon stop, as a signal does.
    pub shutdown_requested: Arc<Notify>,
    /// Whether the last scheduled backup of the database has failed, which is part of this member's health.
    pub backup_has_failed: Arc<AtomicBool>,
    pub(crate) full_pools: FullPools,
    pub(crate) missed_calls: Arc<MissedCalls>,
    start_loops: StartLoops,
    /// The loops of the current store, with the name that they work under.
    pub(crate) loops: Mutex<Option<(LoopDriver, watch::Sender<MemberName>)>>,
}

impl Membership {
    /// A member whose loops do not run yet.
    pub fn new(server: Arc<ServerCore>, dir: StateDir, stores: StoreOpener, start_loops: StartLoops) -> Self {
        Self {
            server,
            dir,
            stores,
            busy: Mutex::default(),
            removals: Arc::default(),
            members_changed: Arc::default(),
            shutdown_requested: Arc::default(),
            backup_has_failed: Arc::default(),
            full_pools: FullPools::default(),
            missed_calls: Arc::default(),
            start_loops,
            loops: Mutex::default(),
        }
    }

    /// Opens the database that the state directory has now, or creates one.
    pub async fn open_place(&self) -> Result<LocalMember, DaemonError> {
        self.stores.open_place(&self.dir, self.server.credentials.server(), self.server.host.clock.as_ref()).await
    }

    /// Starts the loops of the current store, after ending those of the one before.
    pub async fn restart_loops(self: &Arc<Self>) {
        if self.dir.is_for_inspection() {
            return;
        }
        let mut loops = self.loops.lock().await;
        if let Some((old, _name)) = loops.take() {
            old.end().await;
        }
        let context = LoopContext { server: Arc::clone(&self.server), node: self.server.replica.node() };
        let (name, me) = watch::channel(context.node.name.clone());
        *loops = Some(((self.start_loops)(self, &context, me), name));
    }

    /// Ends the loops, before the store is closed.
    pub async fn end_loops(&self) {
        if let Some((old, _name)) = self.loops.lock().await.take() {
            old.end().await;
        }
    }
}
