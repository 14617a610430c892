//! Data that is only kept by default goes with its pool or its member. It is destroyed first, because a pool must be empty.

use std::time::Duration;

use super::{commit_changes, wait};
use crate::error::store_failed;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_kinds::data::{self, KeptData, KeptStage};
use seedbed_kinds::holders;
use seedbed_model::{ClusterState, Expect, Key, Object};
use seedbed_plan::{Action, Plan};

/// How long a removal waits for the members to destroy the files.
const WAIT: Duration = Duration::from_secs(120);

/// Orders the destruction of the data that is only kept by default and `is_meant`, and waits for the members that answer.
///
/// # Errors
/// When the order cannot be committed, or a member takes too long.
pub async fn give_up(
    server: &ServerCore,
    by: &str,
    is_meant: &(dyn Fn(&KeptData) -> bool + Sync),
) -> Result<(), ApiError> {
    let store = server.replica.store();
    let find = || -> Result<Vec<(Object, KeptData)>, ApiError> {
        let records = store.list(KeptData::KIND).map_err(store_failed)?;
        let read = records.into_iter().filter_map(|record| KeptData::of(&record).map(|kept| (record, kept)));
        Ok(read.filter(|(_, kept)| kept.is_kept_by_default() && is_meant(kept)).collect())
    };
    if find()?.is_empty() {
        return Ok(());
    }
    let decide = || {
        let undecided = find()?.into_iter().filter(|(_, kept)| kept.stage != KeptStage::Deleting);
        let orders =
            undecided.map(|(record, kept)| (Expect::unchanged(&record), kept.in_stage(KeptStage::Deleting).put()));
        Ok(orders.unzip())
    };
    commit_changes(server, by, decide).await?;
    let me = server.replica.node().name.clone();
    let liveness = server.replica.liveness();
    let awaited = find()?.into_iter().filter(|(_, kept)| kept.member == me || liveness.is_reachable(&kept.member));
    let keys: Vec<Key> = awaited.map(|(record, _)| record.key).collect();
    wait(&store, &keys, WAIT, |record| record.is_none().then_some(Ok(()))).await
}

/// The same for the pools that a plan deletes. `state` is what it was made on.
///
/// # Errors
/// See [`give_up`].
pub async fn give_up_in_plan(server: &ServerCore, by: &str, plan: &Plan, state: &ClusterState) -> Result<(), ApiError> {
    if state.of_kind(KeptData::KIND).next().is_none() {
        return Ok(());
    }
    let deleted = plan.changes.iter().filter(|change| change.action == Action::Delete);
    let deleted: Vec<&Key> = deleted.map(|change| &change.key).collect();
    // The hosts refuse to remove a pool that still has a root or a volume, so its kept data stays too.
    let is_in_use = |pool: &Key| {
        let of_data = state.objects.values().filter(|object| data::DataId::applies_to(&object.key));
        let mut volumes = of_data.filter_map(|object| holders::volume_of(object, state));
        volumes.any(|volume| volume.id.pool == pool.name)
    };
    give_up(server, by, &|kept| deleted.iter().any(|key| kept.is_in_pool(key) && !is_in_use(key))).await
}
