//! Replicas of volumes on btrfs.

mod capture;
mod ioctl;
mod pieces;
mod promote;
mod stream;

use std::collections::BTreeSet;
use std::sync::Arc;

use super::LinuxVolumes;
use super::pipe::pipe;
use super::place::REPLICA_SUFFIX;
use crate::storage::{names_in, pool_mount_point};
use pieces::PieceStore;
use seedbed_host::replication::{IncrementFormat, ReplicaContent, Replicas, WantedVolume};
use seedbed_host::{ByteStream, DesiredVolume, Held, HostError, HostFuture, StepContext, VolumeId, VolumeKind};
use stream::VolumeShipment;

/// The replicas of this machine.
pub struct LinuxReplicas(pub Arc<LinuxVolumes>);

impl LinuxReplicas {
    /// Locks the pieces of volumes, in one order for all callers.
    async fn lock(&self, volumes: &[VolumeId]) -> Result<(Vec<PieceStore>, Vec<Held>), HostError> {
        let stores = volumes.iter().map(|id| PieceStore::of(&self.0, id)).collect::<Result<_, _>>()?;
        let mut held = Vec::new();
        for id in BTreeSet::from_iter(volumes) {
            held.push(self.0.locks.hold(&format!("replica {id}")).await);
        }
        Ok((stores, held))
    }

    async fn send_now(&self, volumes: &[WantedVolume], container: Option<&str>) -> Result<ByteStream, HostError> {
        let ids: Vec<VolumeId> = volumes.iter().map(|it| it.volume.id.clone()).collect();
        let (stores, held) = self.lock(&ids).await?;
        let before: Vec<_> = stores.iter().map(PieceStore::complete).collect::<Result<_, _>>()?;
        let contents = capture::capture(&self.0, (volumes, &stores), container).await?;
        let mut shipments = Vec::new();
        for ((content, wanted), (store, own)) in contents.into_iter().zip(volumes).zip(stores.iter().zip(before)) {
            store.retain(&(&content.pieces() | &wanted.pieces)).await?;
            shipments.push(VolumeShipment::of(content, wanted, &own));
        }
        let (writer, reader) = pipe();
        tokio::spawn(async move {
            let _until_it_is_sent = held;
            if let Err(error) = stream::write(&shipments, &stores, &writer).await {
                tracing::warn!(%error, "an increment was not sent to its end");
                writer.fail(std::io::Error::other(error)).await;
            }
        });
        Ok(Box::pin(reader))
    }
}

impl Replicas for LinuxReplicas {
    fn format(&self, pool: &str) -> Option<IncrementFormat> {
        self.0.drivers.of(pool).ok()?.is_btrfs().then_some(IncrementFormat::Btrfs)
    }

    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        Box::pin(async move {
            let mut found = Vec::new();
            for kind in [VolumeKind::Container, VolumeKind::Custom] {
                let names = names_in(&pool_mount_point(&self.0.state, pool).join(kind.folder()))?;
                let names = names.iter().filter_map(|name| name.strip_prefix('.')?.strip_suffix(REPLICA_SUFFIX));
                found.extend(names.map(|name| VolumeId { pool: pool.to_owned(), kind, name: name.to_owned() }));
            }
            Ok(found)
        })
    }

    fn pieces<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, BTreeSet<String>> {
        Box::pin(async move { PieceStore::of(&self.0, volume)?.complete() })
    }

    fn send<'a>(&'a self, volumes: &'a [WantedVolume], container: Option<&'a str>) -> HostFuture<'a, ByteStream> {
        Box::pin(self.send_now(volumes, container))
    }

    fn receive<'a>(
        &'a self,
        volumes: &'a [VolumeId],
        stream: ByteStream,
        context: &'a StepContext,
    ) -> HostFuture<'a, Vec<ReplicaContent>> {
        Box::pin(async move {
            let (stores, _held) = self.lock(volumes).await?;
            stream::read(&stores, stream, context).await
        })
    }

    fn retain<'a>(&'a self, volume: &'a VolumeId, pieces: &'a BTreeSet<String>) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let _held = self.lock(std::slice::from_ref(volume)).await?;
            PieceStore::of(&self.0, volume)?.retain(pieces).await
        })
    }

    fn promote<'a>(
        &'a self,
        replica: &'a VolumeId,
        content: &'a ReplicaContent,
        volume: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let _held = self.lock(std::slice::from_ref(replica)).await?;
            promote::promote(&self.0.site(volume, context).await?, &PieceStore::of(&self.0, replica)?, content).await
        })
    }
}
