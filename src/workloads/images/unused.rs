//! The loop that removes the files of images from this member once no project has them any more.

use std::time::Duration;

use tokio::time::timeout;

use super::files::remove_all_unused;
use super::kept::kept_images;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::loop_context::LoopContext;
use seedbed_store::TopicSubscription;

/// The longest wait for a leader. What is removed must not belong to an image that this member has not heard of.
const CURRENT_MAX: Duration = Duration::from_secs(10);
/// The pause before the next attempt after a failure.
const AGAIN: Duration = Duration::from_secs(60);

/// The loop.
pub struct UnusedImages(pub LoopContext);

impl BackgroundLoop for UnusedImages {
    const SCHEDULE: Schedule = Schedule { retry: AGAIN, ..Schedule::named("unused-images") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.0.node.store.changes(&[Image::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.0;
        if !matches!(timeout(CURRENT_MAX, node.store.read_index()).await, Ok(Ok(_))) {
            return Ok(NextRound::After(AGAIN));
        }
        remove_all_unused(&server.host, &node.store, &node.name, &kept_images(server).await?).await?;
        Ok(NextRound::OnChange)
    }
}
