//! A volume on its way between two `zfs` pools, as streams of `zfs send`.
//!
//! Each data set of the volume is sent as one full stream and an incremental one for each further snapshot. A stream
//! begins with one byte, its [`Part`]. Frames follow, each with its length in four bytes; an empty frame ends it.

use std::io;
use std::process::Stdio;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Child;

use super::pool::{IN_TRANSFER, ZfsPool, dataset, find, snapshot_in};
use super::session::{PROPERTIES, history_name};
use crate::failure::tool_failure;
use crate::run::{program, start_failure};
use crate::volumes::pipe::{CHUNK_BYTES, PipeWriter, in_time};
use crate::volumes::place::{SlotRole, VolumePaths, VolumeSlot};
use seedbed_host::{ByteStream, HostError, StepContext};
use seedbed_model::ReasonCode;

/// What a stream is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    /// The full stream of a data set that holds only snapshots.
    History = 1,
    /// The full stream of the volume's own data set.
    Volume = 2,
    /// The next snapshot of the same data set.
    Increment = 3,
    /// No stream, but the end of all.
    End = 4,
}

impl ZfsPool {
    /// Writes a volume, with these of its snapshots. A container may run with it: its state is taken at one moment.
    /// The stream gets its end only if `last_check` passes.
    pub async fn send(
        &self,
        volume: &VolumeSlot,
        snapshots: &[String],
        into: &PipeWriter,
        last_check: impl FnOnce() -> Result<(), HostError>,
    ) -> Result<(), HostError> {
        let (own, mut session) = (dataset(volume), self.session().await?);
        let head = format!("{own}@{IN_TRANSFER}");
        session.discard(&head).await?;
        session.snapshot(&head).await?;
        let wanted = session.datasets().user_snapshots(&own).into_iter().filter(|(_, name)| snapshots.contains(name));
        let all: Vec<String> =
            wanted.map(|(dataset, name)| snapshot_in(&dataset, &name)).chain([head.clone()]).collect();
        drop(session);
        let sent = self.send_all(&own, &all, into).await;
        let discarded = self.session().await?.discard(&head).await;
        sent.and(discarded).and_then(|()| last_check())?;
        into.send(&[Part::End as u8]).await.map_err(|cause| broken(&cause))
    }

    async fn send_all(&self, own: &str, snapshots: &[String], into: &PipeWriter) -> Result<(), HostError> {
        let dataset_of = |snapshot: &str| snapshot.split('@').next().unwrap_or_default().to_owned();
        let mut last: Option<&String> = None;
        for snapshot in snapshots {
            let base = last.filter(|last| dataset_of(last) == dataset_of(snapshot));
            let part = match base {
                Some(_) => Part::Increment,
                None if dataset_of(snapshot) == own => Part::Volume,
                None => Part::History,
            };
            let base = base.map(|base| format!("-i{}", self.root.full(base)));
            let args = ["send".to_owned()].into_iter().chain(base).chain([self.root.full(snapshot)]);
            let mut child = spawn(args.collect(), (Stdio::null(), Stdio::piped()))?;
            write_frames(part, &mut child, into).await.map_err(|cause| broken(&cause))?;
            finish(child, "zfs send").await?;
            last = Some(snapshot);
        }
        Ok(())
    }

    /// Reads what [`Self::send`] has written into the staging slot of a volume, which then has the snapshots too.
    pub async fn receive(
        &self,
        place: &VolumePaths,
        mut from: ByteStream,
        context: &StepContext,
    ) -> Result<(), HostError> {
        self.must_fit(&place.main())?;
        let (staging, mut done) = (dataset(&place.staging()), 0);
        // History gets its name when it is whole: without a snapshot it would be garbage.
        let scratch = place.slot(SlotRole::SnapshotStaging(IN_TRANSFER.to_owned()));
        let mut target = None;
        loop {
            let byte = in_time(from.read_u8()).await.map_err(|cause| broken(&cause))?;
            let part =
                [Part::History, Part::Volume, Part::Increment, Part::End].into_iter().find(|it| *it as u8 == byte);
            let mut args = vec!["receive", "-u"];
            if part != Some(Part::Increment) {
                let mut session = self.session().await?;
                if let Some(whole) = find(session.datasets(), &scratch) {
                    session.rename(&whole, &history_name(&dataset(&place.main()))).await?;
                }
                args.extend(PROPERTIES);
            }
            target = match part {
                Some(Part::History) => Some(dataset(&scratch)),
                Some(Part::Volume) => Some(staging.clone()),
                Some(Part::Increment) => target,
                Some(Part::End) => return self.session().await?.discard(&format!("{staging}@{IN_TRANSFER}")).await,
                None => None,
            };
            let name = target.as_ref().ok_or_else(|| broken(&io::ErrorKind::InvalidData.into()))?;
            let args = args.into_iter().map(str::to_owned).chain([self.root.full(name)]);
            let mut child = spawn(args.collect(), (Stdio::piped(), Stdio::null()))?;
            let read = read_frames(&mut from, &mut child, |bytes| {
                done += bytes;
                context.report("receiving the files", done, None);
            });
            let (read, finished) = (read.await, finish(child, "zfs receive").await);
            self.root.catalog.lock().await.expire();
            match read {
                // The tool has stopped reading, and knows why.
                Err(cause) if cause.kind() != io::ErrorKind::BrokenPipe => return Err(broken(&cause)),
                read => finished.and(read.map_err(|cause| broken(&cause)))?,
            }
        }
    }
}

fn spawn(args: Vec<String>, (stdin, stdout): (Stdio, Stdio)) -> Result<Child, HostError> {
    let mut command = program("zfs");
    command.args(&args).stdin(stdin).stdout(stdout).stderr(Stdio::piped()).kill_on_drop(true);
    command.spawn().map_err(|cause| start_failure(format!("run `zfs {}`", args.join(" ")), "zfs", &cause))
}

async fn finish(child: Child, command: &str) -> Result<(), HostError> {
    let doing = format!("run `{command}`");
    let output =
        child.wait_with_output().await.map_err(|cause| HostError::transient(&doing, ReasonCode::ToolFailed, cause))?;
    match output.status.success() {
        true => Ok(()),
        false => Err(tool_failure(doing, String::from_utf8_lossy(&output.stderr).trim())),
    }
}

async fn write_frames(part: Part, child: &mut Child, into: &PipeWriter) -> io::Result<()> {
    let mut output = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
    into.send(&[part as u8]).await?;
    let mut frame = vec![0; CHUNK_BYTES];
    loop {
        let (header, body) = frame.split_at_mut(4);
        let length = output.read(body).await?;
        header.copy_from_slice(&u32::try_from(length).map_err(io::Error::other)?.to_be_bytes());
        into.send(&frame[..4 + length]).await?;
        if length == 0 {
            return Ok(());
        }
    }
}

async fn read_frames(from: &mut ByteStream, child: &mut Child, mut progress: impl FnMut(u64)) -> io::Result<()> {
    let mut input = child.stdin.take().ok_or(io::ErrorKind::BrokenPipe)?;
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let length = in_time(from.read_u32()).await?;
        let frame = buffer.get_mut(..length as usize).ok_or(io::ErrorKind::InvalidData)?;
        if frame.is_empty() {
            return Ok(());
        }
        in_time(from.read_exact(frame)).await?;
        input.write_all(frame).await?;
        progress(length.into());
    }
}

fn broken(cause: &io::Error) -> HostError {
    HostError::transient("transfer the volume", ReasonCode::TransferBroken, cause)
        .hinting("the log of the other member may say why")
}
