//! The succession of a failover or a switchover: an instance and its volumes continue from their replicas on the standby.

use seedbed_kinds::data::DataState;
use seedbed_kinds::holders;
use seedbed_kinds::snapshots::RestoreRequest;
use serde_json::Value;

use seedbed_kinds::data::InstanceIdentity;
use seedbed_kinds::data::{KeptData, KeptStage};
use seedbed_kinds::instance::{PowerState, power, with_power};
use seedbed_kinds::replication::{ReplicatedPart, Takeover};
use seedbed_model::{Change, Config, Expect, Key, Management, MemberName, Object, Put, Spec, Timestamp};

use crate::change::unchanged;

/// An object with the replica that it is to begin with.
pub struct ReplicatedObject<'a> {
    /// The instance or the volume.
    pub object: &'a Object,
    /// Its files on the active member.
    pub part: ReplicatedPart,
    /// Its replica.
    pub takeover: Takeover,
}

/// The entry for an instance and then its volumes. Their files on the `active` member become kept data. `power` is the state that
/// the instance is to have, unless it is to keep its own.
pub fn entry(
    all: &[ReplicatedObject<'_>],
    (active, replica_at): (&MemberName, Timestamp),
    power: Option<PowerState>,
) -> (Vec<Expect>, Vec<Change>) {
    let (mut expect, mut changes) = (Vec::new(), Vec::new());
    for it in all {
        let mut put = promoted(it, active);
        if put.key == it.object.key {
            put.spec = as_instance(it.object, put.spec, power);
        } else {
            expect.push(Expect::absent(put.key.clone()));
        }
        expect.push(Expect::unchanged(it.object).unreferred_since(Some(it.object)));
        changes.extend([Change::Forget { key: it.object.key.clone() }, Change::Put(put)]);
    }
    let kept = all.first().map(|ReplicatedObject { object, .. }| KeptData {
        object: object.key.clone(),
        uid: object.uid,
        member: active.clone(),
        parts: all.iter().map(|it| it.part.clone()).collect(),
        at: replica_at,
        stage: KeptStage::Pending,
        bytes: None,
        retirement: None,
    });
    changes.extend(kept.as_ref().map(KeptData::put));
    (expect, changes)
}

/// An object on another member, with its declaration and its owner.
pub fn successor(object: &Object, key: Key, member: &MemberName) -> Put {
    Put {
        key,
        applied: object.applied.clone(),
        management: Some(Management { waves: None, ..object.management.clone() }),
        placements: [(member.clone(), Config::default())].into(),
        ..unchanged(object)
    }
}

fn promoted(ReplicatedObject { object, takeover, .. }: &ReplicatedObject<'_>, from: &MemberName) -> Put {
    let to = &takeover.member;
    let key = Key { location: object.key.location.as_ref().map(|_| to.clone()), ..object.key.clone() };
    let mut put = successor(object, key, to);
    let mut came_from = Takeover::of(object).map(|earlier| earlier.came_from).unwrap_or_default();
    came_from.insert(from.clone());
    came_from.remove(to);
    // A snapshot that is newer than the replica is only in the kept data.
    let is_there = |request: String| takeover.content.snapshots.contains_key(&request);
    DataState::edit(&mut put.spec, |data| {
        data.clear_sources();
        data.takeover = Some(Takeover { came_from, ..takeover.clone() });
        data.restore.take_if(|it| it.snapshot != RestoreRequest::IMAGE && !is_there(it.snapshot.to_string()));
    });
    if let Some(Value::Object(snapshots)) = put.spec.0.get_mut("snapshots") {
        snapshots.retain(|_, snapshot| is_there(snapshot["request"].to_string()));
        if snapshots.is_empty() {
            put.spec.0.remove("snapshots");
        }
    }
    holders::inherit(&mut put.spec, object);
    put
}

/// The instance keeps its MAC addresses, and runs if it ran.
fn as_instance(stored: &Object, mut spec: Spec, power: Option<PowerState>) -> Spec {
    if let Ok(typed) = stored.spec.read() {
        DataState::edit(&mut spec, |data| data.identity = Some(InstanceIdentity::of(stored, &typed)));
    }
    let is_declared =
        stored.applied.as_ref().is_some_and(|declared| declared.text("state") == stored.spec.text("state"));
    let is_left_open = stored.spec.text("state").is_empty() && !power::is_up(stored);
    match power {
        Some(power) => with_power(&spec, power, None),
        None if is_left_open || is_declared && !stored.spec.text("state").is_empty() => spec,
        None => with_power(&spec, power::wanted(stored), None),
    }
}

/// Prepares the spec of an object for a move. If an earlier move has taken it away from the member of its takeover, a return
/// must not make the manifests that name other members ineffective again.
pub(crate) fn forget_earlier_members(stored: &Object, spec: &mut Spec) {
    let has_left = !stored.is_moving() && Takeover::of(stored).is_none();
    if has_left {
        DataState::edit(spec, |data| data.takeover.iter_mut().for_each(|takeover| takeover.came_from.clear()));
    }
}
