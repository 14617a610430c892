//! Turns volumes and their snapshots into pieces. The volumes are captured at one moment.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;
use std::path::Path;

use super::ioctl;
use super::pieces::{PieceRole, PieceStore, id_of, open};
use super::stream::VolumeShipment;
use crate::Doing;
use crate::volumes::drivers::ZfsReplica;
use crate::volumes::drivers::subvolumes::open_subvolume;
use crate::volumes::users::VolumeUsers;
use crate::volumes::{LinuxVolumes, foreign};
use seedbed_host::replication::{PieceTree, ReplicaContent, WantedVolume};
use seedbed_host::{HostError, StepContext};
use seedbed_model::CollectMap as _;

/// A subvolume in a tree of files.
struct TreePart {
    /// Its path below the top.
    path: String,
    source: OwnedFd,
    /// The id of its piece, as of the last commit.
    id: String,
}

/// Captures what has changed, and plans the increments. `stores` are those of `volumes`.
pub async fn capture(
    all: &LinuxVolumes,
    (volumes, stores): (&[WantedVolume], &[PieceStore]),
    container: Option<&str>,
) -> Result<Vec<VolumeShipment>, HostError> {
    let context = StepContext::detached();
    let desired: Vec<_> = volumes.iter().map(|it| &it.volume).collect();
    let _no_step_changes_them = all.sites_together(&desired, &context).await?;
    for (WantedVolume { volume, .. }, store) in volumes.iter().zip(stores) {
        let main = store.place.main();
        if store.driver.read_mark(&main).await?.uid != volume.uid {
            foreign(&main.id, &main.path, true).refuse("capture the files")?;
        }
        if store.driver.is_btrfs() {
            store.prepare().await?;
        }
    }
    sync(stores.iter().collect(), &context).await?;
    let mut snapshots = Vec::new();
    for store in stores {
        snapshots.push(capture_snapshots(store).await?);
    }
    let trees = capture_volumes(all.users.as_ref(), stores, container, &context).await?;
    let mut shipments = Vec::new();
    for ((volume, snapshots), (store, wanted)) in trees.into_iter().zip(snapshots).zip(stores.iter().zip(volumes)) {
        let shipment = if let Some((replica, head)) = store.zfs().zip(volume.get("")) {
            let (content, pieces) = replica.plan(head, &wanted.pieces).await?;
            VolumeShipment { content, pieces }
        } else {
            let (content, before) = (ReplicaContent { volume, snapshots }, store.complete().await?);
            store.mark(&content.pieces(), &context).await?;
            VolumeShipment::of_subvolumes(store, content, wanted, &before)
        };
        shipments.push(shipment);
    }
    Ok(shipments)
}

/// On ZFS the snapshots are pieces as they are.
async fn capture_snapshots(store: &PieceStore) -> Result<BTreeMap<String, PieceTree>, HostError> {
    let mut trees = BTreeMap::new();
    if store.driver.is_btrfs() {
        for name in store.driver.snapshot_names(&store.place).await? {
            let tree = capture_tree(store, &store.place.snapshot(&name)?.path, PieceRole::Snapshot).await?;
            trees.insert(name, tree);
        }
    }
    Ok(trees)
}

/// The pieces that a volume needs, and whether all of them exist.
async fn current_tree(store: &PieceStore) -> Result<(PieceTree, bool), HostError> {
    if let Some(replica) = store.zfs() {
        let id = replica.current().await?;
        return Ok((PieceTree::from_iter(id.clone().map(|id| (String::new(), id))), id.is_some()));
    }
    let parts = parts_of(&store.place.volume(), PieceRole::Volume)?;
    let exist = parts.iter().all(|part| store.at.join(&part.id).exists());
    Ok((parts.into_iter().map(|part| (part.path, part.id)).collect_map(), exist))
}

async fn capture_volumes(
    users: &dyn VolumeUsers,
    stores: &[PieceStore],
    container: Option<&str>,
    context: &StepContext,
) -> Result<Vec<PieceTree>, HostError> {
    let (mut trees, mut has_changed, mut subvolumes) = (Vec::new(), false, 0);
    for store in stores {
        let (tree, exists) = current_tree(store).await?;
        has_changed |= !exists;
        subvolumes += if store.driver.is_btrfs() { tree.len() } else { 0 };
        trees.push(tree);
    }
    if !has_changed {
        return Ok(trees);
    }
    let on_zfs: Vec<ZfsReplica<'_>> = stores.iter().filter_map(PieceStore::zfs).collect();
    let is_atomic = subvolumes + BTreeSet::from_iter(on_zfs.iter().map(ZfsReplica::zpool)).len() == 1;
    let pause = match container.filter(|_| !is_atomic) {
        Some(name) => users.pause(name).await?,
        None => None,
    };
    let captured = async {
        // What was written since the first sync decides which subvolumes are unchanged.
        if !is_atomic {
            sync(stores.iter().filter(|it| it.driver.is_btrfs()).collect(), context).await?;
        }
        let (id, mut trees) = (ZfsReplica::capture(&on_zfs).await?, Vec::new());
        for store in stores {
            trees.push(match store.driver.is_btrfs() {
                true => capture_tree(store, &store.place.volume(), PieceRole::Volume).await?,
                false => PieceTree::from([(String::new(), id.clone())]),
            });
        }
        Ok(trees)
    };
    let captured = captured.await;
    match pause {
        Some(pause) => pause.end().await.and(captured),
        None => captured,
    }
}

/// Commits each pool once, and each zpool.
async fn sync(stores: Vec<&PieceStore>, context: &StepContext) -> Result<(), HostError> {
    let pool_of = |it: &PieceStore| it.zfs().map_or_else(|| it.place.main().id.pool, |zfs| zfs.zpool().to_owned());
    let by_pool: BTreeMap<_, &PieceStore> = stores.into_iter().map(|it| ((it.tool(), pool_of(it)), it)).collect();
    for store in by_pool.values() {
        store.sync(context).await?;
    }
    Ok(())
}

async fn capture_tree(store: &PieceStore, top: &Path, role: PieceRole) -> Result<PieceTree, HostError> {
    let mut tree = PieceTree::new();
    for TreePart { path, source, id } in parts_of(top, role)? {
        let id = if store.at.join(&id).exists() { id } else { store.capture(&source, &path, role).await? };
        tree.insert(path, id);
    }
    Ok(tree)
}

/// The subvolume at `top` and all inside it.
fn parts_of(top: &Path, role: PieceRole) -> Result<Vec<TreePart>, HostError> {
    let (mut parts, mut pending) = (Vec::new(), vec![(String::new(), open(top)?)]);
    while let Some((path, source)) = pending.pop() {
        for child in ioctl::children(&source).doing("list the subvolumes of", top)? {
            let child = if path.is_empty() { child } else { format!("{path}/{child}") };
            pending.extend(open_subvolume(top, Path::new(&child))?.map(|source| (child, source)));
        }
        let info = ioctl::info(&source).doing("inspect", top)?;
        parts.push(TreePart { id: id_of(&path, role, &info.uuid, info.changed_in), path, source });
    }
    Ok(parts)
}
