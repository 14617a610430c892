//! Reads the input of decisions about maintenance, and turns their results into log entries.

use serde::Serialize;

use seedbed_api::ApiError;
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::{Evacuation, RollingRestart};
use seedbed_model::{Change, Expect, Key, Object, ReadSet};
use seedbed_plan::maintenance::{RestartStep, Situation};
use seedbed_service::commit::{Changes, stamp};
use seedbed_service::error::store_failed;
use seedbed_service::objects::records;
use seedbed_service::offline_after_ms;
use seedbed_service::replica::Replica;
use seedbed_store::Role;

/// The cluster as this member knows it, for a decision in the name of `by`.
pub fn read(replica: &Replica, reads: fn() -> ReadSet, by: &str) -> Result<Situation, ApiError> {
    let node = replica.node();
    let voters = node.store.peers().into_iter().filter(|it| it.role == Role::Voter).map(|it| it.peer.id).collect();
    Ok(Situation {
        state: node.store.part(&|_| reads()).map_err(store_failed)?,
        liveness: replica.liveness(),
        offline_after_ms: offline_after_ms(replica)?,
        voters,
        here: node.name.clone(),
        stamp: stamp(replica, by),
    })
}

/// Stores or removes a record, unless it has changed since it was read.
pub fn replace(now: &Situation, key: Key, record: Option<&impl Serialize>) -> Result<Changes, ApiError> {
    let expect = Expect::at(key.clone(), now.state.get(&key).map(Object::version));
    let change = match record {
        Some(record) => records::record(key, records::spec_of(record)?),
        None => Change::Forget { key },
    };
    Ok((vec![expect], vec![change]))
}

/// Stores a request for an evacuation, unless another one has begun meanwhile: two together may cost the quorum.
pub fn of_request(now: &Situation, evacuation: &Evacuation) -> Result<Changes, ApiError> {
    let (mut expect, changes) = replace(now, Evacuation::key(evacuation.member), Some(evacuation))?;
    let cordoned: Vec<_> =
        Evacuation::all(&now.state).into_iter().filter(Evacuation::is_cordoned).map(|it| it.member).collect();
    let counted =
        now.state.of_kind(Key::MEMBER).map(id_of).filter(|id| *id != evacuation.member && !cordoned.contains(id));
    for key in counted.map(Evacuation::key) {
        expect.push(Expect::at(key.clone(), now.state.get(&key).map(Object::version)));
    }
    Ok((expect, changes))
}

/// Stores a step of a rolling restart.
pub fn of_restart(now: &Situation, step: &RestartStep) -> Result<Changes, ApiError> {
    let (mut expect, mut changes) = replace(now, RollingRestart::key(), Some(&step.restart))?;
    if let Some(evacuation) = &step.evacuation {
        let (more_expect, more_changes) = of_request(now, evacuation)?;
        expect.extend(more_expect);
        changes.extend(more_changes);
    }
    Ok((expect, changes))
}
