//! Leaves protection, the rules for copies, holds and owners as they are now. Pure.

use seedbed_kinds::Resource as _;
use seedbed_kinds::data::{self, DataId};
use seedbed_kinds::hold::Hold;
use seedbed_kinds::holders::guards;
use seedbed_kinds::source::SourceKind;
use seedbed_model::{ClusterState, Key, Object, Spec};
use serde_json::Value;

/// Gives the objects of an old `state` the guards that they have in the `present` one.
pub fn keep(state: &mut ClusterState, present: &ClusterState) {
    let holders = data::holders(present);
    let (of_data, others): (Vec<Key>, Vec<Key>) = state.objects.keys().cloned().partition(DataId::applies_to);
    // Profiles go first, because instances inherit from them.
    for key in others.iter().chain(&of_data).filter(|key| seedbed_kinds::of(key).is_some()) {
        let Some(old) = state.get(key) else { continue };
        let now = match DataId::of(old) {
            Some(id) => holders.get(&id).copied(),
            None => present.get(key),
        };
        let Some(guarded) = now.map(|now| guarded(old, now, state, present)).filter(|guarded| guarded != old) else {
            continue;
        };
        state.objects.insert(key.clone(), guarded);
    }
    state.objects.extend(present.of_kind(Hold::KIND).map(|hold| (hold.key.clone(), hold.clone())));
}

fn guarded(old: &Object, now: &Object, state: &ClusterState, present: &ClusterState) -> Object {
    let mut object = old.clone();
    guards::keep_rules(&mut object, state, now, present);
    // Its present profile may be forgotten, so it is judged with the keys that it has inherited.
    let mut flattened = now.clone();
    if DataId::applies_to(&now.key) {
        flattened.spec.set_config(&guards::effective_config(now, &now.spec, present));
    }
    guards::keep_protection(&mut object, &flattened, state);
    keep_expiries(&mut object.spec, &now.spec);
    // A source that is forgotten owns nothing.
    let exists = |source: &String| {
        state.get(&SourceKind::key(source)).is_some() || old.management.source.as_ref() == Some(source)
    };
    object.management.source = now.management.source.clone().filter(exists);
    if object.spec != old.spec {
        object.generation = old.generation.max(now.generation).next();
    }
    object
}

/// Gives each snapshot the expiry that it has `now`, under whichever name.
fn keep_expiries(old: &mut Spec, now: &Spec) {
    const EXPIRY: &str = "expires_at";
    let Some(Value::Object(snapshots)) = old.0.get_mut("snapshots") else { return };
    let Some(Value::Object(present)) = now.0.get("snapshots") else { return };
    for snapshot in snapshots.values_mut().filter_map(Value::as_object_mut) {
        if let Some(same) = present.values().find(|same| same.get("request") == snapshot.get("request")) {
            snapshot.remove(EXPIRY);
            snapshot.extend(same.get(EXPIRY).map(|time| (EXPIRY.to_owned(), time.clone())));
        }
    }
}
