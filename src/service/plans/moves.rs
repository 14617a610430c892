//! What only the members know about the moves of a plan: whether the files fit, and which backups stay behind.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use super::{make, sizes};
use crate::objects::address::address;
use crate::objects::backup_records;
use crate::objects::volume::pool_usage;
use crate::peers::fanout;
use crate::server::ServerCore;
use seedbed_api::{ApiError, paths};
use seedbed_kinds::Resource as _;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{ClusterState, Code, Finding, Key, MemberName, Object};
use seedbed_plan::{DataMove, Plan};

/// A slower member neither refuses nor warns.
const LIMIT: Duration = Duration::from_secs(5);

/// Refuses a plan whose moves cannot succeed, before their instances are stopped.
pub async fn require_space(server: &ServerCore, plan: &Plan, state: &ClusterState) -> Result<(), ApiError> {
    let errors = overfull_pools(server, plan, state).await;
    if errors.is_empty() { Ok(()) } else { Err(make::barred(errors)) }
}

/// An error for each pool that has less free space than the plan moves into it.
pub async fn overfull_pools(server: &ServerCore, plan: &Plan, state: &ClusterState) -> Vec<Finding> {
    let mut arriving: BTreeMap<(String, &MemberName), Vec<Key>> = BTreeMap::new();
    for DataMove { stored, to, pool, .. } in DataMove::all(plan, state) {
        arriving.entry((pool, to)).or_default().push(stored.key.clone());
    }
    let mut errors = Vec::new();
    for ((pool, member), keys) in arriving {
        let pool = Key::new(StoragePool::KIND, &pool);
        // A pool that is created or resized has no present size to go by.
        let free = match plan.new_size(&pool, member) {
            Some(size) => Some(size),
            None => free_bytes(server, &pool, member).await,
        };
        let needed: u64 = sizes::measure_all(server, &keys).await.iter().map(|(_, bytes)| bytes).sum();
        errors.extend(free.filter(|free| *free < needed).map(|free| {
            let names = keys.iter().map(Key::to_string).collect::<Vec<_>>().join(", ");
            let (needed, free) = (needed.div_ceil(1 << 20), free >> 20);
            Code::PoolTooSmall
                .error(format!("cannot move {names} ({needed} MiB): {pool} has {free} MiB free on {member}"))
                .helping("enlarge the pool or free space in it first")
        }));
    }
    errors
}

async fn free_bytes(server: &ServerCore, pool: &Key, member: &MemberName) -> Option<u64> {
    let stored = server.replica.store().get(pool).ok()??;
    let here =
        async { pool_usage(server, &stored).await.map(|it| json!({"space": {"used": it.used, "total": it.total}})) };
    let usage = get_below(server, (pool, member), "resources", here).await?;
    usage["space"]["total"].as_u64()?.checked_sub(usage["space"]["used"].as_u64()?)
}

/// A warning for each object that moves away from its stored backups.
pub async fn backups_left_behind(server: &ServerCore, plan: &Plan, state: &ClusterState) -> Vec<Finding> {
    let mut warnings = Vec::new();
    for DataMove { stored, from, to, .. } in DataMove::all(plan, state) {
        if from == to {
            continue;
        }
        warnings.extend(
            stranded_backups(server, stored, from, to.as_str()).await.map(|text| Code::LeftBehind.warning(text)),
        );
    }
    warnings
}

/// The warning for an object that has backups on the member that it leaves.
pub async fn stranded_backups(server: &ServerCore, object: &Object, from: &MemberName, to: &str) -> Option<String> {
    let (key, names) = (&object.key, stored_backups(server, object, from).await.join(", "));
    (!names.is_empty()).then(|| {
        format!("the backups of {key} ({names}) stay on {from}, and cannot be listed or downloaded while it is on {to}")
    })
}

/// The names of the backups of an object that its member stores; none if that does not answer.
pub async fn stored_backups(server: &ServerCore, object: &Object, member: &MemberName) -> Vec<String> {
    let here = async {
        let all = backup_records::all(server).await?;
        Ok(all.iter().filter(|record| record.is_of(object)).map(|record| json!(record.show())).collect())
    };
    let listed = get_below(server, (&object.key, member), "backups", here).await.unwrap_or_default();
    listed.as_array().into_iter().flatten().filter_map(|it| it["name"].as_str()).map(str::to_owned).collect()
}

/// The warnings for these instances, which a request has moved away from `from`.
pub fn left_by_move(server: &ServerCore, instances: &[Key], from: &MemberName) -> Vec<String> {
    let state = server.replica.store().part(&|known| seedbed_plan::of_left_by_move(instances, known));
    state.map(|state| seedbed_plan::left_by_move(instances, from, &state)).unwrap_or_default()
}

/// What one member answers at a path below an object. `here` is the answer of this member.
async fn get_below(
    server: &ServerCore,
    (key, member): (&Key, &MemberName),
    below: &str,
    here: impl Future<Output = Result<Value, ApiError>>,
) -> Option<Value> {
    let (project, target) = (paths::escape(key.project.as_str()), paths::escape(member.as_str()));
    let path = format!("{}/{below}?recursion=1&project={project}&target={target}", address(key)?.split('?').next()?);
    let answers = fanout::get_of(server, &[member.to_string()], &path, LIMIT, here).await.ok()?;
    answers.into_iter().find(|(of, _)| of == member)?.1.ok()
}
