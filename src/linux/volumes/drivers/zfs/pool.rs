//! Volumes that are data sets of ZFS. Copies and the roots of containers are clones.

use std::sync::Arc;

use super::datasets::{Datasets, FOR_CLONE, NAMING};
use super::session::{RootDataset, ZfsSession, history_name, unique};
use crate::Runner;
use crate::storage::mark::Mark;
use crate::volumes::drivers::mount::{FileSystem, mount, unmount, used_bytes};
use crate::volumes::drivers::names::{KINDS, SNAPSHOT, must_fit};
use crate::volumes::drivers::tools;
use crate::volumes::place::{SlotRole, VolumePaths, VolumeSlot};
use crate::volumes::step::StepGuard;
use seedbed_host::{HostError, VolumeAbilities, VolumeKind};
use seedbed_model::ReasonCode;

/// ZFS takes names of 255 characters. The rest is for suffixes and snapshots.
const NAME_MAX: usize = 200;

/// The snapshot of an image that its clones have as their origin, as in LXD.
const OF_IMAGE: &str = "readonly";

/// A snapshot that release 0.3.0 may have left of an interrupted transfer.
const IN_TRANSFER: &str = "transfer";

/// A `zfs` pool.
pub struct ZfsPool {
    pub(super) runner: Arc<dyn Runner>,
    pub(super) root: RootDataset,
}

/// The name of a slot that is a data set.
pub fn dataset(slot: &VolumeSlot) -> String {
    format!("{}/{}", slot.id.kind.folder(), NAMING.of(slot))
}

/// The full name of a user's snapshot in a data set.
pub fn snapshot_in(dataset: &str, name: &str) -> String {
    format!("{dataset}@{SNAPSHOT}{}", NAMING.encode(name))
}

/// The data set or snapshot of a slot; `None` when it does not exist.
pub fn find(datasets: &Datasets, slot: &VolumeSlot) -> Option<String> {
    let SlotRole::Snapshot(wanted) = &slot.role else { return Some(dataset(slot)).filter(|name| datasets.has(name)) };
    let mut all = datasets.user_snapshots(&dataset(&slot.volume())).into_iter();
    all.find(|(_, name)| name == wanted).map(|(dataset, name)| snapshot_in(&dataset, &name))
}

impl ZfsPool {
    /// The pool below the data set `dataset`, whose owner property must be `token`.
    pub fn new(runner: Arc<dyn Runner>, pool: &str, dataset: String, token: String) -> Self {
        Self {
            runner,
            root: RootDataset { pool: pool.to_owned(), dataset, token, catalog: tokio::sync::Mutex::default() },
        }
    }

    pub fn abilities(&self) -> VolumeAbilities {
        VolumeAbilities { is_copy_on_write: true, has_quotas: true }
    }

    pub async fn list(&self) -> Result<Vec<(VolumeKind, String)>, HostError> {
        let session = self.session().await?;
        let of_kind = |kind: VolumeKind| {
            let names = session.datasets().names();
            names.filter_map(move |name| {
                Some((kind, NAMING.decode(name.strip_prefix(kind.folder())?.strip_prefix('/')?)?))
            })
        };
        Ok(KINDS.into_iter().flat_map(of_kind).collect())
    }

    pub async fn exists(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        Ok(find(self.session().await?.datasets(), slot).is_some())
    }

    pub async fn open(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        let mut session = self.session().await?;
        let Some(name) = find(session.datasets(), slot) else { return Ok(false) };
        self.mount(&name, slot).await.inspect_err(|_| session.expire()).map(|()| true)
    }

    pub async fn snapshot_roles(&self, place: &VolumePaths) -> Result<Vec<SlotRole>, HostError> {
        let (session, volume) = (self.session().await?, dataset(&place.main()));
        let made = session.datasets().user_snapshots(&volume).into_iter().map(|(_, name)| SlotRole::Snapshot(name));
        let begun = session.datasets().siblings(&volume).filter_map(|(_, suffix)| NAMING.snapshot_role(suffix));
        Ok(made.chain(begun).collect())
    }

    pub async fn create(&self, slot: &VolumeSlot, size: Option<u64>) -> Result<(), HostError> {
        self.must_fit(slot)?;
        let mut session = self.session().await?;
        session.create(&dataset(slot), None, size.filter(|_| slot.has_quota())).await?;
        self.mount(&dataset(slot), slot).await
    }

    pub async fn clone_from(&self, from: &VolumeSlot, to: &VolumeSlot, size: Option<u64>) -> Result<bool, HostError> {
        self.must_fit(to)?;
        let size = size.filter(|_| to.has_quota());
        // ZFS would only say that it is out of space.
        if let Some(size) = size
            && used_bytes(&from.path)? > size
        {
            return Err(to.too_small(size));
        }
        let mut session = self.session().await?;
        let source = find(session.datasets(), from).ok_or_else(|| from.missing())?;
        let origin = match (&from.role, from.id.kind) {
            (SlotRole::Snapshot(_), _) => source,
            (_, VolumeKind::Image) => format!("{source}@{OF_IMAGE}"),
            _ => format!("{source}@{FOR_CLONE}{}", unique()),
        };
        if !session.datasets().has(&origin) {
            session.snapshot(&origin).await?;
        }
        session.create(&dataset(to), Some(&origin), size).await?;
        self.mount(&dataset(to), to).await.map(|()| true)
    }

    pub async fn snapshot(&self, volume: &VolumeSlot, at: &VolumeSlot) -> Result<(), HostError> {
        let name = at.role.snapshot_name().unwrap_or_default();
        self.session().await?.snapshot(&snapshot_in(&dataset(volume), name)).await
    }

    pub async fn rename(&self, from: &VolumeSlot, to: &VolumeSlot) -> Result<(), HostError> {
        self.must_fit(to)?;
        let mut session = self.session().await?;
        let source = find(session.datasets(), from).ok_or_else(|| from.missing())?;
        unmount(&from.path).await?;
        match (&to.role, source.split_once('@')) {
            (SlotRole::Snapshot(name), Some((dataset, _))) => {
                session.rename(&source, &snapshot_in(dataset, name)).await
            }
            // A data set that was filled to be a snapshot.
            (SlotRole::Snapshot(name), None) => {
                session.snapshot(&snapshot_in(&source, name)).await?;
                session.rename(&source, &history_name(&dataset(&to.volume()))).await
            }
            _ => {
                session.rename(&source, &dataset(to)).await?;
                self.mount(&dataset(to), to).await
            }
        }
    }

    pub async fn rename_snapshots(&self, from: &VolumePaths, to: &VolumePaths) -> Result<(), HostError> {
        self.must_fit(&to.main())?;
        let mut session = self.session().await?;
        for history in session.datasets().history(&dataset(&from.main())) {
            session.rename(&history, &history_name(&dataset(&to.main()))).await?;
        }
        Ok(())
    }

    pub async fn replace(&self, place: &VolumePaths) -> Result<(), HostError> {
        let (mut session, volume, staging) = (self.session().await?, place.main(), place.staging());
        unmount(&staging.path).await?;
        unmount(&volume.path).await?;
        session.replace(&dataset(&staging), &dataset(&volume)).await?;
        self.mount(&dataset(&volume), &volume).await
    }

    pub async fn remove(&self, slot: &VolumeSlot, _: &StepGuard<'_>) -> Result<(), HostError> {
        let (mut session, volume) = (self.session().await?, dataset(&slot.volume()));
        unmount(&slot.path).await?;
        let mut all = Vec::from_iter(find(session.datasets(), slot));
        match slot.role {
            SlotRole::Volume => all.extend(session.datasets().history(&volume)),
            SlotRole::Staging => all.push(format!("{volume}@{IN_TRANSFER}")),
            SlotRole::Snapshot(_) | SlotRole::SnapshotStaging(_) => {}
        }
        for name in all {
            session.discard(&name).await?;
        }
        Ok(())
    }

    pub async fn resize(&self, volume: &VolumeSlot, size: Option<u64>) -> Result<bool, HostError> {
        let quota = format!("refquota={}", size.map_or_else(|| "none".to_owned(), |size| size.to_string()));
        let set = tools::run(self.runner.as_ref(), "zfs", &["set", &quota, &self.root.full(&dataset(volume))]).await;
        match (set, size) {
            (Err(error), Some(size)) if error.cause.contains("less than current used") => Err(volume.too_small(size)),
            (set, _) => set.map(|_| true),
        }
    }

    pub async fn usage(&self, volume: &VolumeSlot) -> Result<Option<u64>, HostError> {
        used_bytes(&volume.path).map(Some)
    }

    /// Saves the mark of a volume, also of a full one. ZFS lets a volume exceed its quota a little, and then refuses both
    /// to write and to set that quota again. So the quota of a full volume stays raised until its size changes.
    pub async fn save_mark(&self, volume: &VolumeSlot, mark: Mark) -> Result<(), HostError> {
        const ROOM_BYTES: u64 = 512 << 10;
        match mark.clone().save(&volume.path).await {
            Err(error) if error.reason == ReasonCode::DiskFull && mark.size.is_some() => {
                self.resize(volume, mark.size.max(Some(used_bytes(&volume.path)? + ROOM_BYTES))).await?;
                mark.save(&volume.path).await?;
            }
            saved => saved?,
        }
        self.commit().await
    }

    /// Commits the open transaction group. ZFS 2.1 does not log extended attributes, so fsync(2) does not save them.
    pub async fn commit(&self) -> Result<(), HostError> {
        tools::run(self.runner.as_ref(), "zpool", &["sync", self.zpool()]).await.map(drop)
    }

    pub fn zpool(&self) -> &str {
        self.root.dataset.split('/').next().unwrap_or_default()
    }

    pub(super) async fn session(&self) -> Result<ZfsSession<'_>, HostError> {
        ZfsSession::begin(self.runner.as_ref(), &self.root).await
    }

    pub(super) fn must_fit(&self, slot: &VolumeSlot) -> Result<(), HostError> {
        must_fit(slot, "ZFS", self.root.full(&dataset(&slot.volume())).len(), NAME_MAX)
    }

    async fn mount(&self, name: &str, slot: &VolumeSlot) -> Result<(), HostError> {
        mount(FileSystem { source: self.root.full(name), kind: "zfs", options: c"" }, slot).await
    }
}
