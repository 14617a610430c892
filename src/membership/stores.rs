//! Opens the stores of this member.

use std::sync::Arc;

use crate::error::DaemonError;
use crate::initial_records;
use crate::peer_runtime::PeerRuntime;
use crate::state_dir::{DatabaseOwner, StateDir};
use seedbed_kinds::member::id_of;
use seedbed_model::{Config, Key, MemberId, MemberName, Object};
use seedbed_service::{LocalMember, Pair, Release};
use seedbed_store::{BlockingIo, Peer, Store, StoreError, StoreOptions, Timing, Transport};

/// What all stores of one daemon have in common.
pub struct StoreOpener {
    /// The time limits of Raft.
    pub timing: Timing,
    /// The runtime of the stores.
    pub peer_runtime: PeerRuntime,
    /// The network to other members.
    pub transport: Arc<dyn Transport>,
}

impl StoreOpener {
    /// Opens the database, or creates it, and returns the identity of this member.
    pub async fn open_place(
        &self,
        dir: &StateDir,
        server: &Pair,
        clock: &dyn seedbed_host::Clock,
    ) -> Result<LocalMember, DaemonError> {
        let database = dir.database();
        let owner = match dir.owner(&database)? {
            Some(owner) => owner,
            None => {
                let fresh =
                    DatabaseOwner { id: MemberId(1), address: String::new(), name: None, listen: Config::default() };
                dir.set_owner(&database, &fresh)?;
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
}

/// The name of the member with this identity, as far as this store knows.
pub fn name_of(store: &Store, id: MemberId) -> Result<Option<MemberName>, StoreError> {
    let mine = |member: &Object| id_of(member) == id;
    Ok(store.list(Key::MEMBER)?.into_iter().find(mine).map(|member| MemberName(member.key.name)))
}
