//! The loop that pulls the images which the actuators of this member have queued, in the same way as for clients.

use std::sync::Arc;

use tokio::task::JoinSet;

use super::expiry::delete_expired;
use super::pull::Pull;
use super::queue::{ImageWork, QueuedRequest};
use super::remote::OnProgress;
use super::{BY, catalog};
use crate::instances::base_image;
use crate::state::Workloads;
use seedbed_api::ApiError;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::ServerCore;

/// The loop. A failed request is a condition of its object, so no round fails.
pub struct ImageRequestLoop {
    workloads: Arc<Workloads>,
    running: JoinSet<()>,
}

impl ImageRequestLoop {
    pub fn new(workloads: Arc<Workloads>) -> Self {
        Self { workloads, running: JoinSet::new() }
    }
}

impl BackgroundLoop for ImageRequestLoop {
    const SCHEDULE: Schedule = Schedule::named("image-requests");

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        while self.running.try_join_next().is_some() {}
        for request in self.workloads.image_queue.take() {
            self.running.spawn(answer(Arc::clone(&self.workloads.server), request));
        }
        Ok(NextRound::OnChange)
    }

    async fn woken(&mut self) {
        self.workloads.image_queue.arrived().await;
    }

    async fn end(mut self) {
        self.running.shutdown().await;
    }
}

async fn answer(server: Arc<ServerCore>, QueuedRequest { work, progress, mut answer }: QueuedRequest) {
    let on_progress = |done, total| progress.send_modify(|last| *last = (done, total));
    tokio::select! {
        biased;
        () = answer.closed() => {}
        outcome = apply(&server, &work, &on_progress) => drop(answer.send(outcome)),
    }
}

async fn apply(server: &ServerCore, work: &ImageWork, on_progress: OnProgress<'_>) -> Result<(), ApiError> {
    match work {
        ImageWork::Pull { alias, wanted } => {
            Pull::new(server, BY, &alias.project, on_progress)?.declare(&alias.name, wanted).await.map(drop)
        }
        ImageWork::Release { alias } => {
            catalog::edit(server, BY, &alias.project, |catalog| {
                catalog.release(&alias.name);
                Ok(())
            })
            .await?;
            delete_expired(server, BY).await
        }
        ImageWork::Resolve { instance, name } => base_image::resolve(server, BY, (instance, name), on_progress).await,
    }
}
