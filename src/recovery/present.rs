//! What a restore takes from the present state. Machines and their disks do not go back with a backup, and nobody who was
//! shut out gets in again. Pure.

use super::rewrite::{changed, members, name_of};
use seedbed_kinds::Resource as _;
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::{Evacuation, Finalization};
use seedbed_kinds::records::vacancy::Vacancy;
use seedbed_kinds::server::TRUST_PASSWORD;
use seedbed_model::{Change, ClusterState, Key, MemberName, Object, Phase, PlacementPolicy, Timestamp};
use seedbed_plan::membership::{redeclared, rename_in_records};
use seedbed_service::cluster::listen::listen_keys;
use seedbed_service::objects::records;

mod data_places;
mod guards;
mod references;

/// The kinds that describe the members.
const OF_MEMBERS: [&str; 4] = [Key::MEMBER, Evacuation::KIND, Vacancy::KIND, Finalization::KIND];

/// `old` with the members of `present`, with instances and volumes where they are, and without what was revoked.
pub fn with_present(old: ClusterState, present: &ClusterState, at: Timestamp) -> ClusterState {
    let mut state = with_present_names(old, present, at);
    state.objects.retain(|key, _| !OF_MEMBERS.contains(&key.kind.as_str()));
    let of_members = present.objects.values().filter(|it| OF_MEMBERS.contains(&it.key.kind.as_str()));
    state.objects.extend(of_members.map(|it| (it.key.clone(), it.clone())));
    state.objects.retain(|key, _| key.kind.as_str() != Certificate::KIND || present.get(key).is_some());
    for object in state.objects.values_mut() {
        if let Some(now) = present.get(&object.key) {
            take_over(object, now);
        }
    }
    data_places::follow(&mut state, present);
    guards::keep(&mut state, present);
    let changes: Vec<Change> = state.objects.values().filter_map(|object| placed_on_all(object, present)).collect();
    changed(state, changes, at)
}

fn take_over(object: &mut Object, now: &Object) {
    if object.key.kind.as_str() == Certificate::KIND {
        object.clone_from(now);
    } else if object.key == Key::server() {
        let mut config = object.spec.config();
        config.remove(TRUST_PASSWORD);
        config.extend(now.spec.config().remove_entry(TRUST_PASSWORD));
        // Without it, the restore would raise the level, which cannot be undone.
        config.extend(now.spec.config().remove_entry("cluster.upgrade").filter(|(_, mode)| mode == "manual"));
        object.spec.set_config(&config);
        // As drift, the old password could be put back.
        if let Some(applied) = &mut object.applied {
            let mut declared = applied.config();
            if declared.value(TRUST_PASSWORD) != config.value(TRUST_PASSWORD)
                && declared.remove(TRUST_PASSWORD).is_some()
            {
                applied.set_config(&declared);
            }
        }
    }
}

/// Forgets the members that have gone, and renames the others: in two steps, because they may have exchanged names.
pub fn with_present_names(mut state: ClusterState, present: &ClusterState, at: Timestamp) -> ClusterState {
    let old: Vec<_> = members(&state).into_iter().map(|member| (id_of(member), name_of(member))).collect();
    let mut second_steps = Vec::new();
    for (id, member) in old {
        match members(present).into_iter().find(|it| id_of(it) == id).map(name_of) {
            None => state = changed(state, vec![Change::ForgetMember { member }], at),
            Some(name) if name == member => {}
            Some(name) => {
                let between = MemberName(format!("renamed-by-restore-{id}"));
                state = renamed(state, member, between.clone(), at);
                second_steps.push((between, name));
            }
        }
    }
    second_steps.into_iter().fold(state, |state, (from, to)| renamed(state, from, to, at))
}

fn renamed(mut state: ClusterState, from: MemberName, to: MemberName, at: Timestamp) -> ClusterState {
    for object in state.objects.values_mut().filter(|object| object.placements.contains_key(&from)) {
        object.applied = redeclared(object, &from, &to).applied;
    }
    let (_, mut changes) = rename_in_records(&from, &to, &state);
    changes.push(Change::RenameMember { from, to });
    changed(state, changes, at)
}

/// The change that gives an object of all members to the new ones, and leaves everybody listening where they do.
fn placed_on_all(object: &Object, present: &ClusterState) -> Option<Change> {
    if object.placement_policy != PlacementPolicy::Everywhere
        || matches!(object.phase, Phase::Pending | Phase::Deleting)
    {
        return None;
    }
    let same = present.get(&object.key).filter(|it| it.uid == object.uid);
    let (mut configs, mut now) = (object.member_configs(), same.map(Object::member_configs).unwrap_or_default());
    for member in present.members() {
        let own_now = now.remove(&member).unwrap_or_default();
        let own = configs.entry(member).or_insert_with(|| own_now.clone());
        if object.key == Key::server() {
            let before = listen_keys(own);
            own.retain(|key, _| !before.contains_key(key));
            own.extend(listen_keys(&own_now).0);
        }
    }
    (configs != object.member_configs()).then(|| records::revised(object, object.spec.clone(), configs))
}
