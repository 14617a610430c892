//! What the leader does for images: it keeps enough replicas, deletes expired ones, and looks for newer ones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::BY;
use crate::api::ApiError;
use crate::kinds::Resource as _;
use crate::kinds::image::{Image, ImageSpec};
use crate::kinds::remote_image::DeclaredImage;
use crate::model::{Key, Phase, Timestamp};
use crate::service::images::pull::Pull;
use crate::service::images::settings::ImageSettings;
use crate::service::images::{expiry, replicas};
use crate::service::{LocalMember, Server, store_failed};

/// How often the leader looks when nothing changes.
const EVERY: Duration = Duration::from_secs(60);
/// Changes come in bursts.
const SETTLE: Duration = Duration::from_millis(250);
/// After this time the next image has its turn: a slow server must not end all updates.
const UPDATE_MAX: Duration = Duration::from_secs(3600);

/// Runs while this member leads, until `stop` turns true.
pub async fn run(server: Arc<Server>, node: Arc<LocalMember>, mut stop: watch::Receiver<bool>) {
    let mut leadership = node.store.leadership();
    loop {
        let leads = leadership.borrow_and_update().is_me;
        let has_changed = async { leadership.wait_for(|now| now.is_me != leads).await.is_ok() };
        tokio::select! {
            () = keep(&server, &node), if leads => return,
            () = update(&server), if leads => return,
            has_changed = has_changed => if !has_changed { return },
            _ = stop.changed() => return,
        }
    }
}

async fn keep(server: &Server, node: &LocalMember) {
    let mut changes = node.store.changes(&[Image::KIND, Key::MEMBER, Key::server().kind.as_str()]);
    let has_any = |kind: &str| node.store.keys(kind, None).is_ok_and(|keys| !keys.is_empty());
    loop {
        sleep(SETTLE).await;
        changes.mark_seen();
        if has_any(Image::KIND) || has_any(DeclaredImage::KIND) {
            warn("delete expired images", expiry::delete_expired(server, BY).await);
            warn("restore the replicas of images", replicas::restore(server, BY).await);
        }
        if let Ok(Err(_)) = timeout(EVERY, changes.changed()).await {
            return;
        }
    }
}

async fn update(server: &Server) {
    // It is not stored: a new leader asks the servers once more.
    let mut requested_at = BTreeMap::new();
    sleep(SETTLE).await;
    loop {
        warn("look for newer images", update_due(server, &mut requested_at).await);
        sleep(EVERY).await;
    }
}

async fn update_due(server: &Server, requested_at: &mut BTreeMap<Key, Timestamp>) -> Result<(), ApiError> {
    let images = server.replica.store().list(Image::KIND).map_err(store_failed)?;
    requested_at.retain(|key, _| images.iter().any(|image| image.key == *key));
    for image in &images {
        let (key, now) = (&image.key, server.replica.now());
        let follows = image.spec.read::<ImageSpec>().is_ok_and(|spec| spec.follows_its_server());
        if !follows || image.phase == Phase::Deleting {
            continue;
        }
        let since_ms = now.0 - requested_at.get(key).unwrap_or(&image.created_at).0;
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
