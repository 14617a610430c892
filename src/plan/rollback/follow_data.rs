//! Finds the data of earlier objects by its id. A rollback reverses the renames and moves of its applies, and no others.

use std::collections::BTreeMap;

use super::prior_state::PriorState;
use crate::succession::with_new_name;
use seedbed_kinds::data::DataId;
use seedbed_kinds::instance::service::AFTER;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_model::{ClusterState, Key, MemberName, Object, Phase};
use serde_json::Value;

use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data;

/// Gives each instance and volume of `past` the key that it is to have after the rollback. `holders` has the present object of each
/// id, or the one that would return with its kept data. Returns the objects that cannot follow.
pub fn follow(
    past: &mut PriorState,
    holders: &BTreeMap<DataId, &Object>,
    state: &ClusterState,
) -> Vec<RemainingChange> {
    let mut by_id: BTreeMap<DataId, Vec<&Object>> = BTreeMap::new();
    for was in past.objects.values().flatten() {
        DataId::of(was).into_iter().for_each(|id| by_id.entry(id).or_default().push(was));
    }
    let mut displaced = Vec::new();
    for (holder, mut all) in by_id.into_iter().filter_map(|(id, all)| Some((*holders.get(&id)?, all))) {
        all.sort_by_key(|was| was.version());
        let reversed =
            all.iter().rev().fold(holder.key.clone(), |now, was| reverse(&was.key, past.last_key(&was.key), now));
        let is_kept = state.get(&holder.key).is_none_or(|it| it.phase == Phase::Deleting || it.uid != holder.uid);
        // Kept data returns where it is.
        let key = if is_kept && place(&reversed) != place(&holder.key) { holder.key.clone() } else { reversed };
        if is_kept || all.len() > 1 || *past.last_key(&all[0].key) != holder.key {
            displaced.push(DisplacedData {
                earlier: all.iter().map(|was| was.key.clone()).collect(),
                holder,
                key,
                is_kept,
            });
        }
    }
    let mut taken = Vec::new();
    for it in &displaced {
        let all: Vec<Object> = it.earlier.iter().filter_map(|key| past.take(key)).collect();
        taken.extend(all.into_iter().next().map(|first| (it, first)));
    }
    let left = taken.iter().filter_map(|(it, was)| it.put_back(was, past, state)).collect();
    taken
        .iter()
        .filter(|(it, was)| it.key.name != was.key.name)
        .for_each(|(it, was)| rename_in_users(past, was, &it.key, state));
    left
}

/// Data that is not where the applies have left it.
struct DisplacedData<'a> {
    /// The keys under which the applies have found it, the first one first.
    earlier: Vec<Key>,
    holder: &'a Object,
    /// Its key after the rollback.
    key: Key,
    is_kept: bool,
}

impl DisplacedData<'_> {
    fn put_back(&self, was: &Object, past: &mut PriorState, state: &ClusterState) -> Option<RemainingChange> {
        let Self { holder, key, .. } = self;
        let remaining = |why: String| Some(RemainingChange { key: was.key.clone(), why });
        if key.project != was.key.project {
            return remaining(format!("it was moved to {key} since then, and is left unchanged"));
        }
        let is_taken =
            state.get(key).is_some_and(|it| it.phase != Phase::Deleting && DataId::of(it) != DataId::of(was));
        if is_taken || past.object(key).flatten().is_some() && *key != holder.key {
            let data =
                if self.is_kept { "kept (see: seedbed kept list)".to_owned() } else { format!("in {}", holder.key) };
            return remaining(format!("another object has its name, and its data is {data}"));
        }
        let mut object = Object { key: key.clone(), ..was.clone() };
        data::inherit(&mut object.spec, was);
        if self.is_kept || key.location != was.key.location {
            object.placements.clone_from(&holder.placements);
        }
        if key.name != was.key.name && !self.is_kept {
            object.applied.clone_from(&holder.applied);
            // Its earlier source does not declare this name, and would prune it.
            object.management.clone_from(&holder.management);
        }
        past.set(object);
        if *key != holder.key && !self.is_kept {
            past.objects.entry(holder.key.clone()).or_insert(None);
            past.earlier_keys.insert(holder.key.clone(), key.clone());
        }
        let why = format!("it keeps the name {key}, and the keys and devices that were added to it");
        remaining(why).filter(|_| key.name != was.key.name)
    }
}

/// The three-way merge of a key: the name and the member return to what they were, unless they have changed again.
fn reverse(before: &Key, after: &Key, now: Key) -> Key {
    Key {
        name: if now.name == after.name { before.name.clone() } else { now.name },
        location: if now.location == after.location { before.location.clone() } else { now.location },
        ..now
    }
}

fn place(key: &Key) -> (Option<&str>, &Option<MemberName>) {
    (VolumeName::of(key).map(|it| it.pool), &key.location)
}

fn rename_in_users(past: &mut PriorState, old: &Object, new: &Key, state: &ClusterState) {
    for user in past.objects.values_mut().flatten() {
        match &old.key.location {
            Some(member) if user.placements.is_empty() || user.placements.contains_key(member) => {
                *user = with_new_name(user.clone(), (old, new), state);
            }
            None if user.key.project == new.project => {
                let names = user.spec.0.get_mut(AFTER).and_then(Value::as_array_mut).into_iter().flatten();
                names.filter(|name| **name == old.key.name).for_each(|name| *name = new.name.clone().into());
            }
            _ => {}
        }
    }
}
