//! The parts of one daemon that outlive its store: its directory, its ports and its loops.

use std::sync::Arc;

use tokio::sync::Mutex;

use super::error::DaemonError;
use super::initial_records;
use super::loops::Loops;
use super::peer_runtime::PeerRuntime;
use super::ports::Ports;
use super::sources::Loader;
use super::state_dir::{DatabaseOwner, StateDir};
use seedbed_api::ApiError;
use seedbed_kinds::member::id_of;
use seedbed_model::{Config, Key, MemberId, MemberName, Object, with_causes};
use seedbed_service::{LocalMember, Pair, Release, Server};
use seedbed_store::{BlockingIo, Peer, Store, StoreError, StoreOptions, Timing, Transport};

/// The parts of the daemon that outlive its store.
pub struct DaemonContext {
    /// The state directory.
    pub dir: StateDir,
    /// The time limits of Raft.
    pub timing: Timing,
    /// The runtime of the stores.
    pub peer_runtime: PeerRuntime,
    /// The network to other members.
    pub transport: Arc<dyn Transport>,
    /// The ports that it listens on.
    pub ports: Ports,
    /// The parser of the manifests of sources.
    pub loader: Arc<Loader>,
    /// The loops of the current store.
    pub loops: Mutex<Option<Loops>>,
    /// Only one bootstrap, join or departure runs at a time.
    pub busy: Mutex<()>,
}

impl DaemonContext {
    /// Opens the database, or creates it, and returns the identity of this member.
    pub async fn open_place(&self, server: &Pair, clock: &dyn seedbed_host::Clock) -> Result<LocalMember, DaemonError> {
        let database = self.dir.database();
        let owner = match self.dir.owner(&database)? {
            Some(owner) => owner,
            None => {
                let fresh =
                    DatabaseOwner { id: MemberId(1), address: String::new(), name: None, listen: Config::default() };
                self.dir.set_owner(&database, &fresh)?;
                fresh
            }
        };
        let store = self.open_store(&database, &owner).await?;
        if !store.is_formed() {
            store.bootstrap().await?;
        }
        // In a group with others the initial records exist already, and a start must not wait for a leader.
        if store.is_alone() {
            store.read_index().await?;
            initial_records::ensure(&store, &initial_records::hostname(), server, clock.now()).await?;
        }
        // A member of a cluster keeps its name. A standalone member may have failed to form a cluster under another
        // name.
        let given = owner.name.filter(|_| !store.is_alone());
        let stored = name_of(&store, owner.id)?;
        let name = given.or(stored).unwrap_or_else(initial_records::hostname);
        Ok(LocalMember { store, name, id: owner.id })
    }

    /// Opens a store below a directory.
    pub async fn open_store(&self, dir: &std::path::Path, owner: &DatabaseOwner) -> Result<Store, StoreError> {
        let me = Peer { id: owner.id, address: owner.address.clone() };
        let options = StoreOptions {
            dir: dir.to_owned(),
            me,
            level: Release::running().level,
            timing: self.timing.clone(),
            io: BlockingIo::Threads,
        };
        // The tasks of openraft run in the runtime in which the store is opened.
        let opening = self.peer_runtime.handle().spawn(Store::open(options, Arc::clone(&self.transport)));
        opening.await.unwrap_or(Err(StoreError::Closed))
    }

    /// Starts the loops of the current store, after ending those of the one before.
    pub async fn restart_loops(&self, server: &Arc<Server>) {
        if self.dir.is_for_inspection() {
            return;
        }
        let mut loops = self.loops.lock().await;
        if let Some(old) = loops.take() {
            old.end().await;
        }
        *loops = Some(Loops::start(server, &server.replica.node(), self.dir.sources(), &self.loader));
    }

    /// Ends the loops, before the store is closed.
    pub async fn end_loops(&self) {
        if let Some(old) = self.loops.lock().await.take() {
            old.end().await;
        }
    }
}

/// The name of the member with this identity, as far as this store knows.
pub fn name_of(store: &Store, id: MemberId) -> Result<Option<MemberName>, StoreError> {
    let mine = |member: &Object| id_of(member) == id;
    Ok(store.list(Key::MEMBER)?.into_iter().find(mine).map(|member| MemberName(member.key.name)))
}

/// A failure of the daemon as an error of the API.
pub fn api_error(error: &DaemonError) -> ApiError {
    match error {
        DaemonError::Api(error) => error.clone(),
        other => ApiError::failed(with_causes(other)),
    }
}
