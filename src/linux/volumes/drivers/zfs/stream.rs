//! A volume on its way between two `zfs` pools, as streams of `zfs send`.
//!
//! Each data set of the volume is sent as one full stream and an incremental one for each further snapshot. A stream
//! begins with one byte, its [`Part`]. Its [frames](crate::volumes::frames) follow.

use std::io;
use std::process::Stdio;

use tokio::io::AsyncReadExt as _;

use super::pool::{IN_TRANSFER, ZfsPool, dataset, find, snapshot_in};
use super::session::{PROPERTIES, history_name};
use crate::volumes::frames::{broken, finish, read_frames, spawn, write_frames};
use crate::volumes::pipe::{PipeWriter, in_time};
use crate::volumes::place::{SlotRole, VolumePaths, VolumeSlot};
use seedbed_host::{ByteStream, HostError, StepContext};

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
            let mut child = spawn("zfs", args.collect(), (Stdio::null(), Stdio::piped()))?;
            into.send(&[part as u8]).await.map_err(|cause| broken(&cause))?;
            write_frames(&mut child, into).await.map_err(|cause| broken(&cause))?;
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
            let mut child = spawn("zfs", args.collect(), (Stdio::piped(), Stdio::null()))?;
            let read = read_frames(&mut from, &mut child, |bytes| {
                done += bytes;
                context.report("receiving the files", done, None);
            });
            let (read, finished) = (read.await, finish(child, "zfs receive").await);
            self.expire().await;
            match read {
                // The tool has stopped reading, and knows why.
                Err(cause) if cause.kind() != io::ErrorKind::BrokenPipe => return Err(broken(&cause)),
                read => finished.and(read.map_err(|cause| broken(&cause)))?,
            }
        }
    }
}
