//! The commands that change the logical volumes of an `lvm` pool. One task at a time has a session.

use std::collections::BTreeMap;
use std::path::Path;

use tokio::sync::{Mutex, MutexGuard};

use crate::Runner;
use crate::storage::not_mounted;
use crate::volumes::drivers::names::{Naming, REPLACED};
use crate::volumes::drivers::tools::{self, PoolCatalog};
use seedbed_host::HostError;
use seedbed_model::CollectMap as _;

/// The naming rules of logical volumes: see lvm(8), "Valid names".
pub const NAMING: Naming = Naming {
    escape: '+',
    reserved: &[
        "cdata", "cmeta", "corig", "cpool", "cvol", "imeta", "iorig", "mimage", "mlog", "pmspare", "rimage", "rmeta",
        "tdata", "tmeta", "vdata", "vorigin", "wcorig",
    ],
};

/// The logical volumes that a pool has made.
#[derive(Debug, Default)]
pub struct LogicalVolumes {
    /// The size of each in bytes, by name.
    pub sizes: BTreeMap<String, u64>,
    /// Every size is a multiple of this.
    extent: u64,
}

/// The volume group of a pool.
pub struct VolumeGroup {
    /// The name of the storage pool.
    pub pool: String,
    /// The name of the group.
    pub name: String,
    /// Its thin pool; `None` when volumes take their whole size at once.
    pub thin_pool: Option<String>,
    /// The tag of the group, and of each logical volume of the pool. A group may be shared with others.
    pub tag: String,
    /// What is in it.
    pub catalog: Mutex<PoolCatalog<LogicalVolumes>>,
}

/// The exclusive right to change the logical volumes of a pool.
pub struct LvmSession<'a> {
    runner: &'a dyn Runner,
    group: &'a VolumeGroup,
    catalog: MutexGuard<'a, PoolCatalog<LogicalVolumes>>,
}

impl<'a> LvmSession<'a> {
    /// Waits for the turn. What an interrupted command has left is rolled back or finished first.
    pub async fn begin(runner: &'a dyn Runner, group: &'a VolumeGroup) -> Result<Self, HostError> {
        let mut session = Self { runner, group, catalog: group.catalog.lock().await };
        if session.catalog.is_stale() {
            session.list().await?;
            session.recover().await?;
        }
        Ok(session)
    }

    /// The sizes of the logical volumes, by name.
    pub fn sizes(&self) -> &BTreeMap<String, u64> {
        &self.catalog.content.sizes
    }

    /// The size that a logical volume gets when `size` is requested.
    pub fn rounded(&self, size: u64) -> u64 {
        size.checked_next_multiple_of(self.catalog.content.extent).unwrap_or(size)
    }

    /// Has the pool listed again by the next session.
    pub fn expire(&mut self) {
        self.catalog.expire();
    }

    /// Activates a logical volume, and returns its device. A boot activates none of them.
    pub async fn activate(&mut self, name: &str) -> Result<String, HostError> {
        let device = format!("/dev/{}", self.full(name));
        if !Path::new(&device).exists() {
            self.change("lvchange", &["--activate=y", "--ignoreactivationskip", &self.full(name)], |_| ()).await?;
        }
        Ok(device)
    }

    /// Makes an empty logical volume.
    pub async fn create(&mut self, name: &str, size: u64) -> Result<(), HostError> {
        let (size, group) = (self.rounded(size), self.group);
        let place = match &group.thin_pool {
            Some(thin_pool) => [format!("--virtualsize={size}b"), format!("--thinpool={}", self.full(thin_pool))],
            None => [format!("--size={size}b"), group.name.clone()],
        };
        let args = ["--ignoreactivationskip", "--wipesignatures=y", &place[0], &place[1]];
        self.lvcreate(name, size, &args).await.map_err(|error| match error.cause.contains("insufficient free space") {
            true => error.hinting("give the volume a smaller `size`, or the pool a smaller `volume.size`"),
            false => error,
        })
    }

    /// Makes a thin snapshot. LVM freezes a mounted file system for it.
    pub async fn snapshot(&mut self, from: &str, name: &str, is_active: bool) -> Result<(), HostError> {
        let (size, from) = (self.sizes().get(from).copied().unwrap_or_default(), self.full(from));
        let args: Vec<&str> =
            ["--snapshot", &from].into_iter().chain(is_active.then_some("--ignoreactivationskip")).collect();
        self.lvcreate(name, size, &args).await
    }

    /// Changes the size of a logical volume, but not that of its file system.
    pub async fn resize(&mut self, name: &str, size: u64) -> Result<(), HostError> {
        let args = ["--force", &format!("--size={size}b"), &self.full(name)];
        self.change("lvresize", &args, |all| _ = all.insert(name.to_owned(), size)).await
    }

    /// Renames a logical volume.
    pub async fn rename(&mut self, from: &str, to: &str) -> Result<(), HostError> {
        let rename = |all: &mut BTreeMap<String, u64>| {
            let size = all.remove(from).unwrap_or_default();
            all.insert(to.to_owned(), size);
        };
        self.change("lvrename", &[&self.group.name, from, to], rename).await
    }

    /// Removes a logical volume. It need not exist.
    pub async fn remove(&mut self, name: &str) -> Result<(), HostError> {
        if !self.sizes().contains_key(name) {
            return Ok(());
        }
        self.change("lvremove", &["--force", &self.full(name)], |all| _ = all.remove(name)).await
    }

    /// Gives the logical volume `staging` the name of `volume`, which is removed.
    pub async fn replace(&mut self, staging: &str, volume: &str) -> Result<(), HostError> {
        let old = NAMING.suffixed(volume, REPLACED);
        self.rename(volume, &old).await?;
        self.rename(staging, volume).await?;
        self.remove(&old).await
    }

    /// Ends each [`Self::replace`] that was interrupted.
    async fn recover(&mut self) -> Result<(), HostError> {
        let volumes = self.sizes().keys().filter_map(|name| NAMING.replaced(name));
        for volume in volumes.map(str::to_owned).collect::<Vec<_>>() {
            let old = NAMING.suffixed(&volume, REPLACED);
            match self.sizes().contains_key(&volume) {
                true => self.remove(&old).await?,
                false => self.rename(&old, &volume).await?,
            }
        }
        Ok(())
    }

    async fn lvcreate(&mut self, name: &str, size: u64, args: &[&str]) -> Result<(), HostError> {
        let (named, tagged) = (format!("--name={name}"), format!("--addtag={}", self.group.tag));
        let args = [&["--yes", "--setactivationskip=y", &named, &tagged], args].concat();
        self.change("lvcreate", &args, |all| _ = all.insert(name.to_owned(), size)).await
    }

    async fn list(&mut self) -> Result<(), HostError> {
        let groups = self.tagged("vgs", "vg_tags,vg_name,vg_extent_size").await?;
        let extent = groups.get(&self.group.name).copied().ok_or_else(|| not_mounted(&self.group.pool))?;
        let sizes = self.tagged("lvs", "lv_tags,lv_name,lv_size").await?;
        self.catalog.fill(LogicalVolumes { sizes, extent });
        Ok(())
    }

    /// The rows of a report that have the pool's tag. Its columns are tags, a name and a size.
    async fn tagged(&self, tool: &'static str, columns: &str) -> Result<BTreeMap<String, u64>, HostError> {
        let args = ["--noheadings", "--nosuffix", "--units=b", "--separator=|", "-o", columns, &self.group.name];
        let report = match tools::run(self.runner, tool, &args).await {
            Err(error) if error.cause.contains("not found") => return Err(not_mounted(&self.group.pool)),
            report => report?,
        };
        let row = |line: &str| {
            let mut cells = line.trim().split('|');
            cells.next()?.split(',').find(|tag| *tag == self.group.tag)?;
            Some((cells.next()?.to_owned(), cells.next()?.parse().ok()?))
        };
        Ok(report.lines().filter_map(row).collect_map())
    }

    async fn change(
        &mut self,
        tool: &'static str,
        args: &[&str],
        effect: impl FnOnce(&mut BTreeMap<String, u64>),
    ) -> Result<(), HostError> {
        self.catalog.change(tools::run(self.runner, tool, args), |content| effect(&mut content.sizes)).await
    }

    fn full(&self, name: &str) -> String {
        format!("{}/{name}", self.group.name)
    }
}
