//! Instances that an evacuation has moved or stopped. The restore of their member undoes that, so neither is a difference.

use std::collections::BTreeMap;

use crate::mapping::instance::{self, STATE};
use crate::snapshot::ServerSnapshot;
use crate::snapshot::members::is_evacuated;
use seedbed_kinds::instance::{LAST_POWER, PowerState};
use seedbed_kinds::records::maintenance::{Evacuation, EvacuationPhase};
use seedbed_model::{ClusterState, Config, Desired, Key, MemberId, MemberName, Revision, Spec};
use seedbed_plan::effective::is_instance;

/// The key in which a server notes the member that an instance was moved from.
const ORIGIN: &str = "volatile.evacuate.origin";

/// The evacuated member to which an instance returns, if it is on another one meanwhile.
pub fn origin(key: &Key, snapshot: &ServerSnapshot) -> Option<MemberName> {
    let origin = MemberName::from(snapshot.objects.get(key)?.shared["config"][ORIGIN].as_str()?);
    (snapshot.is_relocating || is_evacuated(&origin, snapshot)).then_some(origin)
}

/// Whether an instance is stopped on an evacuated member, and starts with the restore of that.
pub fn awaits_restore(key: &Key, snapshot: &ServerSnapshot) -> bool {
    let Some(answer) = snapshot.objects.get(key).filter(|_| is_instance(key)).map(|answers| &answers.shared) else {
        return false;
    };
    instance::power(answer) == Some(PowerState::Stopped)
        && answer["config"][LAST_POWER] == "RUNNING"
        && is_evacuated(&snapshot.location(answer), snapshot)
}

/// Lets declarations name the member that an instance has meanwhile, and gives the state the power that a restore brings back.
pub fn follow(desired: &mut Desired, state: &mut ClusterState, snapshot: &ServerSnapshot) {
    for (key, declared) in desired.objects.iter_mut().filter(|(key, _)| is_instance(key)) {
        let Some(stored) = state.objects.get_mut(key) else { continue };
        let Some(member) = stored.placements.keys().next().cloned() else { continue };
        if let Some(own) = origin(key, snapshot).and_then(|origin| declared.members.remove(&origin)) {
            declared.members.insert(member.clone(), own);
        }
        let stays = declared.members.keys().all(|named| named.is_every() || *named == member);
        if stays && awaits_restore(key, snapshot) && declared.spec.text(STATE) == PowerState::Running.word() {
            stored.spec.0.insert(STATE.to_owned(), PowerState::Running.word().into());
        }
    }
    cordon(state, snapshot);
}

/// Declares the instances of an export as the restore leaves them.
pub fn undo_in_export(desired: &mut Desired, snapshot: &ServerSnapshot) {
    for (key, declared) in &mut desired.objects {
        if let Some(origin) = origin(key, snapshot) {
            declared.members = BTreeMap::from([(origin, Config::default())]);
        }
        if awaits_restore(key, snapshot) {
            declared.spec.0.insert(STATE.to_owned(), PowerState::Running.word().into());
        }
    }
}

/// Adds the records by which the scheduler avoids the evacuated members.
fn cordon(state: &mut ClusterState, snapshot: &ServerSnapshot) {
    let evacuated = snapshot.members.iter().filter(|member| is_evacuated(member, snapshot));
    // All other members have the id 1.
    for (id, member) in (2..).zip(evacuated) {
        state.objects.entry(Key::member(member)).and_modify(|record| record.uid = Revision(id));
        let evacuation = Evacuation {
            member: MemberId(id),
            phase: EvacuationPhase::Evacuated,
            mode: String::new(),
            by: String::new(),
            current: None,
            remaining: 0,
            displaced: Vec::new(),
            error: None,
        };
        let key = Evacuation::key(evacuation.member);
        state.objects.insert(key.clone(), crate::state::record(key, Spec::of(&evacuation).unwrap_or_default()));
    }
}
