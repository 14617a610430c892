//! The state of this feature on one member.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use parking_lot::Mutex;
use seedbed_api::ApiError;
use tokio::sync::watch;

use crate::lease::StandbyClock;
use crate::moves::MemberReplication;
use seedbed_host::{Held, Locks};
use seedbed_model::{Key, MemberName, Revision};
use seedbed_service::ServerCore;

type SwitchoverResult = watch::Receiver<Option<Result<(), ApiError>>>;

/// The state.
pub struct ReplicationService {
    pub(crate) server: Arc<ServerCore>,
    /// As a standby, the clock of each instance with its uid. A promise and the start of a wait exclude each other by this lock.
    pub(crate) clocks: Mutex<BTreeMap<(Key, Revision), StandbyClock>>,
    /// As a standby, why the last round of an instance has failed.
    pub(crate) failures: Mutex<BTreeMap<Key, String>>,
    /// As a standby, why the last attempt to take an instance over has failed.
    pub(crate) takeover_failures: Mutex<BTreeMap<Key, String>>,
    /// As the active member, why the last renewal has failed.
    pub(crate) lease_failure: Mutex<Option<String>>,
    /// The instances that an operator lets run here without a lease.
    pub(crate) alone: Mutex<BTreeSet<Key>>,
    /// Whether the daemon is stopping, and so promises nothing.
    pub(crate) is_stopping: AtomicBool,
    /// Whether the machine is halting, and so takes over no instance.
    pub(crate) is_halting: AtomicBool,
    /// Whether captures have ended for good. Each capture holds it for reading, because it may have frozen a container.
    pub(crate) captures_ended: Arc<tokio::sync::RwLock<bool>>,
    /// The instances that a halt could not switch over. They stay armed.
    pub(crate) left_armed: Mutex<BTreeSet<Key>>,
    /// As a standby, the running switchovers. Each tells its result to all who wait for it.
    pub(crate) switchovers: Mutex<BTreeMap<(Key, Revision), SwitchoverResult>>,
    /// The moves and copies to this member.
    pub(crate) moves: Arc<MemberReplication>,
    /// Held while the replica of an instance is changed or used.
    locks: Locks,
    /// The instance whose round is to be cancelled.
    urgent: watch::Sender<Option<Key>>,
}

impl ReplicationService {
    /// A state that remembers nothing.
    pub fn new(server: Arc<ServerCore>, moves: Arc<MemberReplication>) -> Self {
        let (clocks, failures, takeover_failures, lease_failure, alone, is_stopping, locks, urgent) =
            Default::default();
        Self {
            server,
            clocks,
            failures,
            takeover_failures,
            lease_failure,
            alone,
            is_stopping,
            is_halting: AtomicBool::default(),
            captures_ended: Arc::default(),
            left_armed: Mutex::default(),
            switchovers: Mutex::default(),
            moves,
            locks,
            urgent,
        }
    }

    pub(crate) fn me(&self) -> MemberName {
        self.server.replica.node().name.clone()
    }

    /// Waits until no other task renames replicas.
    pub(crate) async fn lock_names(&self) -> Held {
        self.locks.hold("names").await
    }

    /// Waits until no round changes the replica of an instance.
    pub(crate) async fn lock(&self, instance: &Key) -> Held {
        self.locks.hold(&instance.to_string()).await
    }

    /// The same, but cancels the round, which may be waiting for a member that is dead.
    pub(crate) async fn lock_at_once(&self, instance: &Key) -> Held {
        let cancel = async {
            loop {
                self.urgent.send_replace(Some(instance.clone()));
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
            }
        };
        tokio::select! {
            biased;
            held = self.lock(instance) => held,
            never = cancel => never,
        }
    }

    /// Returns when somebody calls [`Self::lock_at_once`] for an instance.
    pub(crate) async fn until_urgent(&self, instance: &Key) {
        let mut urgent = self.urgent.subscribe();
        while urgent.changed().await.is_ok() && urgent.borrow_and_update().as_ref() != Some(instance) {}
    }
}
