//! The commands that change the data sets of a `zfs` pool. One task at a time has a session.

use tokio::sync::{Mutex, MutexGuard};

use super::datasets::{DELETED, DELETED_SNAPSHOT, Datasets, HISTORY, NAMING, is_within};
use super::lineage::dataset_of;
use crate::Runner;
use crate::storage::{ZFS_OWNER, not_mounted};
use crate::volumes::drivers::names::REPLACED;
use crate::volumes::drivers::tools::{self, PoolCatalog};
use seedbed_host::HostError;

/// The properties of every volume. Clones and received data sets would inherit those of the user's parent data set.
pub const PROPERTIES: [&str; 6] =
    ["-omountpoint=legacy", "-ocanmount=noauto", "-oxattr=sa", "-oacltype=posixacl", "-oexec=on", "-osetuid=on"];

/// The root data set of a pool.
pub struct RootDataset {
    /// The name of the storage pool.
    pub pool: String,
    /// The name of the data set.
    pub dataset: String,
    /// The token in its owner property.
    pub token: String,
    /// What is below it.
    pub catalog: Mutex<PoolCatalog<Datasets>>,
}

/// The exclusive right to change the data sets of a pool.
pub struct ZfsSession<'a> {
    runner: &'a dyn Runner,
    root: &'a RootDataset,
    catalog: MutexGuard<'a, PoolCatalog<Datasets>>,
}

impl RootDataset {
    /// The full name of a data set or snapshot.
    pub fn full(&self, name: &str) -> String {
        format!("{}/{name}", self.dataset)
    }
}

impl<'a> ZfsSession<'a> {
    /// Waits for the turn. What an interrupted command has left is rolled back or finished first.
    pub async fn begin(runner: &'a dyn Runner, root: &'a RootDataset) -> Result<Self, HostError> {
        let mut session = Self { runner, root, catalog: root.catalog.lock().await };
        if session.catalog.is_stale() {
            session.list().await?;
            session.recover().await?;
            session.sweep().await;
        }
        Ok(session)
    }

    /// The data sets.
    pub fn datasets(&self) -> &Datasets {
        &self.catalog.content
    }

    /// Has the pool listed again by the next session.
    pub fn expire(&mut self) {
        self.catalog.expire();
    }

    /// Makes a data set: an empty one, or a clone of a snapshot.
    pub async fn create(&mut self, name: &str, origin: Option<&str>, size: Option<u64>) -> Result<(), HostError> {
        let (quota, full) = (size.map(|size| format!("-orefquota={size}")), self.root.full(name));
        let from = origin.map(|origin| self.root.full(origin));
        let mut args = vec![if origin.is_some() { "clone" } else { "create" }];
        args.extend(PROPERTIES.into_iter().chain(quota.as_deref()).chain(from.as_deref()).chain([&*full]));
        self.change(&args, |all| all.add(name, origin.map(str::to_owned))).await
    }

    /// Takes a snapshot.
    pub async fn snapshot(&mut self, name: &str) -> Result<(), HostError> {
        self.change(&["snapshot", &self.root.full(name)], |all| all.add(name, None)).await
    }

    /// Records a snapshot that a command outside a session has made. `origin` is that of its data set, if that is new too.
    pub fn note(&mut self, snapshot: &str, origin: Option<String>) {
        let all = &mut self.catalog.content;
        if origin.is_some() {
            all.add(dataset_of(snapshot), origin);
        }
        if !all.has(snapshot) {
            all.add(snapshot, None);
        }
    }

    /// Moves the origin of a clone to the clone, with all earlier snapshots.
    pub async fn promote(&mut self, clone: &str) -> Result<(), HostError> {
        self.change(&["promote", &self.root.full(clone)], |_| ()).await?;
        self.expire();
        self.list().await
    }

    /// Renames a data set or a snapshot, which is not mounted.
    pub async fn rename(&mut self, from: &str, to: &str) -> Result<(), HostError> {
        self.change(&["rename", &self.root.full(from), &self.root.full(to)], |all| all.rename(from, to)).await
    }

    /// Removes a snapshot, or a data set with its snapshots. What clones depend on is hidden until they are gone.
    pub async fn discard(&mut self, name: &str) -> Result<(), HostError> {
        if !self.datasets().has(name) {
            return Ok(());
        }
        if !self.datasets().has_clones(name) {
            self.destroy(name).await?;
        } else if let Some((dataset, _)) = name.split_once('@') {
            self.rename(name, &format!("{dataset}@{DELETED_SNAPSHOT}{}", unique())).await?;
        } else {
            let folder = name.split('/').next().unwrap_or_default();
            let hidden = format!("{DELETED}/{folder}/{}", unique());
            self.rename(name, &hidden).await?;
            self.trim(&hidden).await;
        }
        self.sweep().await;
        Ok(())
    }

    /// Gives the data set `staging` the name of `volume`. The volume keeps its snapshots, and loses its present files.
    pub async fn replace(&mut self, staging: &str, volume: &str) -> Result<(), HostError> {
        let old = NAMING.suffixed(volume, REPLACED);
        self.rename(volume, &old).await?;
        self.rename(staging, volume).await?;
        self.retire(&old, volume).await
    }

    /// Turns a replaced data set into history.
    async fn retire(&mut self, old: &str, volume: &str) -> Result<(), HostError> {
        let history = history_name(volume);
        self.rename(old, &history).await?;
        if self.datasets().origin(volume).is_some_and(|origin| is_within(origin, &history)) {
            // After a restore, the volume takes over the snapshots up to the restored one.
            self.promote(volume).await?;
        }
        self.sweep().await;
        self.trim(&history).await;
        Ok(())
    }

    /// Frees what was written to a data set after its last snapshot.
    async fn trim(&mut self, dataset: &str) {
        let Some(last) = self.datasets().snapshots(dataset).last() else { return };
        let last = self.root.full(&format!("{dataset}@{last}"));
        if let Err(error) = self.change(&["rollback", &last], |_| ()).await {
            tracing::warn!(%error, "files that are not needed take room until their snapshots are gone");
        }
    }

    async fn destroy(&mut self, name: &str) -> Result<(), HostError> {
        self.change(&["destroy", "-r", &self.root.full(name)], |all| all.remove(name)).await
    }

    /// Destroys what was kept only for clones that are gone.
    pub async fn sweep(&mut self) {
        while let Some(garbage) = self.datasets().garbage() {
            // An operator may have cloned or held it. The next sweep tries again.
            if let Err(error) = self.destroy(&garbage).await {
                return tracing::warn!(%error, "a data set that is not needed stays");
            }
            if let Some((history, _)) =
                garbage.split_once('@').filter(|(it, _)| it.contains(&NAMING.suffixed("", HISTORY)))
            {
                self.trim(history).await;
            }
        }
    }

    /// Ends each [`Self::replace`] that was interrupted.
    async fn recover(&mut self) -> Result<(), HostError> {
        let volumes = self.datasets().names().filter_map(|name| NAMING.replaced(name));
        for volume in volumes.map(str::to_owned).collect::<Vec<_>>() {
            let old = NAMING.suffixed(&volume, REPLACED);
            match self.datasets().has(&volume) {
                true => self.retire(&old, &volume).await?,
                false => self.rename(&old, &volume).await?,
            }
        }
        Ok(())
    }

    async fn list(&mut self) -> Result<(), HostError> {
        let RootDataset { pool, dataset, token, .. } = self.root;
        let columns = format!("name,origin,{ZFS_OWNER}");
        let args = ["list", "-H", "-r", "-t", "filesystem,snapshot", "-s", "createtxg", "-o", &columns, dataset];
        let listed = match tools::run(self.runner, "zfs", &args).await {
            Err(error) if error.cause.contains("does not exist") => return Err(not_mounted(pool)),
            listed => listed?,
        };
        let is_ours = |line: &str| line.split('\t').next() == Some(dataset) && line.ends_with(token);
        if !listed.lines().any(is_ours) {
            return Err(not_mounted(pool));
        }
        self.catalog.fill(Datasets::parse(&listed, dataset));
        Ok(())
    }

    async fn change(&mut self, args: &[&str], effect: impl FnOnce(&mut Datasets)) -> Result<(), HostError> {
        self.catalog.change(tools::run(self.runner, "zfs", args), effect).await
    }
}

/// A new name for a data set that holds snapshots of a volume.
pub fn history_name(volume: &str) -> String {
    NAMING.suffixed(volume, &format!("{HISTORY}{}", unique()))
}

/// Twelve random hexadecimal digits.
pub fn unique() -> String {
    uuid::Uuid::new_v4().simple().to_string()[..12].to_owned()
}
