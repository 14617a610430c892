//! What the leader does for images: it keeps enough replicas, deletes expired ones, and looks for newer ones.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::timeout;

use super::BY;
use super::pull::Pull;
use super::settings::ImageSettings;
use super::{expiry, replicas};
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::{Image, ImageSpec};
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_model::{Key, Phase, Timestamp};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::loop_context::LoopContext;
use seedbed_service::{ServerCore, store_failed};
use seedbed_store::TopicSubscription;

/// How often the leader looks when nothing changes.
const EVERY: Duration = Duration::from_secs(60);
/// Changes come in bursts.
const SETTLE: Duration = Duration::from_millis(250);
/// After this time the next image has its turn: a slow server must not end all updates.
const UPDATE_MAX: Duration = Duration::from_secs(3600);

const fn of_leader(name: &'static str) -> Schedule {
    let schedule = Schedule::named(name);
    Schedule {
        delay: SETTLE,
        settle: SETTLE,
        retry: EVERY,
        is_leader_only: true,
        follows_leadership: true,
        is_cancellable: true,
        ..schedule
    }
}

/// Deletes expired images, and restores replicas.
pub struct ImageUpkeep(pub LoopContext);

impl BackgroundLoop for ImageUpkeep {
    const SCHEDULE: Schedule = of_leader("image-upkeep");

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.0.node.store.changes(&[Image::KIND, Key::MEMBER, Key::server().kind.as_str()]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.0;
        let has_any = |kind: &str| node.store.keys(kind, None).is_ok_and(|keys| !keys.is_empty());
        if has_any(Image::KIND) || has_any(DeclaredImage::KIND) {
            let expired = expiry::delete_expired(server, BY).await;
            replicas::restore(server, BY).await.and(expired)?;
        }
        Ok(NextRound::After(EVERY))
    }
}

/// Asks the servers of images for newer ones.
pub struct ImageUpdates {
    context: LoopContext,
    /// It is not stored: a new leader asks the servers once more.
    requested_at: BTreeMap<Key, Timestamp>,
    /// Nobody knows when the server of an earlier image was last asked, so that is due at once, as in LXD.
    started_at: Timestamp,
}

impl ImageUpdates {
    pub fn new(context: LoopContext) -> Self {
        Self { started_at: context.server.replica.now(), context, requested_at: BTreeMap::new() }
    }
}

impl BackgroundLoop for ImageUpdates {
    const SCHEDULE: Schedule = of_leader("image-updates");

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        update_due(&self.context.server, &mut self.requested_at, self.started_at)
            .await
            .map(|()| NextRound::After(EVERY))
    }
}

async fn update_due(
    server: &ServerCore,
    requested_at: &mut BTreeMap<Key, Timestamp>,
    started_at: Timestamp,
) -> Result<(), ApiError> {
    let images = server.replica.store().list(Image::KIND).map_err(store_failed)?;
    requested_at.retain(|key, _| images.iter().any(|image| image.key == *key));
    for image in &images {
        let (key, now) = (&image.key, server.replica.now());
        let follows = image.spec.read::<ImageSpec>().is_ok_and(|spec| spec.follows_its_server());
        if !follows || image.phase == Phase::Deleting {
            continue;
        }
        let last = requested_at.get(key).or(Some(&image.created_at).filter(|at| **at >= started_at));
        let since_ms = last.map_or(i64::MAX, |last| now.0 - last.0);
        if ImageSettings::of(&server.replica, &key.project)?
            .update_interval_ms()
            .is_some_and(|due_ms| since_ms >= due_ms)
        {
            requested_at.insert(key.clone(), now);
            let pull = Pull::new(server, BY, &key.project, &|_, _| {})?;
            let late = |_| Err(ApiError::new(504, "its server is too slow"));
            warn(&format!("update {key}"), timeout(UPDATE_MAX, pull.refresh(image, true)).await.unwrap_or_else(late));
        }
    }
    Ok(())
}

fn warn<T>(doing: &str, result: Result<T, ApiError>) {
    if let Err(error) = result {
        tracing::warn!(error = %error.message, "cannot {doing}; it is tried again later");
    }
}
