//! Turns volumes and their snapshots into pieces. The volumes are captured at one moment.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::path::Path;

use super::ioctl;
use super::pieces::{PieceRole, PieceStore, id_of, open};
use crate::Doing;
use crate::volumes::drivers::subvolumes::open_subvolume;
use crate::volumes::users::VolumeUsers;
use crate::volumes::{LinuxVolumes, foreign};
use seedbed_host::replication::{PieceTree, ReplicaContent, WantedVolume};
use seedbed_host::{HostError, StepContext};

/// A subvolume in a tree of files.
struct TreePart {
    /// Its path below the top.
    path: String,
    source: OwnedFd,
    /// The id of its piece, as of the last commit.
    id: String,
}

/// Captures what has changed. `stores` are those of `volumes`.
pub async fn capture(
    all: &LinuxVolumes,
    (volumes, stores): (&[WantedVolume], &[PieceStore]),
    container: Option<&str>,
) -> Result<Vec<ReplicaContent>, HostError> {
    let context = StepContext::detached();
    let desired: Vec<_> = volumes.iter().map(|it| &it.volume).collect();
    let _no_step_changes_them = all.sites_together(&desired, &context).await?;
    for (WantedVolume { volume, .. }, store) in volumes.iter().zip(stores) {
        let main = store.place.main();
        if store.driver.read_mark(&main).await?.uid != volume.uid {
            foreign(&main.id, &main.path, true).refuse("capture the files")?;
        }
        store.prepare().await?;
    }
    sync(stores, &context).await?;
    let mut contents = Vec::new();
    for store in stores {
        let mut content = ReplicaContent::default();
        for name in store.driver.snapshot_names(&store.place).await? {
            let tree = capture_tree(store, &store.place.snapshot(&name)?.path, PieceRole::Snapshot).await?;
            content.snapshots.insert(name, tree);
        }
        contents.push(content);
    }
    let trees = capture_volumes(all.users.as_ref(), stores, container, &context).await?;
    for ((content, tree), store) in contents.iter_mut().zip(trees).zip(stores) {
        content.volume = tree;
        store.mark(&content.pieces(), &context).await?;
    }
    Ok(contents)
}

async fn capture_volumes(
    users: &dyn VolumeUsers,
    stores: &[PieceStore],
    container: Option<&str>,
    context: &StepContext,
) -> Result<Vec<PieceTree>, HostError> {
    let (mut trees, mut has_changed) = (Vec::new(), false);
    for store in stores {
        let parts = parts_of(&store.place.volume(), PieceRole::Volume)?;
        has_changed |= parts.iter().any(|part| !store.at.join(&part.id).exists());
        trees.push(PieceTree::from_iter(parts.into_iter().map(|part| (part.path, part.id))));
    }
    if !has_changed {
        return Ok(trees);
    }
    let is_atomic = trees.iter().map(PieceTree::len).sum::<usize>() == 1;
    let pause = match container.filter(|_| !is_atomic) {
        Some(name) => users.pause(name).await?,
        None => None,
    };
    let captured = async {
        // What was written since the first sync decides which subvolumes are unchanged.
        if !is_atomic {
            sync(stores, context).await?;
        }
        let mut trees = Vec::new();
        for store in stores {
            trees.push(capture_tree(store, &store.place.volume(), PieceRole::Volume).await?);
        }
        Ok(trees)
    };
    let captured = captured.await;
    match pause {
        Some(pause) => pause.end().await.and(captured),
        None => captured,
    }
}

/// Commits each pool once.
async fn sync(stores: &[PieceStore], context: &StepContext) -> Result<(), HostError> {
    let by_pool: BTreeMap<String, &PieceStore> = stores.iter().map(|it| (it.place.main().id.pool, it)).collect();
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
