//! Pieces on their way between members: one line of JSON that says what follows, then the [frames](crate::volumes::frames)
//! of `btrfs send` for each piece.

use std::collections::BTreeSet;
use std::io;
use std::process::Stdio;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};

use super::pieces::{PieceStore, base_for};
use crate::volumes::frames::{broken, finish, read_frames, skip_frames, spawn, write_frames};
use crate::volumes::pipe::{PipeWriter, in_time};
use seedbed_host::replication::{ReplicaContent, WantedVolume};
use seedbed_host::{ByteStream, HostError, StepContext};

const HEAD_BYTES_MAX: u64 = 16 << 20;

/// What the first line says of one volume.
#[derive(Serialize, Deserialize)]
pub struct VolumeShipment {
    pub content: ReplicaContent,
    /// The pieces that follow, each with its base.
    pieces: Vec<(String, Option<String>)>,
}

impl VolumeShipment {
    /// Plans the increments. The volume comes before its snapshots, so that it can be their base.
    pub fn of(content: ReplicaContent, wanted: &WantedVolume, own: &BTreeSet<String>) -> Self {
        let (mut common, mut pieces) = (own & &wanted.pieces, Vec::new());
        for id in content.volume.values().chain(content.snapshots.values().flat_map(|tree| tree.values())) {
            if !wanted.pieces.contains(id) && !common.contains(id) {
                pieces.push((id.clone(), base_for(id, &common).cloned()));
                common.insert(id.clone());
            }
        }
        Self { content, pieces }
    }
}

pub async fn write(shipments: &[VolumeShipment], stores: &[PieceStore], into: &PipeWriter) -> Result<(), HostError> {
    into.send(format!("{}\n", serde_json::json!(shipments)).as_bytes()).await.map_err(|cause| broken(&cause))?;
    for (shipment, store) in shipments.iter().zip(stores) {
        for (id, base) in &shipment.pieces {
            let mut args = vec!["-q".to_owned(), "send".to_owned()];
            if let Some(base) = base {
                args.extend(["-p".to_owned(), store.path(base)?.display().to_string()]);
            }
            args.push(store.path(id)?.display().to_string());
            let mut child = spawn("btrfs", args, (Stdio::null(), Stdio::piped()))?;
            write_frames(&mut child, into).await.map_err(|cause| broken(&cause))?;
            finish(child, "btrfs send").await?;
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
    let shipments: Vec<VolumeShipment> = serde_json::from_str(&line).map_err(|cause| broken(&cause.into()))?;
    if shipments.len() != stores.len() {
        return Err(broken(&io::ErrorKind::InvalidData.into()));
    }
    let (mut stream, mut done): (ByteStream, u64) = (Box::pin(stream), 0);
    for (shipment, store) in shipments.iter().zip(stores) {
        store.prepare().await?;
        for (id, _) in &shipment.pieces {
            let progress = |bytes| {
                done += bytes;
                context.report("receiving the files", done, None);
            };
            read_piece(store, id, &mut stream, progress).await?;
            store.mark(&[id.clone()].into(), context).await?;
        }
    }
    Ok(shipments.into_iter().map(|shipment| shipment.content).collect())
}

async fn read_piece(
    store: &PieceStore,
    id: &str,
    stream: &mut ByteStream,
    progress: impl FnMut(u64),
) -> Result<(), HostError> {
    let (at, directory) = (store.path(id)?, store.at.display().to_string());
    if store.complete()?.contains(id) {
        // The request has left it out, to do without a base. The replica that is in use may need it.
        return skip_frames(stream).await.map_err(|cause| broken(&cause));
    }
    store.delete(&at).await?;
    let args = ["-q", "receive", "-m", &directory, &directory].map(str::to_owned).into();
    let mut child = spawn("btrfs", args, (Stdio::piped(), Stdio::null()))?;
    let (read, finished) = (read_frames(stream, &mut child, progress).await, finish(child, "btrfs receive").await);
    let outcome = match read {
        // Otherwise the tool has stopped reading, and knows why.
        Err(cause) if cause.kind() != io::ErrorKind::BrokenPipe => Err(broken(&cause)),
        read => finished.and(read.map_err(|cause| broken(&cause))),
    };
    if outcome.is_err() {
        store.delete(&at).await?;
    }
    outcome
}
