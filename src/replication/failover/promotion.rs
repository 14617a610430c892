//! The entry of a failover: the instance and its volumes become new objects on the standby. Pure.

use crate::before_move;
use crate::standby::files::SnapshotSet;
use seedbed_api::ApiError;
use seedbed_kinds::instance::PowerState;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::replication::{ReplicatedPart, Replication, Takeover};
use seedbed_kinds::standby::InstanceFiles;
use seedbed_model::{Change, ClusterState, Expect, Object, Put, Stage, Timestamp};
use seedbed_plan::failover::{self, ReplicatedObject};
use std::borrow::Cow;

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
        let takeover = Takeover {
            member: record.standby.clone(),
            came_from: [].into(),
            replica: part.volume.id.clone(),
            content,
            earlier_failover: None,
        };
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
    let all = InstanceFiles::all(state);
    let is_meant = |it: &InstanceFiles<'_>| {
        (&it.instance.key, it.instance.uid, it.member) == (&record.instance, record.uid, &record.active)
            && !it.instance.is_moving()
    };
    let files =
        state.get(&record.instance).and_then(|it| InstanceFiles::of(it, state)).filter(|_| all.iter().any(is_meant));
    let files = files.ok_or_else(|| refused(record, "it is moving, or was moved, renamed or deleted"))?;
    if let Some(obstacle) = files.obstacle(&record.standby, &all, state) {
        return Err(refused(record, &obstacle));
    }
    Ok(files)
}

pub fn refused(record: &Replication, why: &str) -> ApiError {
    ApiError::conflict(format!("{} cannot fail over to {}: {why}", record.instance, record.standby))
}

/// The state on which a failover is decided.
pub fn without_move<'a>(record: &Replication, state: &'a ClusterState) -> Result<Cow<'a, ClusterState>, ApiError> {
    before_move::state(record, state).map_err(|why| refused(record, &why))
}

/// The power of an instance that an evacuation has stopped. The end of that starts only the instances that are still on its member.
fn power_before_evacuation(instance: &Object, state: &ClusterState) -> Option<PowerState> {
    let evacuations = Evacuation::all(state);
    let stopped =
        evacuations.iter().find_map(|evacuation| evacuation.entry(instance).filter(|entry| entry.stays.is_some()))?;
    Some(stopped.power).filter(|power| *power != PowerState::Stopped)
}

/// The entry, without its precondition on the record. That of a switchover `is_planned`.
pub fn entry(
    record: &Replication,
    (set, replica_at): (&SnapshotSet, Timestamp),
    is_planned: bool,
    state: &ClusterState,
) -> Result<(Vec<Expect>, Vec<Change>), ApiError> {
    let before = without_move(record, state)?;
    let files = promotable(record, &before)?;
    let mut all = objects(&files, record, set)?;
    for it in all.iter_mut().filter(|_| is_planned) {
        it.takeover.earlier_failover = Some(Takeover::last_failover(it.object).unwrap_or_default());
    }
    let power = record.resumes_as.filter(|power| *power != PowerState::Stopped);
    let power = power.or_else(|| power_before_evacuation(files.instance, state));
    let (mut expect, mut changes) = failover::entry(&all, (&record.active, replica_at), power);
    for volume in files.blank {
        let there = volume.key.unlocated().located(&record.standby);
        expect.extend([Expect::unchanged(volume), Expect::absent(there.clone())]);
        let put = Put { stage: Stage::Live, ..failover::successor(volume, there, &record.standby) };
        changes.extend([Change::Forget { key: volume.key.clone() }, Change::Put(put)]);
    }
    for (_, copy) in before_move::volumes(record, state) {
        expect.retain(|it| it.key != copy.key);
        expect.push(Expect::unchanged(copy));
        let (is_here, key) = (copy.key.location.as_ref() == Some(&record.standby), copy.key.clone());
        changes.insert(0, if is_here { Change::Forget { key } } else { Change::Delete { key } });
    }
    changes.insert(0, Change::Forget { key: Replication::key(&record.instance) });
    Ok((expect, changes))
}
