//! The entry of a failover: the instance and its volumes become new objects on the standby. Pure.

use serde_json::{Value, json};

use crate::leader::wanted::{InstanceFiles, successor};
use crate::records::{self, StoredReplication};
use crate::standby::files::SnapshotSet;
use seedbed_api::ApiError;
use seedbed_kinds::data;
use seedbed_kinds::data::{FROM_KEPT, KeptData, KeptStage};
use seedbed_kinds::instance::{InstanceIdentity, PowerState, power, with_power};
use seedbed_kinds::replication::{ReplicatedPart, Replication, ReplicationPhase, TAKEOVER, Takeover};
use seedbed_model::{Change, ClusterState, Expect, Key, MemberName, Object, Put, Spec, Timestamp};

/// An object with the replica that it is to begin with.
pub struct ReplicatedObject<'a> {
    pub object: &'a Object,
    pub part: ReplicatedPart,
    pub takeover: Takeover,
}

/// The instance and then its volumes, if the replica has all of them.
pub fn objects<'a>(
    files: &InstanceFiles<'a>,
    record: &Replication,
    set: &SnapshotSet,
) -> Result<Vec<ReplicatedObject<'a>>, ApiError> {
    let replicated = |(object, part): (&'a Object, ReplicatedPart)| {
        let content = set.content_of(&part).cloned().ok_or_else(|| {
            ApiError::conflict(format!(
                "the replica on {} does not have {}: wait for the next round, or apply a manifest that detaches it",
                record.standby, part.key
            ))
        })?;
        let takeover =
            Takeover { member: record.standby.clone(), came_from: [].into(), replica: part.volume.id.clone(), content };
        Ok(ReplicatedObject { object, part, takeover })
    };
    [files.instance]
        .into_iter()
        .chain(files.volumes.clone())
        .zip(files.parts().unwrap_or_default())
        .map(replicated)
        .collect()
}

/// The instance of a record, if its standby can take over.
pub fn promotable<'a>(record: &Replication, state: &'a ClusterState) -> Result<InstanceFiles<'a>, ApiError> {
    let refused =
        |why: &str| ApiError::conflict(format!("{} cannot fail over to {}: {why}", record.instance, record.standby));
    let all = InstanceFiles::all(state);
    let is_meant = |it: &InstanceFiles<'_>| {
        (&it.instance.key, it.instance.uid, it.member) == (&record.instance, record.uid, &record.active)
            && !it.instance.is_moving()
    };
    let files =
        state.get(&record.instance).and_then(|it| InstanceFiles::of(it, state)).filter(|_| all.iter().any(is_meant));
    let files = files.ok_or_else(|| refused("it was moved, renamed or deleted"))?;
    if let Some(obstacle) = files.obstacle(&record.standby, &all, state) {
        return Err(refused(&obstacle));
    }
    if record.phase == ReplicationPhase::Seeding {
        return Err(refused("its first replica is not complete; see: seedbed failover list"));
    }
    Ok(files)
}

/// The entry. `power` is the state that the instance is to have, unless it is to keep its own.
pub fn entry(
    stored: &StoredReplication,
    (set, replica_at): (&SnapshotSet, Timestamp),
    power: Option<PowerState>,
    state: &ClusterState,
) -> Result<(Vec<Expect>, Vec<Change>), ApiError> {
    let record @ Replication { instance, uid, active, standby, .. } = &stored.it;
    let all = objects(&promotable(record, state)?, record, set)?;
    let (mut expect, mut changes) =
        (vec![Expect::at(Replication::key(instance), Some(stored.view.version))], Vec::new());
    changes.push(Change::Forget { key: Replication::key(instance) });
    for it in &all {
        let mut put = promoted(it, active, standby);
        if put.key == *instance {
            put.spec = as_instance(it.object, put.spec, power)?;
        } else {
            expect.push(Expect::absent(put.key.clone()));
        }
        let (unchanged, forget) = records::forget(it.object);
        expect.push(unchanged.unreferred_since(Some(it.object)));
        changes.extend([forget, Change::Put(put)]);
    }
    let parts = all.into_iter().map(|it| it.part).collect();
    let kept = KeptData {
        object: instance.clone(),
        uid: *uid,
        member: active.clone(),
        parts,
        at: replica_at,
        stage: KeptStage::Pending,
        bytes: None,
        retirement: None,
    };
    changes.push(kept.put());
    Ok((expect, changes))
}

fn promoted(
    ReplicatedObject { object, takeover, .. }: &ReplicatedObject<'_>,
    from: &MemberName,
    to: &MemberName,
) -> Put {
    let key = Key { location: object.key.location.as_ref().map(|_| to.clone()), ..object.key.clone() };
    let mut put = successor(object, key, to);
    let mut came_from = Takeover::of(object).map(|earlier| earlier.came_from).unwrap_or_default();
    came_from.insert(from.clone());
    came_from.remove(to);
    let spec = &mut put.spec.0;
    spec.retain(|field, _| !["origin", "transfer", FROM_KEPT].contains(&field.as_str()));
    spec.insert(TAKEOVER.to_owned(), json!(Takeover { came_from, ..takeover.clone() }));
    // A snapshot that is newer than the replica is only in the kept data.
    let is_there = |request: &Value| takeover.content.snapshots.contains_key(&request.to_string());
    if let Some(Value::Object(snapshots)) = spec.get_mut("snapshots") {
        snapshots.retain(|_, snapshot| is_there(&snapshot["request"]));
    }
    let is_rebuild = |restore: &Value| restore["snapshot"].as_u64().is_none_or(|snapshot| snapshot == 0);
    spec.retain(|field, value| match field.as_str() {
        "snapshots" => value.as_object().is_some_and(|all| !all.is_empty()),
        "restore" => is_rebuild(value) || is_there(&value["snapshot"]),
        _ => true,
    });
    data::inherit(&mut put.spec, object);
    put
}

/// The instance keeps its MAC addresses, and runs if it ran.
fn as_instance(stored: &Object, mut spec: Spec, power: Option<PowerState>) -> Result<Spec, ApiError> {
    let identity = InstanceIdentity::of(stored, &seedbed_service::objects::records::typed(stored)?);
    spec.0.insert(InstanceIdentity::FIELD.to_owned(), json!(identity));
    let is_declared =
        stored.applied.as_ref().is_some_and(|declared| declared.text("state") == stored.spec.text("state"));
    let is_left_open = stored.spec.text("state").is_empty() && !power::is_up(stored);
    Ok(match power {
        Some(power) => with_power(&spec, power, None),
        None if is_left_open || is_declared && !stored.spec.text("state").is_empty() => spec,
        None => with_power(&spec, power::wanted(stored), None),
    })
}
