//! Replicas in memory. Each capture of a volume is one piece, which is always sent whole.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::AsyncReadExt;

use super::volumes::{FakeContent, FakeVolumes};
use seedbed_host::replication::{IncrementFormat, PieceTree, ReplicaContent, VolumeReplicas, WantedVolume};
use seedbed_host::{ByteStream, DesiredVolume, HostError, HostFuture, StepContext, VolumeId};
use seedbed_model::{CollectMap as _, ReasonCode};

/// The replicas of a fake machine.
pub struct FakeReplicas {
    volumes: Arc<FakeVolumes>,
    /// The position of a piece is its id. A deleted one leaves a gap.
    pieces: Mutex<Vec<Option<(VolumeId, FakeContent)>>>,
}

impl FakeReplicas {
    /// No replicas.
    pub fn new(volumes: Arc<FakeVolumes>) -> Self {
        Self { volumes, pieces: Mutex::default() }
    }

    fn of(&self, volume: &VolumeId) -> BTreeMap<String, FakeContent> {
        let all = self.pieces.lock().clone().into_iter().enumerate();
        all.filter_map(|(id, it)| Some((id.to_string(), it.filter(|(of, _)| of == volume)?.1))).collect_map()
    }
}

fn broken(cause: impl std::fmt::Display) -> HostError {
    HostError::transient("replicate", ReasonCode::TransferBroken, cause)
}

impl VolumeReplicas for FakeReplicas {
    fn format(&self, _: &str) -> Option<IncrementFormat> {
        Some(IncrementFormat::Btrfs)
    }

    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        let all: BTreeSet<VolumeId> = self.pieces.lock().iter().flatten().map(|(of, _)| of.clone()).collect();
        Box::pin(async move { Ok(all.into_iter().filter(|it| it.pool == pool).collect()) })
    }

    fn pieces<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, BTreeSet<String>> {
        Box::pin(async move { Ok(self.of(volume).into_keys().collect()) })
    }

    fn send<'a>(&'a self, volumes: &'a [WantedVolume], _: Option<&'a str>) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            let all = volumes.iter().map(|it| self.volumes.capture(&it.volume)).collect::<Result<Vec<_>, _>>()?;
            Ok(Box::pin(Cursor::new(serde_json::to_vec(&all).map_err(broken)?)) as ByteStream)
        })
    }

    fn receive<'a>(
        &'a self,
        volumes: &'a [VolumeId],
        mut stream: ByteStream,
        _: &'a StepContext,
    ) -> HostFuture<'a, Vec<ReplicaContent>> {
        Box::pin(async move {
            let mut text = String::new();
            stream.read_to_string(&mut text).await.map_err(broken)?;
            let (all, mut pieces): (Vec<FakeContent>, _) =
                (seedbed_model::decode::text(&text).map_err(broken)?, self.pieces.lock());
            let store = |(volume, content): (&VolumeId, FakeContent)| {
                let tree = PieceTree::from([(String::new(), pieces.len().to_string())]);
                let snapshots = content.snapshots.iter().map(|name| (name.clone(), tree.clone())).collect_map();
                pieces.push(Some((volume.clone(), content)));
                ReplicaContent { volume: tree, snapshots }
            };
            Ok(volumes.iter().zip(all).map(store).collect())
        })
    }

    fn retain<'a>(&'a self, volume: &'a VolumeId, pieces: &'a BTreeSet<String>) -> HostFuture<'a, ()> {
        Box::pin(async move {
            for (id, piece) in self.pieces.lock().iter_mut().enumerate() {
                piece.take_if(|(of, _)| of == volume && !pieces.contains(&id.to_string()));
            }
            Ok(())
        })
    }

    fn promote<'a>(
        &'a self,
        replica: &'a VolumeId,
        content: &'a ReplicaContent,
        volume: &'a DesiredVolume,
        _: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let piece = content.volume.get("").and_then(|id| self.of(replica).remove(id));
            let gone = || {
                HostError::permanent("promote", ReasonCode::SourceGone, format!("the replica of `{replica}` is gone"))
            };
            self.volumes.create(volume, piece.ok_or_else(gone)?)
        })
    }
}
