//! Finds the data of earlier objects by its id. A rollback reverses the renames and moves of its applies, and no others.

use std::collections::{BTreeMap, BTreeSet};

use super::prior_state::PriorState;
use crate::kept::roots;
use crate::rules::effective::is_instance;
use crate::succession::with_new_name;
use seedbed_kinds::data::DataId;
use seedbed_kinds::holders;
use seedbed_kinds::instance::service::order;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_model::{ClusterState, Key, MemberName, Object, Phase, suggest};

use seedbed_kinds::custom_volume::VolumeName;

/// Gives each instance and volume of `past` the key that it is to have after the rollback. `holders` has the present object of each
/// id, or the one that would return with its kept data. Returns the objects that cannot follow. With `keeps_chains`, a chain of
/// renames is left as it is, for the planner to refuse as a whole.
pub fn follow(
    past: &mut PriorState,
    holders: &BTreeMap<DataId, &Object>,
    state: &ClusterState,
    keeps_chains: bool,
) -> Vec<RemainingChange> {
    let mut by_id: BTreeMap<DataId, Vec<&Object>> = BTreeMap::new();
    for was in past.objects.values().flatten() {
        DataId::of(was).into_iter().for_each(|id| by_id.entry(id).or_default().push(was));
    }
    let renamed_to: BTreeSet<&Key> = by_id
        .values()
        .flatten()
        .map(|was| (&was.key, past.last_key(&was.key)))
        .filter(|(old, new)| keeps_chains && old.name != new.name)
        .map(|(_, new)| new)
        .collect();
    let (anchored, mut displaced) = (anchored(&by_id, holders, state), Vec::new());
    for (holder, mut all) in by_id.into_iter().filter_map(|(id, all)| Some((*holders.get(&id)?, all))) {
        all.sort_by_key(|was| was.version());
        let reversed =
            all.iter().rev().fold(holder.key.clone(), |now, was| reverse(&was.key, past.last_key(&was.key), now));
        let is_kept = is_kept(holder, state);

        // Users that went back to a name which other data has now would lose their files.
        let is_taken = !is_kept && !renamed_to.contains(&reversed) && has_other_data(&reversed, holder, state);
        let stays = is_kept || anchored.contains(&holder.key) || is_taken && holder.key.location.is_some();
        let key =
            if is_taken || stays && place(&reversed) != place(&holder.key) { holder.key.clone() } else { reversed };
        if stays || is_taken || all.len() > 1 || *past.last_key(&all[0].key) != holder.key {
            displaced.push(DisplacedData {
                earlier: all.iter().map(|was| was.key.clone()).collect(),
                holder,
                key,
                is_kept,
                stays,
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

/// Whether a holder is one that would return with its kept data.
fn is_kept(holder: &Object, state: &ClusterState) -> bool {
    state.get(&holder.key).is_none_or(|it| it.phase == Phase::Deleting || it.uid != holder.uid)
}

fn has_other_data(key: &Key, holder: &Object, state: &ClusterState) -> bool {
    state.get(key).is_some_and(|it| it.phase != Phase::Deleting && DataId::of(it) != DataId::of(holder))
}

/// The holders that do not move back. Kept data returns only on the member that has it, a volume only to a free place,
/// and an instance and its volumes belong on one member.
fn anchored(
    by_id: &BTreeMap<DataId, Vec<&Object>>,
    holders: &BTreeMap<DataId, &Object>,
    state: &ClusterState,
) -> BTreeSet<Key> {
    let mut anchored = BTreeSet::new();
    for (id, all) in by_id {
        let Some((was, holder)) = all.iter().min_by_key(|it| it.version()).zip(holders.get(id)) else { continue };
        let Some((member, _)) = holder.assigned().find(|(member, _)| was.assigned().all(|(then, _)| then != *member))
        else {
            continue;
        };
        let attached = was.assigned().flat_map(|(then, _)| holders::attached_volumes(was, then, state));
        let holder_of = |key: &Key| holders.get(by_id.iter().find(|(_, all)| all.iter().any(|it| it.key == *key))?.0);
        let volumes: Vec<(&Object, Key)> = attached.filter_map(|(key, _)| Some((*holder_of(&key)?, key))).collect();
        let is_barred =
            volumes.iter().any(|(it, key)| it.placements.contains_key(member) && has_other_data(key, it, state));
        let together: Vec<&Object> = volumes
            .iter()
            .map(|(it, _)| *it)
            .chain([*holder])
            .filter(|it| it.placements.contains_key(member))
            .collect();
        let has_root_there = roots::of_version(was, state).is_some_and(|it| it.kept.member == *member);
        if has_root_there || is_barred || together.iter().any(|it| is_kept(it, state)) {
            anchored.extend(together.iter().map(|it| it.key.clone()));
        }
    }
    anchored
}

/// An earlier object with the declaration and the owner of a `holder` that keeps its name.
pub fn declared_as(holder: &Object, was: Object) -> Object {
    // Its earlier source does not declare this name, and would prune it.
    Object { applied: holder.applied.clone(), management: holder.management.clone(), ..was }
}

/// Data that is not where the applies have left it.
struct DisplacedData<'a> {
    /// The keys under which the applies have found it, the first one first.
    earlier: Vec<Key>,
    holder: &'a Object,
    /// Its key after the rollback.
    key: Key,
    is_kept: bool,
    /// Whether it keeps its member.
    stays: bool,
}

impl DisplacedData<'_> {
    fn put_back(&self, was: &Object, past: &mut PriorState, state: &ClusterState) -> Option<RemainingChange> {
        let Self { holder, key, .. } = self;
        let remaining = |why: String| Some(RemainingChange { key: was.key.clone(), why });
        if key.project != was.key.project {
            return remaining(format!("it was moved to {key} since then, and is left unchanged"));
        }
        if has_other_data(key, was, state) || past.object(key).flatten().is_some() && *key != holder.key {
            // The objects of an LXD or Incus have no uids that would tell the kept one from its namesake.
            let data = if self.is_kept || has_other_data(&holder.key, holder, state) {
                format!("kept (see: {})", suggest!("kept list"))
            } else {
                format!("in {}", holder.key)
            };
            return remaining(format!("another object has its name, and its data is {data}"));
        }
        let mut object = Object { key: key.clone(), ..was.clone() };
        holders::inherit(&mut object.spec, was);
        if self.stays || key.location != was.key.location {
            object.placements.clone_from(&holder.placements);
        }
        if key.name != was.key.name && !self.is_kept {
            object = declared_as(holder, object);
        }
        past.set(object);
        if *key != holder.key && !self.is_kept {
            past.objects.entry(holder.key.clone()).or_insert(None);
            past.earlier_keys.insert(holder.key.clone(), key.clone());
        }
        if let Some((member, _)) =
            holder.assigned().find(|(it, _)| self.stays && was.assigned().all(|(then, _)| then != *it))
        {
            return remaining(format!("it stays on {member}, where its data is; to move it back, apply its manifest"));
        }
        let why = format!("it keeps the name {key}");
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

/// Gives the name of `new` to the earlier objects that refer to `old`.
pub fn rename_in_users(past: &mut PriorState, old: &Object, new: &Key, state: &ClusterState) {
    let earlier: BTreeSet<Key> = past.existing().map(|it| it.key.clone()).chain([old.key.clone()]).collect();
    let existed = |key: &Key| earlier.contains(key) || key != new && state.get(key).is_some();
    let renames = BTreeMap::from([(&old.key, new)]);
    for user in past.objects.values_mut().flatten() {
        let is_beside = |member| user.placements.is_empty() || user.placements.contains_key(member);
        if is_instance(new) && user.key.project == new.project {
            if let Some(spec) = order::renamed((&user.key, &user.spec), &renames, &existed) {
                user.spec = spec;
            }
        } else if old.key.location.as_ref().is_none_or(is_beside) {
            *user = with_new_name(user.clone(), (old, new), state);
        }
    }
}
