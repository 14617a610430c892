//! Replicas of volumes on btrfs and ZFS.

mod capture;
mod ioctl;
mod pieces;
mod promote;
mod stream;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::LinuxVolumes;
use super::pipe::pipe;
use super::place::REPLICA_SUFFIX;
use crate::storage::{names_in, pool_mount_point};
use parking_lot::Mutex;
use pieces::{PieceStore, format_of};
use seedbed_host::replication::{IncrementFormat, PieceReceiver, ReplicaContent, VolumeReplicas, WantedVolume};
use seedbed_host::{ByteStream, DesiredVolume, Held, HostError, HostFuture, StepContext, VolumeId, VolumeKind, task};
use seedbed_model::ReasonCode;

/// The replicas of this machine.
pub struct LinuxReplicas {
    volumes: Arc<LinuxVolumes>,
    /// The pieces that the next member of each moving volume has, or is getting.
    pinned: Mutex<BTreeMap<VolumeId, BTreeSet<String>>>,
}

impl LinuxReplicas {
    /// The replicas in the pools of these volumes.
    pub fn new(volumes: Arc<LinuxVolumes>) -> Self {
        Self { volumes, pinned: Mutex::default() }
    }

    /// The pieces that stay when `content` is sent; `None` for all.
    fn staying(&self, wanted: &WantedVolume, content: &ReplicaContent) -> Option<BTreeSet<String>> {
        let (mut pinned, id, mut pieces) = (self.pinned.lock(), &wanted.volume.id, &content.pieces() | &wanted.pieces);
        match wanted.receiver {
            PieceReceiver::Standby => drop(pinned.remove(id)),
            PieceReceiver::StandbyDuringMove => pieces.extend(pinned.get(id).cloned().unwrap_or_default()),
            PieceReceiver::NextMember => {
                pinned.insert(id.clone(), pieces);
                return None;
            }
            PieceReceiver::Other => return None,
        }
        Some(pieces)
    }

    /// Locks the pieces of volumes, in one order for all callers.
    async fn lock(&self, volumes: &[VolumeId]) -> Result<(Vec<PieceStore>, Vec<Held>), HostError> {
        let stores = volumes.iter().map(|id| PieceStore::of(&self.volumes, id)).collect::<Result<_, _>>()?;
        let mut held = Vec::new();
        for id in BTreeSet::from_iter(volumes) {
            held.push(self.volumes.locks.hold(&format!("replica {id}")).await);
        }
        Ok((stores, held))
    }

    async fn send_now(&self, volumes: &[WantedVolume], container: Option<&str>) -> Result<ByteStream, HostError> {
        let ids: Vec<VolumeId> = volumes.iter().map(|it| it.volume.id.clone()).collect();
        let (stores, held) = self.lock(&ids).await?;
        if let Some((wanted, _)) = volumes.iter().zip(&stores).find(|(it, store)| it.format != format_of(&store.driver))
        {
            let (doing, cause) =
                (format!("send `{}` in increments", wanted.volume.id), "the pools have different drivers");
            return Err(HostError::permanent(doing, ReasonCode::Unsupported, cause));
        }
        let shipments = capture::capture(&self.volumes, (volumes, &stores), container).await?;
        for ((shipment, wanted), store) in shipments.iter().zip(volumes).zip(&stores) {
            if let Some(staying) = self.staying(wanted, &shipment.content) {
                store.retain(&staying).await?;
            }
        }
        let held = volumes.iter().any(|it| it.receiver != PieceReceiver::NextMember).then_some(held);
        let (writer, reader) = pipe();
        task::spawn(async move {
            let _until_it_is_sent = held;
            if let Err(error) = stream::write(&shipments, &stores, &writer).await {
                tracing::warn!(%error, "an increment was not sent to its end");
                writer.fail(std::io::Error::other(error)).await;
            }
        });
        Ok(Box::pin(reader))
    }
}

impl VolumeReplicas for LinuxReplicas {
    fn format(&self, pool: &str) -> Option<IncrementFormat> {
        format_of(&*self.volumes.drivers.of(pool).ok()?)
    }

    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        Box::pin(async move {
            let (driver, mut found) = (self.volumes.drivers.of(pool)?, Vec::new());
            for kind in [VolumeKind::Container, VolumeKind::Custom] {
                let names = if let Some(zfs) = driver.zfs() {
                    zfs.with_pieces(kind).await?
                } else {
                    let names = names_in(&pool_mount_point(&self.volumes.state, pool).join(kind.folder()))?;
                    names
                        .iter()
                        .filter_map(|name| name.strip_prefix('.')?.strip_suffix(REPLICA_SUFFIX))
                        .map(str::to_owned)
                        .collect()
                };
                found.extend(names.into_iter().map(|name| VolumeId { pool: pool.to_owned(), kind, name }));
            }
            Ok(found)
        })
    }

    fn pieces<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, BTreeSet<String>> {
        Box::pin(async move { PieceStore::of(&self.volumes, volume)?.complete().await })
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

    fn rename<'a>(&'a self, from: &'a VolumeId, to: &'a VolumeId) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let (stores, _held) = self.lock(&[from.clone(), to.clone()]).await?;
            stores[0].pass_to(&stores[1]).await
        })
    }

    fn retain<'a>(&'a self, volume: &'a VolumeId, pieces: &'a BTreeSet<String>) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let _held = self.lock(std::slice::from_ref(volume)).await?;
            PieceStore::of(&self.volumes, volume)?.retain(pieces).await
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
            promote::promote(
                &self.volumes.site(volume, context).await?,
                &PieceStore::of(&self.volumes, replica)?,
                content,
            )
            .await
        })
    }
}
