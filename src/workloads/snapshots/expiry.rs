//! Deletes snapshots whose time is over. The member of their instance or volume does it.

use std::time::Duration;

use super::revise;
use crate::instances::place::member_of;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::snapshots::WithSnapshots;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_model::{MemberName, Object, Timestamp};
use seedbed_plan::requests::SnapshotChange;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::retirements::has_open_apply;
use seedbed_service::server::ServerCore;

/// How often it looks. LXD looks as often.
const EVERY: Duration = Duration::from_secs(60);

/// The loop.
pub struct SnapshotExpiry(pub LoopContext);

impl BackgroundLoop for SnapshotExpiry {
    const SCHEDULE: Schedule = Schedule { delay: EVERY, retry: EVERY, ..Schedule::named("snapshot-expiry") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.0;
        let me = server.replica.node().name.clone();
        // An apply that may still be rolled back may have shortened their time.
        if has_open_apply(&server.replica, None) {
            return Ok(NextRound::After(EVERY));
        }
        for kind in [Instance::KIND, StorageVolume::KIND] {
            remove_expired(server, &node.store.list(kind).map_err(store_failed)?, &me).await;
        }
        Ok(NextRound::After(EVERY))
    }
}

async fn remove_expired(server: &ServerCore, objects: &[Object], me: &MemberName) {
    for object in objects.iter().filter(|object| member_of(object) == Some(me)) {
        let Some(path) = ObjectPath::of(&object.key) else { continue };
        for name in expired(object, server.replica.now()) {
            let change = SnapshotChange::Remove { name };
            if let Err(error) = revise(server, &Caller::Member(me.clone()), &path, &change).await {
                let (object, error) = (&object.key, error.message);
                tracing::warn!(%object, %error, "an expired snapshot cannot be deleted yet");
            }
        }
    }
}

/// The names of the snapshots whose time is over.
fn expired(object: &Object, now: Timestamp) -> Vec<String> {
    if !object.spec.0.contains_key("snapshots") {
        return Vec::new();
    }
    let spec: Option<WithSnapshots> = object.spec.read().ok();
    let snapshots = spec.into_iter().flat_map(|spec| spec.snapshots);
    snapshots.filter(|(_, snapshot)| snapshot.expires_at.is_some_and(|at| at <= now)).map(|(name, _)| name).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use seedbed_model::{Key, Spec};

    #[test]
    fn only_what_has_an_end_that_is_over_goes() {
        let snapshot = |expires_at: Option<i64>| {
            let mut snapshot = json!({"request": 5, "created_at": 1, "instance": {}});
            if let Some(expires_at) = expires_at {
                snapshot["expires_at"] = json!(expires_at);
            }
            snapshot
        };
        let snapshots = json!({"old": snapshot(Some(10)), "young": snapshot(Some(11)), "eternal": snapshot(None)});
        let spec = json!({ "snapshots": snapshots });
        let spec = Spec(spec.as_object().cloned().expect("an object"));
        let instance = Object { spec, ..Object::blank(Key::new(Instance::KIND, "c1")) };
        assert_eq!(expired(&instance, Timestamp(10)), ["old"]);
    }
}
