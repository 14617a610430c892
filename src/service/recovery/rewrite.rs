//! Makes an old state fit to go on from. Pure.

use std::time::Duration;

use serde_json::{Value, json};

use crate::kinds::Resource as _;
use crate::kinds::instance::Instance;
use crate::kinds::member::id_of;
use crate::kinds::records::confirmation::{AppliedObjects, PendingConfirmation};
use crate::kinds::source::Source;
use crate::kinds::token::Token;
use crate::model::{Change, ClusterState, Command, Key, MemberName, Object, Phase, PlacementPolicy, Timestamp, Write};
use crate::service::cluster::listen::listen_keys;
use crate::service::objects::records;
use crate::store::MemoryState;

/// Sources wait for a person.
const SUSPENDED: Duration = Duration::from_secs(10 * 365 * 24 * 3600);

/// The records of the members that have joined.
pub fn members(state: &ClusterState) -> Vec<&Object> {
    state.of_kind(Key::MEMBER).filter(|member| member.phase == Phase::Created).collect()
}

/// The name in a member's record.
pub fn name_of(member: &Object) -> MemberName {
    MemberName(member.key.name.clone())
}

/// The state after these changes.
pub fn changed(state: ClusterState, changes: Vec<Change>, at: Timestamp) -> ClusterState {
    let (revision, mut memory) = (state.revision, MemoryState::default());
    memory.state = state;
    let write = Write { request: String::new(), at, by: String::new(), origin: None, expect: Vec::new(), changes };
    memory.apply(revision, &Command::Write(write));
    memory.state
}

/// `old` with the members of `present`, under their names and at their addresses. Machines do not go back with a backup:
/// a removed one must not be trusted again, and a new one must not be left to itself.
pub fn with_members_of(old: ClusterState, present: &ClusterState, at: Timestamp) -> ClusterState {
    let changes = renames_and_removals(&members(&old), &members(present));
    let mut state = changed(old, changes, at);
    state.objects.retain(|key, _| key.kind.as_str() != Key::MEMBER);
    state.objects.extend(members(present).into_iter().map(|member| (member.key.clone(), member.clone())));
    let changes = state.objects.values().filter_map(|object| placed_on_all(object, present)).collect();
    changed(state, changes, at)
}

fn renames_and_removals(old: &[&Object], present: &[&Object]) -> Vec<Change> {
    let (mut first, mut then) = (Vec::new(), Vec::new());
    for member in old {
        let is_new = |it: &Object| old.iter().all(|known| id_of(known) != id_of(it));
        let replacement = present.iter().find(|it| it.key == member.key && is_new(it));
        match present.iter().find(|it| id_of(it) == id_of(member)).or(replacement) {
            None => first.push(Change::ForgetMember { member: name_of(member) }),
            Some(same) if same.key == member.key => {}
            // In two steps, because members may have exchanged their names.
            Some(renamed) => {
                let between = MemberName(format!("@{}", id_of(member)));
                first.push(Change::RenameMember { from: name_of(member), to: between.clone() });
                then.push(Change::RenameMember { from: between, to: name_of(renamed) });
            }
        }
    }
    [first, then].concat()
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

/// Cancels all that would delete data or let somebody in: it may have been taken back, or used, in the lost history.
/// Returns what was cancelled, in sentences.
pub fn cancel_open_requests(state: &mut ClusterState, now: Timestamp) -> Vec<String> {
    let mut told = Vec::new();
    if state.objects.remove(&PendingConfirmation::key()).is_some() {
        state.objects.remove(&AppliedObjects::key());
        told.push("The apply that waited to be confirmed is kept.".to_owned());
    }
    if state.of_kind(Token::KIND).next().is_some() {
        state.objects.retain(|key, _| key.kind.as_str() != Token::KIND);
        told.push("All tokens are revoked.".to_owned());
    }
    for object in state.objects.values_mut() {
        if object.key.kind.as_str() == Source::KIND {
            object.spec.0.insert("suspended_until".to_owned(), json!(now.after(SUSPENDED)));
            told.push(format!("{} is suspended until: seedbed source resume {}", object.key, object.key.name));
        } else if matches!(object.placement_policy, PlacementPolicy::One | PlacementPolicy::Fixed) {
            told.extend(keep_data(object));
        }
    }
    told
}

fn keep_data(object: &mut Object) -> Vec<String> {
    let (key, mut told) = (object.key.clone(), Vec::new());
    if object.spec.0.remove("restore").is_some() && !object.has_arrived() {
        told.push(format!("{key} keeps its files: an open request to restore or rebuild it is cancelled."));
    }
    // It may have moved back since: the new member has to confirm its files again before the old one removes its own.
    if object.is_moving() {
        object.generation = object.generation.next();
    }
    if object.phase == Phase::Deleting {
        object.phase = Phase::Created;
        told.push(format!("{key} was being deleted: that is cancelled."));
    }
    if key.kind.as_str() == Instance::KIND && object.spec.0.get("ephemeral") == Some(&Value::Bool(true)) {
        object.spec.0.insert("ephemeral".to_owned(), Value::Bool(false));
        told.push(format!("{key} is no longer ephemeral."));
    }
    told
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Config, Put, Spec, Stage};

    const NOW: Timestamp = Timestamp(1);

    fn put(key: Key, placement_policy: PlacementPolicy, spec: Value, on: &[(&str, &str)]) -> Change {
        let own = |(name, address): &(&str, &str)| {
            (MemberName::from(*name), Config::from([("core.https_address", *address)]))
        };
        let (spec, placements) = (Spec::of(&spec).unwrap(), on.iter().map(own).collect());
        let (stage, references) = (Stage::Live, Default::default());
        Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
    }

    /// Members with these names, addresses and ids, each with an instance of its name.
    fn cluster(members: &[(&str, &str)], ids: &[u64]) -> ClusterState {
        let mut changes = vec![put(Key::server(), PlacementPolicy::Everywhere, json!({}), members)];
        for (member, id) in members.iter().zip(ids) {
            let instance = json!({"ephemeral": true, "restore": {"snapshot": 0, "request": 9}});
            changes.push(put(Key::new(Key::MEMBER, member.0), PlacementPolicy::Record, json!({ "id": id }), &[]));
            changes.push(put(Key::new(Instance::KIND, member.0), PlacementPolicy::One, instance, &[*member]));
        }
        changed(ClusterState::default(), changes, NOW)
    }

    #[test]
    fn members_that_were_renamed_renumbered_removed_or_added_stay_so() {
        let old = cluster(&[("a", "a:1"), ("b", "b:1"), ("c", "c:1")], &[1, 2, 3]);
        let present = cluster(&[("b", "a:2"), ("a", "b:1"), ("d", "d:1")], &[1, 2, 4]);
        let state = with_members_of(old, &present, NOW);
        assert_eq!(members(&state), members(&present));
        assert_eq!(state.objects[&Key::server()].member_configs(), present.objects[&Key::server()].member_configs());
        assert!(state.objects[&Key::new(Instance::KIND, "a")].placements.contains_key("b"));
        assert!(state.objects[&Key::new(Instance::KIND, "c")].is_lost());
    }

    #[test]
    fn nothing_is_left_that_would_delete_data_or_let_somebody_in() {
        let (instance, source) = (Key::new(Instance::KIND, "a"), Key::new(Source::KIND, "site"));
        let gone = [PendingConfirmation::key(), Key::new(Token::KIND, "x")];
        let mut changes = vec![Change::Delete { key: instance.clone() }];
        changes
            .extend(gone.iter().chain([&source]).map(|key| put(key.clone(), PlacementPolicy::Record, json!({}), &[])));
        let mut state = changed(cluster(&[("a", "a:1")], &[1]), changes, NOW);
        assert_eq!(cancel_open_requests(&mut state, NOW).len(), 6);
        assert!(gone.iter().all(|key| state.get(key).is_none()));
        assert_eq!(
            (state.objects[&instance].phase, json!(state.objects[&instance].spec)),
            (Phase::Created, json!({"ephemeral": false}))
        );
        assert!(state.objects[&source].spec.0.contains_key("suspended_until"));
    }
}
