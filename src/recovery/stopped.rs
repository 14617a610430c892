//! What commands do with a state directory and with backups, without a daemon.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Serialize;

use super::addresses;
use super::archive::{self, BACKUPS, BackupInfo};
use super::install::Staged;
use super::prepare::{PreparedRecovery, Preparer, is_clustered};
use super::scratch::Scratch;
use crate::rewrite::{members, name_of};
use seedbed_api::{ApiError, RestoreOptions};
use seedbed_host::Clock as _;
use seedbed_kinds::member::id_of;
use seedbed_linux::SystemClock;
use seedbed_membership::error::DaemonError;
use seedbed_membership::error::api_error;
use seedbed_membership::state_dir::StateDir;
use seedbed_membership::{certificate, initial_records};
use seedbed_model::{ClusterState, CollectMap as _, Level, MemberName, Object};
use seedbed_service::{Pair, store_failed};
use seedbed_store::{Epoch, Peer};

/// The Raft group as one member has it on its disk.
#[derive(Clone, Debug, Serialize)]
pub struct DatabaseListing {
    /// The epoch of its last entry.
    pub epoch: u64,
    /// The term of that entry within the epoch.
    pub term: u64,
    /// The index of that entry.
    pub last_index: u64,
    /// The members.
    pub members: Vec<DatabaseMember>,
}

/// One member of a [`DatabaseListing`].
#[derive(Clone, Debug, Serialize)]
pub struct DatabaseMember {
    /// Its name.
    pub name: MemberName,
    /// Its address.
    pub address: String,
    /// Whether it votes.
    pub voter: bool,
}

/// Reads the database in a state directory, whether its daemon runs or not.
///
/// # Errors
/// When there is none, or it cannot be read.
pub fn list_database(state_dir: &Path) -> Result<DatabaseListing, ApiError> {
    let scratch = Scratch::below(&std::env::temp_dir())?;
    let copy = scratch.copy_whole_log(&database_in(state_dir)?)?;
    let listed = |it: &Object| DatabaseMember {
        name: name_of(it),
        address: it.spec.text("address").to_owned(),
        voter: copy.is_voter(id_of(it)),
    };
    let (epoch, term) = (Epoch::of(copy.term()).0, Epoch::elections(copy.term()));
    let members = members(copy.state()).into_iter().map(listed).collect();
    Ok(DatabaseListing { epoch, term, last_index: copy.last_index(), members })
}

/// Checks a backup as a restore does.
///
/// # Errors
/// What is wrong with it.
pub fn verify_backup(file: &Path) -> Result<BackupInfo, ApiError> {
    archive::unpack(file, &Scratch::below(&std::env::temp_dir())?).map(|(info, _)| info)
}

/// The backups that the member with this state directory has made.
///
/// # Errors
/// When they cannot be listed.
pub fn stored_backups(state_dir: &Path) -> Result<Vec<PathBuf>, ApiError> {
    archive::files(&state_dir.join(BACKUPS))
}

fn database_in(state_dir: &Path) -> Result<PathBuf, ApiError> {
    let missing =
        || ApiError::not_found(format!("there is no database in `{}`: check --state-dir", state_dir.display()));
    Some(state_dir.join("database")).filter(|database| database.exists()).ok_or_else(missing)
}

/// A state directory in which no daemon runs, and none can start while this value lives.
pub struct StoppedMember {
    dir: StateDir,
    own: Pair,
    by: String,
}

impl StoppedMember {
    /// Opens a state directory that has a database.
    ///
    /// # Errors
    /// When it has none, and those of [`open_or_create`](Self::open_or_create).
    pub fn open(state_dir: &Path) -> Result<Self, ApiError> {
        database_in(state_dir)?;
        Self::open_or_create(state_dir)
    }

    /// Opens a state directory, which may be new.
    ///
    /// # Errors
    /// 409 when its daemon runs, was in the middle of a join, or it is a copy for inspection.
    pub fn open_or_create(state_dir: &Path) -> Result<Self, ApiError> {
        let refused = |why: &str| ApiError::conflict(format!("`{}` {why}", state_dir.display()));
        let dir = match StateDir::open(state_dir) {
            Err(DaemonError::Busy(_)) => {
                return Err(refused("is in use: stop its daemon first; containers keep running"));
            }
            opened => opened.map_err(|error| api_error(&error))?,
        };
        if dir.is_for_inspection() {
            return Err(refused("has a copy for inspection, which never becomes a member: check --state-dir"));
        }
        if dir.joining().exists() {
            return Err(refused("is in the middle of a join: use another member"));
        }
        let own = own_pair(&dir).map_err(|error| api_error(&error))?;
        Ok(Self { dir, own, by: format!("unix:{}", rustix::process::getuid().as_raw()) })
    }

    /// Makes a cluster of one of a backup, in a new state directory, which can only be read.
    ///
    /// # Errors
    /// When the directory is not empty, or the backup cannot be used.
    pub fn inspect(state_dir: &Path, backup: &Path) -> Result<BackupInfo, ApiError> {
        if std::fs::read_dir(state_dir).is_ok_and(|mut entries| entries.next().is_some()) {
            let text = format!("`{}` is not empty: name a new directory with --state-dir", state_dir.display());
            return Err(ApiError::conflict(text));
        }
        verify_backup(backup)?;
        let Self { dir, .. } = Self::open_or_create(state_dir)?;
        let scratch = Scratch::beside(&dir)?;
        let (info, mut copy) = archive::unpack(backup, &scratch)?;
        let me = members(copy.state()).into_iter().next().cloned();
        let me = me.ok_or_else(|| ApiError::bad_request("the backup has no members"))?;
        // No loop runs in such a copy, so nothing else would raise its level.
        let level = copy.level().max(Level::FLOOR);
        copy.regroup(id_of(&me), &[Peer { id: id_of(&me), address: String::new() }], level).map_err(store_failed)?;
        let staged = Staged::new(&dir, scratch, &copy, &me)?;
        staged.mark_for_inspection()?;
        staged.install(&dir, SystemClock.now())?;
        Ok(info)
    }

    fn preparer(&self) -> Preparer<'_> {
        Preparer { dir: &self.dir, own: &self.own, by: &self.by, now: SystemClock.now() }
    }

    /// Prepares to go on from a backup.
    ///
    /// # Errors
    /// When the backup cannot be used here, or a second cluster would come of it.
    pub async fn prepare_restore(&self, backup: &Path, options: &RestoreOptions) -> Result<PreparedRecovery, ApiError> {
        self.preparer().restore(backup, options).await
    }

    /// Prepares to go on as the only voter.
    ///
    /// # Errors
    /// When another member has a leader, or the database cannot be read.
    pub async fn prepare_recovery(&self) -> Result<PreparedRecovery, ApiError> {
        self.preparer().quorum_loss().await
    }

    /// Prepares to go on with a copy of the cluster's database.
    ///
    /// # Errors
    /// When no other member has a leader, or this one is ahead of them.
    pub async fn prepare_resync(&self) -> Result<PreparedRecovery, ApiError> {
        self.preparer().resync().await
    }

    /// Carries out what was prepared.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn recover(&self, prepared: PreparedRecovery) -> Result<(), ApiError> {
        prepared.staged.install(&self.dir, SystemClock.now())
    }

    /// The addresses of all members, with earlier edits.
    ///
    /// # Errors
    /// When this is no member of a cluster, or its database cannot be read.
    pub fn addresses(&self) -> Result<BTreeMap<MemberName, String>, ApiError> {
        let (state, changes) = (self.cluster()?, addresses::read(&self.dir)?);
        Ok(members(&state).into_iter().map(|it| (name_of(it), addresses::of(it, &changes))).collect_map())
    }

    /// Checks new addresses for all members, and returns them with their ports.
    ///
    /// # Errors
    /// When the members are others, or one cannot have its address.
    pub fn check_addresses(
        &self,
        new: &BTreeMap<MemberName, String>,
    ) -> Result<BTreeMap<MemberName, String>, ApiError> {
        let state = self.cluster()?;
        if state.members().iter().ne(new.keys()) {
            return Err(ApiError::bad_request(
                "only addresses can be edited: list every member under its name. To continue without lost ones: seedbed \
                 cluster recover-from-quorum-loss",
            ));
        }
        let (all, mut checked) = (members(&state), BTreeMap::new());
        for (member, address) in all.iter().zip(new.values()) {
            checked.insert(name_of(member), addresses::checked(address, member, &all)?);
        }
        if checked.values().collect::<BTreeSet<_>>().len() < checked.len() {
            return Err(ApiError::bad_request("two members have the same address"));
        }
        Ok(checked)
    }

    /// Makes the daemon use [checked](Self::check_addresses) addresses from its next start on.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn set_addresses(&self, new: &BTreeMap<MemberName, String>) -> Result<(), ApiError> {
        let (state, mut changes) = (self.cluster()?, Vec::new());
        for (member, address) in members(&state).into_iter().zip(new.values()) {
            addresses::set(&mut changes, member, address);
        }
        addresses::write(&self.dir, &changes)
    }

    fn cluster(&self) -> Result<ClusterState, ApiError> {
        let scratch = Scratch::beside(&self.dir)?;
        let copy = scratch.copy_applied(&self.dir.database())?;
        Some(copy.state().clone())
            .filter(is_clustered)
            .ok_or_else(|| ApiError::bad_request("this server is not in a cluster"))
    }
}

fn own_pair(dir: &StateDir) -> Result<Pair, DaemonError> {
    if let Some(pair) = dir.pair("server")? {
        return Ok(pair);
    }
    let pair = certificate::of_machine(initial_records::hostname().as_str())?;
    dir.set_pair("server", Some(&pair))?;
    Ok(pair)
}
