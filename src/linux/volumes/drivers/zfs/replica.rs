//! The commands that capture, receive, delete and promote the [pieces](super::lineage) of a volume in a `zfs` pool.
//!
//! The id of a user's snapshot is its GUID, and that of any other piece is in its name. A promoted volume is a clone, so
//! nothing that has run ever receives a stream.

use std::collections::{BTreeMap, BTreeSet};

use super::datasets::NAMING;
use super::lineage::{self, PieceSnapshot, REPLICA, dataset_of, own, pieces_in, received};
use super::pool::{ZfsPool, dataset, snapshot_in};
use super::session::{PROPERTIES, history_name, unique};
use crate::volumes::drivers::tools;
use crate::volumes::frames::Increment;
use crate::volumes::place::VolumeSlot;
use seedbed_host::replication::{PieceTree, ReplicaContent};
use seedbed_host::{HostError, VolumeKind};
use seedbed_model::{CollectMap as _, ReasonCode};

/// The pieces of one volume.
pub struct ZfsReplica<'a> {
    pool: &'a ZfsPool,
    slot: VolumeSlot,
    /// The data set of the volume, which a receiver does not have.
    volume: String,
}

/// Where a stream is received.
pub struct ZfsDestination {
    /// The arguments of `zfs`.
    pub args: Vec<String>,
    snapshot: String,
    origin: Option<String>,
}

impl ZfsPool {
    /// The pieces of the volume in a slot.
    pub fn replica(&self, slot: VolumeSlot) -> ZfsReplica<'_> {
        ZfsReplica { pool: self, volume: dataset(&slot), slot }
    }

    /// The names of the volumes of a kind that have pieces.
    pub async fn with_pieces(&self, kind: VolumeKind) -> Result<BTreeSet<String>, HostError> {
        Ok(lineage::volumes_with_pieces(self.session().await?.datasets(), kind.folder()))
    }

    /// Has the pool listed again, after a command that has failed outside a session.
    pub async fn expire(&self) {
        self.root.catalog.lock().await.expire();
    }

    /// A property of each of these data sets or snapshots.
    async fn values(&self, property: &str, names: &[&str]) -> Result<Vec<String>, HostError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let full: Vec<String> = names.iter().map(|name| self.root.full(name)).collect();
        let args = ["get", "-Hp", "-o", "name,value", property].into_iter().chain(full.iter().map(String::as_str));
        let listed = self.run(&Vec::from_iter(args)).await?;
        let values: BTreeMap<&str, &str> = listed.lines().filter_map(|line| line.split_once('\t')).collect_map();
        let lacks =
            |name| HostError::transient(format!("inspect `{name}`"), ReasonCode::ToolFailed, "it is not listed");
        full.iter()
            .map(|name| values.get(name.as_str()).map(|it| (*it).to_owned()).ok_or_else(|| lacks(name)))
            .collect()
    }

    async fn run(&self, args: &[&str]) -> Result<String, HostError> {
        let output = tools::run(self.runner.as_ref(), "zfs", args).await;
        if output.is_err() {
            self.expire().await;
        }
        output
    }
}

impl ZfsReplica<'_> {
    /// The name of the zpool. One command takes the snapshots in it at one moment.
    pub fn zpool(&self) -> &str {
        self.pool.zpool()
    }

    /// The ids of the received pieces.
    pub async fn complete(&self) -> Result<BTreeSet<String>, HostError> {
        let session = self.pool.session().await?;
        let all = session.datasets();
        Ok(pieces_in(all, &received(all, &self.volume)).into_iter().map(|it| it.id).collect())
    }

    /// The piece that has the files of the volume as of the last [commit](ZfsPool::commit).
    pub async fn current(&self) -> Result<Option<String>, HostError> {
        let last = self.pool.session().await?.datasets().snapshots(&self.volume).last().cloned();
        let Some(id) = last.as_ref().and_then(|name| name.strip_prefix(REPLICA)) else { return Ok(None) };
        // Plain `written` counts from the last snapshot, which another tool may have just taken.
        Ok((self.pool.values(&format!("written@{REPLICA}{id}"), &[&self.volume]).await? == ["0"])
            .then(|| id.to_owned()))
    }

    /// Takes a snapshot of each volume, and returns the id that all these pieces have.
    pub async fn capture(replicas: &[Self]) -> Result<String, HostError> {
        let (id, mut by_zpool) = (unique(), BTreeMap::<_, Vec<_>>::new());
        for replica in replicas {
            by_zpool
                .entry(replica.zpool())
                .or_default()
                .push((replica.pool, format!("{}@{REPLICA}{id}", replica.volume)));
        }
        for together in by_zpool.values() {
            let full: Vec<String> = together.iter().map(|(pool, name)| pool.root.full(name)).collect();
            let args = Vec::from_iter(["snapshot"].into_iter().chain(full.iter().map(String::as_str)));
            together[0].0.run(&args).await?;
            for (pool, name) in together {
                pool.session().await?.note(name, None);
            }
        }
        Ok(id)
    }

    /// The content of the volume whose files are in the piece `head`, and the streams for a receiver with `common`.
    pub async fn plan(
        &self,
        head: &str,
        common: &BTreeSet<String>,
    ) -> Result<(ReplicaContent, Vec<Increment>), HostError> {
        let mut users = self.pool.session().await?.datasets().user_snapshots(&self.volume);
        users.retain(|(_, name)| !name.starts_with('.'));
        let snapshots: Vec<String> = users.iter().map(|(dataset, name)| snapshot_in(dataset, name)).collect();
        let snapshots: Vec<&str> = snapshots.iter().map(String::as_str).collect();
        let guids = self.pool.values("guid", &snapshots).await?;
        let tree = |id: &str| PieceTree::from([(String::new(), id.to_owned())]);
        let trees = users.into_iter().zip(&guids).map(|((_, name), guid)| (name, tree(guid)));
        let content = ReplicaContent { volume: tree(head), snapshots: trees.collect_map() };

        let (session, head_name) = (self.pool.session().await?, format!("{}@{REPLICA}{head}", self.volume));
        let pieces = pieces_in(session.datasets(), &own(session.datasets(), &self.volume));
        let captured = pieces.iter().map(|it| (it.name.as_str(), it.id.as_str())).chain([(head_name.as_str(), head)]);
        let ids: BTreeMap<&str, &str> =
            captured.chain(snapshots.iter().copied().zip(guids.iter().map(String::as_str))).collect_map();
        let common = ids.iter().filter(|(_, id)| common.contains(**id)).map(|(name, _)| *name).collect();
        let increment = |(name, base): (&str, Option<&str>)| {
            let from = base.map(|base| format!("-i{}", self.pool.root.full(base)));
            Increment {
                id: ids[name].to_owned(),
                base: base.map(|base| ids[base].to_owned()),
                is_clone: base.is_some_and(|base| dataset_of(base) != dataset_of(name)),
                args: ["send".to_owned()].into_iter().chain(from).chain([self.pool.root.full(name)]).collect(),
            }
        };
        let planned = lineage::increments(session.datasets(), (&head_name, &snapshots), common);
        Ok((content, planned.into_iter().map(increment).collect()))
    }

    /// Chooses the data set for a stream. One that breaks off leaves nothing there.
    pub async fn destination(&self, increment: &Increment) -> Result<ZfsDestination, HostError> {
        self.pool.must_fit(&self.slot)?;
        let session = self.pool.session().await?;
        let all = session.datasets();
        let find = |id: &String| {
            let found = pieces_in(all, &received(all, &self.volume)).into_iter().find(|it| it.id == *id);
            let cause = "the base of the increment is gone";
            found.ok_or_else(|| HostError::transient("receive the changes", ReasonCode::ToolFailed, cause))
        };
        let base = increment.base.as_ref().map(find).transpose()?.map(|it| it.name);
        let mut args = vec!["receive".to_owned(), "-u".to_owned()];
        let (target, origin) = match base {
            Some(base) if !increment.is_clone && lineage::is_last(all, &base) => (dataset_of(&base).to_owned(), None),
            origin => {
                args.extend(PROPERTIES.map(str::to_owned));
                args.extend(origin.iter().map(|origin| format!("-oorigin={}", self.pool.root.full(origin))));
                (NAMING.suffixed(&self.volume, &format!("{REPLICA}{}", unique())), origin)
            }
        };
        let snapshot = format!("{target}@{REPLICA}{}", increment.id);
        args.push(self.pool.root.full(&snapshot));
        Ok(ZfsDestination { args, snapshot, origin })
    }

    /// Records that a stream was received. It is on the disk when `zfs receive` ends.
    pub async fn arrived(&self, at: ZfsDestination) -> Result<(), HostError> {
        self.pool.session().await.map(|mut session| session.note(&at.snapshot, at.origin))
    }

    /// Deletes all other pieces, and the data sets that were only theirs. The snapshots of users stay.
    pub async fn retain(&self, ids: &BTreeSet<String>) -> Result<(), HostError> {
        let mut session = self.pool.session().await?;
        if let Some(clone) = lineage::clone_to_promote(session.datasets(), &self.volume, ids) {
            session.promote(&clone).await?;
        }
        let all = session.datasets();
        let mut going = received(all, &self.volume);
        let pieces = pieces_in(all, &[own(all, &self.volume), going.clone()].concat());
        let (staying, others): (Vec<_>, Vec<_>) = pieces.into_iter().partition(|it| ids.contains(&it.id));
        going.retain(|dataset| staying.iter().all(|it| dataset_of(&it.name) != dataset));
        going.extend(others.into_iter().map(|it| it.name));
        for name in going {
            session.discard(&name).await?;
        }
        Ok(())
    }

    /// Gives the received data sets to another volume. The captured pieces are snapshots, and follow their volume anyway.
    pub async fn pass_to(&self, other: &Self) -> Result<(), HostError> {
        self.pool.must_fit(&other.slot)?;
        let mut session = self.pool.session().await?;
        for dataset in received(session.datasets(), &self.volume) {
            session.rename(&dataset, &NAMING.suffixed(&other.volume, &format!("{REPLICA}{}", unique()))).await?;
        }
        Ok(())
    }

    /// Fills a staging slot with a clone of the volume in `content`. Returns `false` if a piece is missing.
    pub async fn stage(&self, content: &ReplicaContent, staging: &VolumeSlot) -> Result<bool, HostError> {
        self.pool.must_fit(staging)?;
        let mut session = self.pool.session().await?;
        let all = session.datasets();
        // An interrupted hand-over has renamed some of them.
        let pieces = pieces_in(all, &[received(all, &self.volume), all.history(&self.volume)].concat());
        let renamed: BTreeSet<String> = all.user_snapshots(&self.volume).into_iter().map(|(_, name)| name).collect();
        let is_whole = content.snapshots.iter().all(|(name, it)| renamed.contains(name) || top(&pieces, it).is_some());
        match top(&pieces, &content.volume).filter(|_| is_whole) {
            Some(origin) => session.create(&dataset(staging), Some(origin), None).await.map(|()| true),
            None => Ok(false),
        }
    }

    /// Makes the received data sets the history of the volume, with the snapshots in `content`. They keep their GUIDs and
    /// share their blocks. Doing it again after a crash finishes it.
    pub async fn hand_over(&self, content: &ReplicaContent) -> Result<(), HostError> {
        let mut session = self.pool.session().await?;
        let datasets = received(session.datasets(), &self.volume);
        let pieces = pieces_in(session.datasets(), &datasets);
        let renamed = session.datasets().user_snapshots(&self.volume);
        for (name, tree) in content.snapshots.iter().filter(|(name, _)| renamed.iter().all(|(_, it)| it != *name)) {
            if let Some(piece) = top(&pieces, tree) {
                session.rename(piece, &snapshot_in(dataset_of(piece), name)).await?;
            }
        }
        for dataset in datasets {
            session.rename(&dataset, &history_name(&self.volume)).await?;
        }
        Ok(())
    }

    /// Gives the volume the snapshots that it descends from, so that deleting them frees their space.
    pub async fn take_over_history(&self) -> Result<(), HostError> {
        let mut session = self.pool.session().await?;
        loop {
            let (all, volume) = (session.datasets(), &self.volume);
            if !all.origin(volume).is_some_and(|origin| all.history(volume).iter().any(|it| it == dataset_of(origin))) {
                session.sweep().await;
                return Ok(());
            }
            session.promote(volume).await?;
        }
    }
}

/// The snapshot of a tree. ZFS has no inner subvolumes, so a tree is one piece.
fn top<'a>(pieces: &'a [PieceSnapshot], tree: &PieceTree) -> Option<&'a str> {
    pieces.iter().find(|it| Some(&it.id) == tree.get("")).map(|it| it.name.as_str())
}
