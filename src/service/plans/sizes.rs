//! How much the volumes and roots hold that a plan deletes, moves or limits.

use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use serde_json::json;

use crate::objects::volume::volume_of;
use crate::peers::fanout;
use crate::server::ServerCore;
use seedbed_api::{ApiError, internal};
use seedbed_model::Key;
use seedbed_plan::{Plan, PlannedChange};

/// A plan is shown without the sizes of a slower member.
const LIMIT: Duration = Duration::from_secs(5);
const PARALLEL_MAX: usize = 8;

/// Adds the sizes to the consequences of a plan, as far as the members tell them.
pub async fn add(server: &ServerCore, plan: &mut Plan) {
    let stored_key = |key: &Key| plan.changes.iter().find(|change| change.key == *key).map(PlannedChange::stored_key);
    let keys: Vec<Option<Key>> =
        plan.consequences.iter().map(|it| stored_key(&it.key).filter(|_| it.depends_on_size())).collect();
    let requested: Vec<Key> = keys.iter().flatten().cloned().collect();
    if requested.is_empty() {
        return;
    }
    let sizes = measure_all(server, &requested).await;
    for (consequence, key) in plan.consequences.iter_mut().zip(keys) {
        if let Some((_, bytes)) = sizes.iter().find(|(measured, _)| Some(measured) == key.as_ref()) {
            consequence.set_used(*bytes);
        }
    }
}

/// The bytes of those of the objects whose members answer in time.
pub async fn measure_all(server: &ServerCore, keys: &[Key]) -> Vec<(Key, u64)> {
    let here = async {
        let measured = tokio::time::timeout(LIMIT, measure_here(server, keys)).await;
        Ok::<_, ApiError>(measured.unwrap_or_default())
    };
    let answers = fanout::post(server, internal::SIZES, json!(keys), LIMIT, here).await.unwrap_or_default();
    answers.into_iter().filter_map(|(_, sizes)| sizes.ok()).flatten().collect()
}

/// The bytes of those of the objects that this member has.
pub async fn measure_here(server: &ServerCore, keys: &[Key]) -> Vec<(Key, u64)> {
    let measured: Vec<_> = keys.iter().map(|key| measure(server, key)).collect();
    stream::iter(measured).buffered(PARALLEL_MAX).collect::<Vec<_>>().await.into_iter().flatten().collect()
}

async fn measure(server: &ServerCore, key: &Key) -> Option<(Key, u64)> {
    let node = server.replica.node();
    let object = node.store.get(key).ok()?.filter(|it| it.assigned().any(|(member, _)| *member == node.name))?;
    let volume = volume_of(server, &object).await.ok()?;
    Some((object.key, server.host.volumes.measure(&volume.id).await.ok()??))
}
