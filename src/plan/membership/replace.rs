//! What a dead member leaves to its replacement.

use super::put::as_stored;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::member::Members;
use seedbed_kinds::records::maintenance::{Evacuation, EvacuationPhase};
use seedbed_kinds::records::vacancy::Vacancy;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{
    Assignment, Change, ClusterState, CollectMap as _, Config, Expect, Key, MemberName, Object, Phase, PlacementPolicy,
};

/// The place of the member with this record.
pub fn vacancy_of(record: &Object, state: &ClusterState) -> Vacancy {
    let mut settings = record.spec.clone();
    settings.0.retain(|field, _| field != "address" && Members::HANDLING.declared_fields.contains(&field.as_str()));
    let everywhere = state.objects.values().filter(|object| object.placement_policy == PlacementPolicy::Everywhere);
    let keys = everywhere.filter_map(|object| Some((object.key.to_string(), portable_keys(object, &record.key.name)?)));
    let evacuation = Evacuation::of(state, &MemberName(record.key.name.clone()));
    Vacancy {
        settings,
        keys: keys.collect_map(),
        evacuation: evacuation.filter(|it| it.phase == EvacuationPhase::Evacuated),
    }
}

/// The keys of a member that may fit another machine, too.
fn portable_keys(object: &Object, member: &str) -> Option<Config> {
    let mut keys = kinds::of(&object.key)?.declared_config(&object.key.name, &object.placements.get(member)?.config);
    if object.key == Key::server() {
        keys.retain(|key, _| !key.ends_with("_address"));
    }
    Some(keys)
}

/// The part of a join that fills a vacancy: what was lost with the dead member is made anew, without its data.
pub fn inherit(member: &MemberName, state: &ClusterState) -> Vec<(Expect, Change)> {
    let Some(vacancy) = state.get(&Vacancy::key(member)) else { return Vec::new() };
    let mut changes = vec![(Expect::unchanged(vacancy), Change::Forget { key: vacancy.key.clone() })];
    for object in state.objects.values().filter(|object| was_lost_with(object, member)) {
        let of_data = kinds::data::fields_of_data(&object.key);
        let mut put = as_stored(object);
        put.spec.0.retain(|field, _| !of_data.contains(&field.as_str()));
        put.placements.insert(member.clone(), Config::default());
        changes.push((Expect::unchanged(object), Change::Put(put)));
    }
    changes
}

/// Whether an object would be lost with a member. During a move, that depends on where the whole files are.
pub fn has_only_copy(member: &MemberName, object: &Object) -> bool {
    let is_single = matches!(object.placement_policy, PlacementPolicy::One | PlacementPolicy::Fixed);
    let is_arriving = object.is_moving() || matches!(FollowUp::of(&object.spec), Some(FollowUp::Replaces { .. }));
    let is_on_its_way = is_arriving && !object.has_arrived();
    let has_files =
        object.placements.get(member).is_some_and(|it| (it.assignment == Assignment::Withdrawn) == is_on_its_way);
    is_single && object.phase != Phase::Deleting && has_files
}

/// What was only moving there still has its data on another member.
fn was_lost_with(object: &Object, member: &MemberName) -> bool {
    let is_single = matches!(object.placement_policy, PlacementPolicy::One | PlacementPolicy::Fixed);
    is_single && object.is_lost() && !object.is_moving() && object.placements.contains_key(member)
}
