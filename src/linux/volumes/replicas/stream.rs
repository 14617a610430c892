//! Pieces on their way between members: one line of JSON that says what follows, then the [frames](crate::volumes::frames)
//! of `btrfs send` or `zfs send` for each piece.

use std::collections::BTreeSet;
use std::io;
use std::process::Stdio;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};

use super::pieces::{PieceStore, base_for};
use crate::volumes::frames::{Increment, broken, finish, read_frames, skip_frames, spawn, write_frames};
use crate::volumes::pipe::{PipeWriter, in_time};
use seedbed_host::replication::{ReplicaContent, WantedVolume};
use seedbed_host::{ByteStream, HostError, StepContext};
use seedbed_model::decode;

const HEAD_BYTES_MAX: u64 = 16 << 20;

/// What the first line says of one volume.
#[derive(Serialize, Deserialize)]
pub struct VolumeShipment {
    pub content: ReplicaContent,
    /// The pieces that follow.
    pub pieces: Vec<Increment>,
}

impl VolumeShipment {
    /// Plans the increments on btrfs. The volume comes before its snapshots, so that it can be their base.
    pub fn of_subvolumes(
        store: &PieceStore,
        content: ReplicaContent,
        wanted: &WantedVolume,
        own: &BTreeSet<String>,
    ) -> Self {
        let (mut common, mut pieces) = (own & &wanted.pieces, Vec::new());
        for id in content.volume.values().chain(content.snapshots.values().flat_map(|tree| tree.values())) {
            if !wanted.pieces.contains(id) && !common.contains(id) {
                let (base, path) =
                    (base_for(id, &common).cloned(), |id: &String| store.at.join(id).display().to_string());
                let from = base.iter().flat_map(|base| ["-p".to_owned(), path(base)]);
                let args = ["-q", "send"].map(str::to_owned).into_iter().chain(from).chain([path(id)]).collect();
                pieces.push(Increment { id: id.clone(), base, is_clone: false, args });
                common.insert(id.clone());
            }
        }
        Self { content, pieces }
    }
}

pub async fn write(shipments: &[VolumeShipment], stores: &[PieceStore], into: &PipeWriter) -> Result<(), HostError> {
    into.send(format!("{}\n", serde_json::json!(shipments)).as_bytes()).await.map_err(|cause| broken(&cause))?;
    for (shipment, store) in shipments.iter().zip(stores) {
        for piece in &shipment.pieces {
            let mut child = spawn(store.tool(), piece.args.clone(), (Stdio::null(), Stdio::piped()))?;
            write_frames(&mut child, into).await.map_err(|cause| broken(&cause))?;
            let finished = finish(child, &format!("{} send", store.tool())).await;
            if let Some(pool) = store.driver.zfs().filter(|_| finished.is_err()) {
                pool.expire().await;
            }
            finished?;
        }
    }
    Ok(())
}

pub async fn read(
    stores: &[PieceStore],
    stream: ByteStream,
    context: &StepContext,
) -> Result<Vec<ReplicaContent>, HostError> {
    let (mut stream, mut line) = (BufReader::new(stream), String::new());
    in_time((&mut stream).take(HEAD_BYTES_MAX).read_line(&mut line)).await.map_err(|cause| broken(&cause))?;
    let shipments: Vec<VolumeShipment> = decode::text(&line).map_err(|cause| broken(&cause.into()))?;
    if shipments.len() != stores.len() {
        return Err(broken(&io::ErrorKind::InvalidData.into()));
    }
    let (mut stream, mut done): (ByteStream, u64) = (Box::pin(stream), 0);
    for (shipment, store) in shipments.iter().zip(stores) {
        if store.driver.is_btrfs() {
            store.prepare().await?;
        }
        for piece in &shipment.pieces {
            let progress = |bytes| {
                done += bytes;
                context.report("receiving the files", done, None);
            };
            read_piece(store, piece, (&mut stream, progress), context).await?;
        }
    }
    Ok(shipments.into_iter().map(|shipment| shipment.content).collect())
}

async fn read_piece(
    store: &PieceStore,
    piece: &Increment,
    (stream, progress): (&mut ByteStream, impl FnMut(u64)),
    context: &StepContext,
) -> Result<(), HostError> {
    let (at, directory) = (store.path(&piece.id)?, store.at.display().to_string());
    if store.complete().await?.contains(&piece.id) {
        // The request has left it out, to do without a base. The replica that is in use may need it.
        return skip_frames(stream).await.map_err(|cause| broken(&cause));
    }
    if let Some((pool, replica)) = store.driver.zfs().zip(store.zfs()) {
        let destination = replica.destination(piece).await?;
        if let Err(error) = feed("zfs", destination.args.clone(), stream, progress).await {
            pool.expire().await;
            return Err(error);
        }
        return replica.arrived(destination).await;
    }
    store.delete(&at).await?;
    let args = ["-q", "receive", "-m", &directory, &directory].map(str::to_owned).into();
    if let Err(error) = feed("btrfs", args, stream, progress).await {
        return store.delete(&at).await.and(Err(error));
    }
    store.mark(&[piece.id.clone()].into(), context).await
}

/// Runs a tool that receives the next frames.
async fn feed(
    tool: &str,
    args: Vec<String>,
    stream: &mut ByteStream,
    progress: impl FnMut(u64),
) -> Result<(), HostError> {
    let mut child = spawn(tool, args, (Stdio::piped(), Stdio::null()))?;
    let read = read_frames(stream, &mut child, progress).await;
    let finished = finish(child, &format!("{tool} receive")).await;
    match read {
        // Otherwise the tool has stopped reading, and knows why.
        Err(cause) if cause.kind() != io::ErrorKind::BrokenPipe => Err(broken(&cause)),
        read => finished.and(read.map_err(|cause| broken(&cause))),
    }
}
