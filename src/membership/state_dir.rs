//! The state directory, with LXD's file names. One daemon uses it at a time.

use std::fs::{self, TryLockError};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::durable::{self, read};
use super::error::DaemonError;
use super::format_0::{self, OldDatabase};
use seedbed_model::{Config, MemberId, MemberName, Secret, decode};
use seedbed_service::Pair;
use seedbed_store::DirLock;

/// A whole database that is about to replace the present one.
pub const NEXT: &str = "database.next";
/// Marks a database as a copy for inspection.
pub const INSPECTION: &str = "inspection";

/// The directory of one daemon, locked until the daemon has stopped.
#[derive(Debug)]
pub struct StateDir {
    path: PathBuf,
    lock: Mutex<Option<DirLock>>,
    /// One change of a certificate at a time.
    pairs: Mutex<()>,
}

/// The member that a database belongs to. This is stored in the database's directory, so that both are replaced
/// together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DatabaseOwner {
    /// The Raft identity.
    pub id: MemberId,
    /// Its address; empty while it is standalone.
    pub address: String,
    /// Its name in the cluster, which is used until the database contains it. `None` while it is standalone.
    #[serde(default)]
    pub name: Option<MemberName>,
    /// The addresses at which it listened when it joined its cluster. Its configuration has the current ones, but a
    /// start must not depend on that: a member that does not listen never receives its configuration.
    #[serde(default)]
    pub listen: Config,
}

/// Locks a state directory against other daemons.
pub fn lock(state_dir: &Path) -> Result<DirLock, DaemonError> {
    let lock = state_dir.join("seedbed.lock");
    DirLock::take(&lock).map_err(|refused| match refused {
        TryLockError::WouldBlock => DaemonError::Busy(state_dir.to_owned()),
        TryLockError::Error(cause) => DaemonError::disk("lock", lock, cause),
    })
}

impl StateDir {
    /// Creates what is missing, locks the directory, and converts it from an earlier format.
    ///
    /// # Errors
    /// When it cannot be used, or another daemon uses it.
    pub fn open(path: &Path) -> Result<Self, DaemonError> {
        let failed = |doing, path: &Path| {
            let path = path.to_owned();
            move |source| DaemonError::StateDir { doing, path, source }
        };
        fs::DirBuilder::new()
            .recursive(true)
            .mode(0o711)
            .create(path)
            .map_err(failed("create the state directory", path))?;
        let lock = lock(path)?;
        for below in ["storage-pools", "networks"] {
            let below = path.join(below);
            fs::DirBuilder::new().recursive(true).mode(0o711).create(&below).map_err(failed("create", &below))?;
        }
        let dir = Self { path: path.to_owned(), lock: Mutex::new(Some(lock)), pairs: Mutex::default() };
        format_0::take_joined_certificate(path, &dir.joining())?;
        dir.finish()?;
        for name in ["database", "database.joining"] {
            OldDatabase { state_dir: path, name }.convert()?;
        }
        dir.finish_recovery()?;
        ["server", "cluster"].iter().try_for_each(|name| dir.finish_pair(name))?;
        Ok(dir)
    }

    /// Finishes the replacement of the database, if one was decided.
    pub fn finish_recovery(&self) -> Result<(), DaemonError> {
        if !self.path(NEXT).exists() {
            return Ok(());
        }
        let mut names = (1..u64::MAX).map(|number| self.path(&format!("database.replaced.{number}")));
        durable::rename_if_there(&self.database(), &names.find(|name| !name.exists()).unwrap_or_default())?;
        durable::rename(&self.path(NEXT), &self.database())
    }

    /// Whether the database is a copy for inspection. Its daemon has no real host, no loops, no ports and no peers, and
    /// takes no changes.
    pub fn is_for_inspection(&self) -> bool {
        self.database().join(INSPECTION).exists()
    }

    /// Releases the directory for the next daemon.
    pub fn unlock(&self) {
        self.lock.lock().take();
    }

    /// The path of a file in the directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// The unix socket.
    pub fn socket(&self) -> PathBuf {
        self.path("unix.socket")
    }

    /// The database.
    pub fn database(&self) -> PathBuf {
        self.path("database")
    }

    /// A database that is being removed.
    pub fn dropped(&self) -> PathBuf {
        self.path("database.dropped")
    }

    /// The repositories that git sources have fetched.
    pub fn sources(&self) -> PathBuf {
        self.path("sources")
    }

    /// The certificate and key under this name, when they exist.
    pub fn pair(&self, name: &str) -> Result<Option<Pair>, DaemonError> {
        let (certificate, key) = (self.path(&format!("{name}.crt")), self.path(&format!("{name}.key")));
        match (read(&certificate)?, read(&key)?) {
            (Some(certificate), Some(key)) => Ok(Some(Pair { certificate, key: Secret::new(key) })),
            // The certificate is removed before its key.
            (None, _) => Ok(None),
            (Some(_), None) => Err(DaemonError::Unreadable { path: key, detail: "it is missing".to_owned() }),
        }
    }

    /// Stores a certificate and its key, or removes them.
    pub fn set_pair(&self, name: &str, pair: Option<&Pair>) -> Result<(), DaemonError> {
        let _one_at_a_time = self.pairs.lock();
        match pair {
            Some(pair) => {
                durable::write(&self.path(&format!("{name}.next.key")), pair.key.reveal(), 0o600)?;
                durable::write(&self.path(&format!("{name}.next.crt")), &pair.certificate, 0o644)?;
                self.finish_pair(name)
            }
            None => ["next.crt", "next.key", "crt", "key"]
                .iter()
                .try_for_each(|ending| durable::remove(&self.path(&format!("{name}.{ending}")))),
        }
    }

    /// Replaces the old pair by the new one. The new pair is valid as soon as its certificate is written, because its
    /// key is written before. Both files can then be renamed one after the other.
    fn finish_pair(&self, name: &str) -> Result<(), DaemonError> {
        let path = |ending: &str| self.path(&format!("{name}.{ending}"));
        if path("next.crt").exists() {
            durable::rename_if_there(&path("next.key"), &path("key"))?;
            durable::rename(&path("next.crt"), &path("crt"))
        } else {
            durable::remove(&path("next.key"))
        }
    }

    /// The member that the database in `dir` belongs to; `None` when there is none yet.
    pub fn owner(&self, dir: &Path) -> Result<Option<DatabaseOwner>, DaemonError> {
        let path = dir.join("member.json");
        let Some(text) = read(&path)? else { return Ok(None) };
        let owner = decode::text(&text);
        owner.map(Some).map_err(|cause| DaemonError::Unreadable { path, detail: cause.to_string() })
    }

    /// Stores which member the database in `dir` belongs to.
    pub fn set_owner(&self, dir: &Path, owner: &DatabaseOwner) -> Result<(), DaemonError> {
        durable::make_dir(dir)?;
        let path = dir.join("member.json");
        let text = serde_json::to_string(owner)
            .map_err(|cause| DaemonError::Unreadable { path: path.clone(), detail: cause.to_string() })?;
        durable::write(&path, &text, 0o600)
    }

    /// Removes the database, so that this member starts with an empty one. It is renamed first: half a database would
    /// be worse than none.
    pub fn drop_database(&self) -> Result<(), DaemonError> {
        durable::remove_tree(&self.dropped())?;
        durable::rename_if_there(&self.database(), &self.dropped())?;
        durable::remove_tree(&self.dropped())
    }

    /// Renames the database, images and backups of a removed member, and returns the new name of the database. Earlier
    /// copies are kept.
    pub fn set_database_aside(&self) -> Result<String, DaemonError> {
        // These go first: beside an empty database they would be removed as unused.
        self.set_aside("images")?;
        self.set_aside("backups")?;
        self.set_aside("database")
    }

    fn set_aside(&self, directory: &str) -> Result<String, DaemonError> {
        let first = format!("{directory}.removed");
        let numbered = (2_u64..).map(|number| format!("{first}.{number}"));
        let mut names = std::iter::once(first.clone()).chain(numbered);
        let name = names.find(|name| !self.path(name).exists()).unwrap_or_else(|| first.clone());
        durable::rename_if_there(&self.path(directory), &self.path(&name))?;
        Ok(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn opened() -> (tempfile::TempDir, StateDir) {
        let place = tempfile::tempdir().expect("a directory");
        let dir = StateDir::open(place.path()).expect("a state directory");
        (place, dir)
    }

    #[test]
    fn a_database_that_is_set_aside_does_not_replace_earlier_ones() {
        let (_place, dir) = opened();
        for (content, name) in
            ["first", "second", "third"].iter().zip(["database.removed", "database.removed.2", "database.removed.3"])
        {
            durable::make_dir(&dir.database()).expect("a database");
            durable::write(&dir.database().join("state.db"), content, 0o600).expect("written");
            assert_eq!(dir.set_database_aside().expect("kept"), name);
        }
        let kept = read(&dir.path("database.removed").join("state.db")).expect("readable");
        assert_eq!(kept.as_deref(), Some("first"));
    }

    #[test]
    fn two_daemons_do_not_share_a_directory() {
        let (place, _dir) = opened();
        let refused = StateDir::open(place.path()).expect_err("locked");
        assert!(matches!(refused, DaemonError::Busy(_)), "{refused}");
    }

    #[test]
    fn a_pair_is_the_old_or_the_new_one_wherever_its_change_stops() {
        let pair = |text: &str| Pair { certificate: format!("certificate {text}"), key: Secret::new(text) };
        for (stopped_after, wanted) in [(0, "old"), (1, "old"), (2, "new"), (3, "new"), (4, "new")] {
            let (place, dir) = opened();
            dir.set_pair("cluster", Some(&pair("old"))).expect("written");
            let at = |ending: &str| dir.path(&format!("cluster.{ending}"));
            let steps: [Box<dyn Fn()>; 4] = [
                Box::new(|| durable::write(&at("next.key"), "new", 0o600).expect("written")),
                Box::new(|| durable::write(&at("next.crt"), "certificate new", 0o644).expect("written")),
                Box::new(|| durable::rename(&at("next.key"), &at("key")).expect("renamed")),
                Box::new(|| durable::rename(&at("next.crt"), &at("crt")).expect("renamed")),
            ];
            steps.iter().take(stopped_after).for_each(|step| step());
            drop(steps);
            dir.unlock();
            let dir = StateDir::open(place.path()).expect("a state directory");
            assert_eq!(dir.pair("cluster").expect("readable"), Some(pair(wanted)), "stopped after {stopped_after}");
            assert!(!dir.path("cluster.next.key").exists() && !dir.path("cluster.next.crt").exists());
        }
    }

    #[test]
    fn a_replacement_is_finished_wherever_a_crash_has_left_it() {
        for old in ["database", "database.replaced.1"] {
            let top = tempfile::tempdir().unwrap();
            std::fs::create_dir_all(top.path().join(old).join("old")).unwrap();
            std::fs::create_dir_all(top.path().join(NEXT).join("new")).unwrap();
            let dir = StateDir::open(top.path()).unwrap();
            assert!(dir.path("database/new").exists() && dir.path("database.replaced.1/old").exists());
        }
    }
}
