//! Deletes cached images that were replaced, or that nobody has used for `images.remote_cache_expiry` days.

use super::settings::ImageSettings;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::{Image, ImageSpec};
use seedbed_kinds::instance::Instance;
use seedbed_model::{Change, Expect, Object, Phase, Timestamp};
use seedbed_service::commit::{Changes, commit_changes};
use seedbed_service::error::store_failed;
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;

/// Deletes those of all projects.
///
/// # Errors
/// Those of the store.
pub async fn delete_expired(server: &ServerCore, by: &str) -> Result<(), ApiError> {
    commit_changes(server, by, || deletions(&server.replica)).await.map(drop)
}

fn deletions(replica: &Replica) -> Result<Changes, ApiError> {
    let (store, now) = (replica.store(), replica.now());
    let mut expired = Vec::new();
    for image in store.list(Image::KIND).map_err(store_failed)? {
        let expiry_ms = ImageSettings::of(replica, &image.key.project)?.cache_expiry_ms();
        let before = Timestamp(expiry_ms.map_or(0, |expiry_ms| now.0.saturating_sub(expiry_ms)));
        // Instances are many: they are read only for an image that would go without them.
        if is_expired(&image, &[], before)
            && is_expired(&image, &store.list(Instance::KIND).map_err(store_failed)?, before)
        {
            expired.push((Expect::unchanged(&image), Change::Delete { key: image.key }));
        }
    }
    Ok(expired.into_iter().unzip())
}

/// Whether an image goes, when those do that were last used before this time.
fn is_expired(image: &Object, instances: &[Object], before: Timestamp) -> bool {
    let Ok(spec) = image.spec.read::<ImageSpec>() else { return false };
    let users = || instances.iter().filter(|instance| instance.spec.text("image") == image.key.name);
    let is_wanted = !spec.cached || !spec.aliases.is_empty() || image.management.protect;
    // Their roots may still have to be made from it.
    let is_awaited = users().any(|instance| !instance.is_converged());
    let is_unused = spec.last_used_at < before && users().all(|instance| instance.created_at < before);
    image.phase != Phase::Deleting && !is_wanted && !is_awaited && (spec.is_obsolete() || is_unused)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use seedbed_model::Spec;

    #[test]
    fn only_a_cached_image_expires_that_nobody_names_uses_or_waits_for() {
        let expires = |fields: Value, user: Option<(Phase, i64)>| {
            let mut image = Object { spec: Image.example(), ..Object::blank(Image::key("ab")) };
            image.spec.0.extend(fields.as_object().cloned().expect("fields"));
            let spec = Spec::of(&json!({"image": "ab"})).expect("a spec");
            let user = user.map(|(phase, at)| Object {
                spec,
                phase,
                created_at: Timestamp(at),
                ..Object::blank(Instance::key("c1"))
            });
            is_expired(&image, user.as_slice(), Timestamp(100))
        };
        let used = |at: i64| json!({"cached": true, "last_used_at": at});
        assert!(expires(used(99), None) && expires(used(99), Some((Phase::Created, 99))));
        assert!(!expires(used(100), None) && !expires(used(99), Some((Phase::Created, 100))));
        assert!(expires(used(0), Some((Phase::Created, 100))), "it was replaced");
        assert!(!expires(used(0), Some((Phase::Creating, 1))), "a root is still to be made");
        assert!(!expires(json!({}), None), "somebody has imported it");
        assert!(!expires(json!({"cached": true, "aliases": {"mine": ""}}), None));
    }
}
