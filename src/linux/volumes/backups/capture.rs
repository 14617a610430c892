//! Copies of several volumes from one moment, in their staging slots.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::select_all;
use tokio::sync::watch;

use crate::volumes::drivers::Driver;
use crate::volumes::place::VolumeSlot;
use crate::volumes::step::StepGuard;
use crate::volumes::{LinuxVolumes, VolumeContext};
use seedbed_host::backups::CapturedVolumes;
use seedbed_host::{DesiredVolume, Disturbance, Held, HostError, StepContext, VolumeId};
use seedbed_model::{ReasonCode, Revision};

/// The copies.
pub struct Capture {
    copies: Vec<StagedCopy>,
    frozen_for: Duration,
}

struct StagedCopy {
    driver: Arc<Driver>,
    slot: VolumeSlot,
    is_wanted_back: watch::Receiver<bool>,
    held: Held,
}

/// Copies the volumes. Nothing is left of a failed attempt.
pub async fn capture(
    all: &LinuxVolumes,
    volumes: &[DesiredVolume],
    context: &StepContext,
) -> Result<Capture, HostError> {
    let sites = all.sites_together(&Vec::from_iter(volumes), context).await?;
    for volume in volumes {
        all.readers.interrupt(&volume.id).await;
    }
    let mut copies = Vec::new();
    for site in &sites {
        let (driver, id) = (Arc::clone(&site.driver), &site.desired.id);
        let (is_wanted_back, held) = (all.readers.register(id), all.locks.hold(&format!("backup {id}")).await);
        copies.push(StagedCopy { driver, slot: site.place.staging(), is_wanted_back, held });
    }
    match copy_still(&sites).await {
        Ok(frozen_for) => Ok(Capture { copies, frozen_for }),
        Err(error) => {
            discard(copies).await;
            Err(error)
        }
    }
}

/// Returns how long containers were frozen.
async fn copy_still(sites: &[VolumeContext<'_>]) -> Result<Duration, HostError> {
    let Some(first) = sites.first() else { return Ok(Duration::ZERO) };
    let (context, mut sizes) = (first.guard.context, Vec::new());
    for site in sites {
        let (driver, volume) = (&site.driver, site.place.main());
        let mark = driver.read_mark(&volume).await?;
        if mark.uid != site.desired.uid {
            crate::volumes::foreign(&volume.id, &volume.path, true).refuse("capture the files")?;
        }
        driver.remove(&site.place.staging(), &site.guard).await?;
        // A snapshot writes what is not on the disk yet, which must not happen during the freeze.
        if driver.abilities().is_copy_on_write {
            driver.sync(&volume, context).await?;
        }
        sizes.push(mark.size.filter(|_| !driver.abilities().is_copy_on_write));
    }
    let is_atomic = sites.len() == 1 && first.driver.abilities().is_copy_on_write;
    let (begun, mut pauses) = (Instant::now(), Vec::new());
    let copy = async {
        for site in sites.iter().filter(|_| !is_atomic) {
            pauses.push(site.users.pause_writers(&site.desired.id).await?);
        }
        for (site, size) in sites.iter().zip(sizes) {
            site.driver.copy(&site.place.main(), &site.place.staging(), size, context).await?;
        }
        Ok(())
    };
    let mut copied = tokio::select! {
        copied = copy => copied,
        () = context.cancelled() => Err(HostError::transient("capture the files", ReasonCode::Cancelled, "it was cancelled")),
    };
    let mut has_frozen = false;
    for pause in pauses {
        has_frozen |= pause.has_frozen();
        copied = copied.and(pause.end().await);
    }
    copied.map(|()| if has_frozen { begun.elapsed() } else { Duration::ZERO })
}

async fn discard(copies: Vec<StagedCopy>) {
    for copy in copies {
        let guard = StepGuard { context: &StepContext::detached(), held: Arc::clone(&copy.held) };
        copy.driver.discard(&copy.slot, &guard).await;
    }
}

/// Empties the staging slots.
pub async fn clean_up(all: &LinuxVolumes, volumes: &[VolumeId]) -> Result<(), HostError> {
    for id in volumes {
        let (volume, context) =
            (DesiredVolume { id: id.clone(), uid: Revision(0), size: None }, StepContext::detached());
        let site = all.site_beside_backup(&volume, &context).await?;
        // A later backup has emptied the slot itself.
        if !all.readers.has(id) {
            site.driver.remove(&site.place.staging(), &site.guard).await?;
        }
    }
    Ok(())
}

impl CapturedVolumes for Capture {
    fn directories(&self) -> Vec<PathBuf> {
        self.copies.iter().map(|copy| copy.slot.path.clone()).collect()
    }

    fn frozen_for(&self) -> Duration {
        self.frozen_for
    }

    fn interrupted(&self) -> Disturbance<'_> {
        let wait = |copy: &StagedCopy| -> Disturbance<'_> {
            let mut is_wanted_back = copy.is_wanted_back.clone();
            Box::pin(async move { drop(is_wanted_back.wait_for(|is_wanted| *is_wanted).await) })
        };
        let all = self.copies.iter().map(wait).chain([Box::pin(std::future::pending()) as _]);
        Box::pin(async move { drop(select_all(all).await) })
    }

    fn release(self: Box<Self>) -> Disturbance<'static> {
        Box::pin(discard(self.copies))
    }
}
