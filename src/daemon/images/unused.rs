//! The loop that removes the files of images from this member once no project has them any more.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::kinds::Resource as _;
use crate::kinds::image::Image;
use crate::service::images::files::remove_all_unused;
use crate::service::recovery::kept_images::kept_images;
use crate::service::{LocalMember, Server};

/// The longest wait for a leader. What is removed must not belong to an image that this member has not heard of.
const CURRENT_MAX: Duration = Duration::from_secs(10);
/// The pause before the next attempt after a failure.
const AGAIN: Duration = Duration::from_secs(60);

/// Runs until `stop` turns true.
pub async fn run(server: Arc<Server>, node: Arc<LocalMember>, mut stop: watch::Receiver<bool>) {
    let mut images = node.store.changes(&[Image::KIND]);
    loop {
        images.mark_seen();
        let is_done = tidy(&server, &node).await;
        tokio::select! {
            changed = images.changed() => if changed.is_err() { return },
            () = sleep(AGAIN), if !is_done => {}
            _ = stop.changed() => return,
        }
    }
}

/// Whether everything was removed that was to be.
async fn tidy(server: &Server, node: &LocalMember) -> bool {
    if !matches!(timeout(CURRENT_MAX, node.store.read_index()).await, Ok(Ok(_))) {
        return false;
    }
    let removed = match kept_images(server).await {
        Ok(kept) => remove_all_unused(&server.host, &node.store, &node.name, &kept).await,
        Err(error) => Err(error),
    };
    if let Err(error) = &removed {
        tracing::warn!(error = %error.message, "files of images that nobody needs are left; they are removed later");
    }
    removed.is_ok()
}
