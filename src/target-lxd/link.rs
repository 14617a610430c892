//! The connection to a server: reads that tell "unknown" from "empty", and writes under the lock.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::info::Info;
use crate::records::keys::RecordKey;
use crate::records::lease::{LockName, ServerLock};
use crate::records::storage::{store, store_key};
use crate::records::values_in_place::ValuesInPlace;
use crate::snapshot::access::{ClientAccess, hides_keys, pools_of};
use crate::snapshot::guest_files::GuestFiles;
use crate::snapshot::{KnownProfiles, ReadExtent, ServerSnapshot};
use crate::state::service::stored_key;
use seedbed_client::Client;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::project::Project;
use seedbed_model::{Desired, Key, ProjectName};
use seedbed_target::TargetError;

/// The time limit of a read.
pub const READ_LIMIT: Duration = Duration::from_secs(60);
/// The time limit of a write. A server formats the disk of a pool before it answers.
const WRITE_LIMIT: Duration = Duration::from_secs(600);

/// How long the snapshot of a plan or a commit also serves the step that follows it.
const REUSE_MAX: Duration = Duration::from_secs(1);

/// The last snapshot of a server.
pub struct LastRead {
    pub snapshot: ServerSnapshot,
    /// When its plan or commit has ended; `None` once it has been used again.
    pub at: Option<Instant>,
    /// The objects that its plan changes.
    pub planned: Vec<Key>,
    /// The declared values that its plan has found, if that is empty.
    pub in_place: ValuesInPlace,
}

impl LastRead {
    /// A read that serves no plan or commit.
    pub fn of(snapshot: ServerSnapshot) -> Self {
        Self { snapshot, at: None, planned: Vec::new(), in_place: ValuesInPlace::default() }
    }

    pub fn is_recent(&self) -> bool {
        self.at.is_some_and(|at| at.elapsed() < REUSE_MAX)
    }
}

pub struct ServerLink {
    pub client: Client,
    /// The product and its version.
    pub server: String,
    /// This process, for the history and for those who wait for its lock.
    pub holder: String,
    /// The file with the key of a client that cannot have that of the server.
    pub history_key: Option<PathBuf>,
    /// Unknown until it is first needed.
    access: Mutex<Option<ClientAccess>>,
}

impl ServerLink {
    pub fn new(client: &Client, info: &Info, holder: String) -> Self {
        Self {
            client: client.with_timeout(WRITE_LIMIT),
            server: info.display_name(),
            holder,
            history_key: None,
            access: Mutex::new(None),
        }
    }

    pub async fn access(&self) -> Result<ClientAccess, TargetError> {
        let known = self.access.lock().clone();
        match known {
            Some(access) if !access.is_restricted() => Ok(access),
            // The projects of a restricted client may change.
            _ => {
                let mut access =
                    ClientAccess::read(&self.client.with_timeout(READ_LIMIT)).await.map_err(|it| self.unknown(&it))?;
                access.pools = known.map(|it| it.pools).unwrap_or_default();
                Ok(self.access.lock().insert(access).clone())
            }
        }
    }

    /// Lets the next reads find the pools that a set names.
    pub async fn expect_pools(&self, desired: &Desired) -> Result<(), TargetError> {
        if self.access().await?.is_restricted() {
            let named = desired.objects.iter().flat_map(|(key, it)| seedbed_kinds::references(key, &it.spec));
            let pools = named.chain(desired.objects.keys().cloned()).filter_map(|key| pools_of(&key));
            self.access.lock().get_or_insert_default().pools.extend(pools);
        }
        Ok(())
    }

    /// The project with the lock and the inventory.
    pub async fn home(&self) -> Result<ProjectName, TargetError> {
        self.access().await?.home().ok_or_else(|| {
            let server = &self.server;
            TargetError::invalid(format!(
                "this client is restricted, and has no project on {server} for Seedbed's records: give it one with `features.profiles`"
            ))
        })
    }

    /// Creates the key of the records, unless the snapshot has it. The caller has the lock.
    pub async fn create_key(&self, snapshot: &mut ServerSnapshot) -> Result<(), TargetError> {
        if snapshot.keys.of_server.is_some() {
            return Ok(());
        }
        if let Some(key) = RecordKey::random().filter(|_| !snapshot.access.is_restricted()) {
            match store_key(&self.client, key.text()).await {
                Ok(()) => snapshot.keys.of_server = Some(key),
                Err(error) if error.status().is_none() => return Err(self.unknown(&error)),
                // An identity with fine-grained permissions may see the configuration, and not change it.
                Err(_) => {}
            }
        }
        if snapshot.keys.current().is_none() {
            snapshot.keys.of_file = self.history_key.as_deref().and_then(RecordKey::read_or_create);
        }
        Ok(())
    }

    /// Writes the text of the inventory. The caller has the lock.
    pub async fn store(&self, text: &str) -> Result<(), TargetError> {
        store((&self.client, &self.home().await?), text).await
    }

    fn unknown(&self, why: &dyn Display) -> TargetError {
        TargetError::not_ready(format!("the state of {} is unknown: {why}", self.server))
    }

    /// Runs `work` under the lock of applies.
    pub async fn locked<T>(&self, work: impl Future<Output = Result<T, TargetError>>) -> Result<T, TargetError> {
        ServerLock::with(
            &self.client.with_timeout(READ_LIMIT),
            LockName::of_applies(self.home().await?),
            &self.holder,
            work,
        )
        .await
    }

    /// Reads the server. A failure means that its state is unknown.
    pub async fn snapshot(&self) -> Result<ServerSnapshot, TargetError> {
        self.read(KnownProfiles::default()).await
    }

    /// Reads it again, except for the profiles that a plan leaves alone. After another apply, it reads those too.
    pub async fn snapshot_after(
        &self,
        earlier: ServerSnapshot,
        planned: &[Key],
    ) -> Result<ServerSnapshot, TargetError> {
        let inventory = earlier.inventory.clone();
        let snapshot = self.read(earlier.into_profiles_but(planned)).await?;
        if snapshot.inventory == inventory { Ok(snapshot) } else { self.snapshot().await }
    }

    /// Reads it again, except for the profiles that have not changed. `changed` has the names that the events report.
    pub async fn snapshot_since(
        &self,
        earlier: ServerSnapshot,
        changed: &BTreeSet<String>,
    ) -> Result<ServerSnapshot, TargetError> {
        let changed = earlier.profiles_named(changed);
        let snapshot = self.snapshot_after(earlier, &changed).await?;
        let with_other_users = snapshot.profiles_named(&snapshot.profiles_with_other_users());
        if with_other_users.is_empty() { Ok(snapshot) } else { self.snapshot_after(snapshot, &with_other_users).await }
    }

    /// Reads the files that the instances of a set declare.
    pub async fn declared_files(&self, desired: &Desired, snapshot: &ServerSnapshot) -> GuestFiles {
        let with_files = desired.objects.iter().filter(|(_, declared)| declared.spec.0.contains_key(FILES));
        GuestFiles::read(
            &self.client,
            snapshot,
            with_files
                .map(|(key, it)| (stored_key(key, &it.spec, |key| snapshot.objects.contains_key(key)), &it.spec))
                .collect(),
        )
        .await
    }

    async fn read(&self, known: KnownProfiles) -> Result<ServerSnapshot, TargetError> {
        self.home().await?;
        let (client, access) = (self.client.with_timeout(READ_LIMIT), self.access.lock().clone().unwrap_or_default());
        let read = ServerSnapshot::read_with((&client, access), ReadExtent::Everything, known).await;
        let mut snapshot = read.map_err(|error| self.unknown(&error))?;
        snapshot.keys.of_file = self.history_key.as_deref().and_then(RecordKey::read);
        let is_hidden = snapshot.objects.get(&Key::server()).is_none_or(|it| hides_keys(&client, &it.shared));
        if is_hidden && !snapshot.access.is_restricted()
            || !snapshot.objects.contains_key(&Project::key(ProjectName::DEFAULT))
        {
            *self.access.lock() = None;
            return Err(self.unknown(&"the access of this client has changed; run the command again"));
        }
        Ok(snapshot)
    }
}
