//! The entry that renames a member everywhere.

use super::put::as_stored;
use crate::diff::declared_configs::DeclaredConfigs;
use crate::diff::merged_values;
use crate::rollback::history::spec_of;
use seedbed_kinds as kinds;
use seedbed_kinds::data;
use seedbed_kinds::data::{DeletionOrders, KeptData};
use seedbed_kinds::holders;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::vacancy::Vacancy;
use seedbed_kinds::replication::{MEMBERS, Replication};
use seedbed_model::{Change, ClusterState, Expect, Key, MemberName, Object, Phase, Put, suggest};

/// The preconditions and changes that give the member with this record another name.
///
/// # Errors
/// Why it cannot have the name, or not now.
pub fn rename(record: &Object, to: &MemberName, state: &ClusterState) -> Result<(Vec<Expect>, Vec<Change>), String> {
    let from = MemberName(record.key.name.clone());
    check(&from, to, state)?;
    let (mut expect, mut changes) = rename_in_records(&from, to, state);
    expect.push(Expect::unchanged(record).unreferred_since(Some(record)));
    expect.extend([Key::member(to), PendingConfirmation::key()].map(Expect::absent));
    changes.extend(rekeyed(record, Put { key: Key::member(to), ..as_stored(record) }));
    // New generations refuse the writes that were decided with the old name, and would place objects on it again.
    let is_placed =
        |object: &Object| object.phase != Phase::Deleting && object.assigned().any(|(name, _)| *name == from);
    let others = state.objects.values().filter(|object| !has_member_in_id(object, &from));
    for object in others.filter(|object| is_placed(object) || object.key == Key::membership()) {
        expect.push(Expect::unchanged(object));
        changes.push(Change::Put(redeclared(object, &from, to)));
    }
    changes.push(Change::RenameMember { from, to: to.clone() });
    Ok((expect, changes))
}

fn check(from: &MemberName, to: &MemberName, state: &ClusterState) -> Result<(), String> {
    if state.get(&Key::member(to)).is_some() {
        return Err(format!("The cluster already has a member with name: {to}"));
    }
    if state.get(&Vacancy::key(to)).is_some() {
        return Err(format!(
            "{to} is kept for a replacement: to give that up, run `{}`",
            suggest!("cluster remove {}", to)
        ));
    }
    if state.get(&PendingConfirmation::key()).is_some() {
        return Err(format!("an apply may still be rolled back: run `{}` first", suggest!("confirm")));
    }
    for object in state.objects.values() {
        let key = &object.key;
        if object.placements.contains_key(to) {
            return Err(format!(
                "{key} was lost with an earlier member named {to}: delete it, or place it again first"
            ));
        }
        if let Some(it) = Replication::of(object).filter(|it| [&it.active, &it.standby].contains(&from)) {
            return Err(format!("{} is replicated with {from}: unset its `{MEMBERS}` first", it.instance));
        }
        if KeptData::of(object).is_some_and(|it| it.member == *from && it.retirement.is_none()) {
            return Err(format!(
                "{from} has kept data of a failover, which has to be deleted first: see `{}`",
                suggest!("kept list")
            ));
        }
        if object.is_moving() && object.placements.contains_key(from) {
            return Err(format!("{key} is moving: try again when it has arrived"));
        }
    }
    Ok(())
}

/// The object with what was last declared for the member under its new name.
pub fn redeclared(object: &Object, from: &MemberName, to: &MemberName) -> Put {
    let mut declared = DeclaredConfigs::read(object.applied.as_ref());
    for configs in [&mut declared.members, &mut declared.here] {
        if let Some(config) = configs.remove(from) {
            configs.insert(to.clone(), config);
        }
    }
    let mut applied = object.applied.clone();
    if let Some(applied) = &mut applied {
        declared.write(applied);
        merged_values::rename_member(applied, from, to);
    }
    Put { applied, ..as_stored(object) }
}

/// Whether an object has data whose key has the name of this member. Its id must outlast that name.
pub(crate) fn has_member_in_id(object: &Object, member: &MemberName) -> bool {
    object.key.location.as_ref() == Some(member) && object.phase != Phase::Deleting && data::holds_data(object)
}

/// Renames a member in the records that mention it: groups, sources, kept data, orders, and holds on its volumes. Its volumes
/// store their ids.
pub fn rename_in_records(from: &MemberName, to: &MemberName, state: &ClusterState) -> (Vec<Expect>, Vec<Change>) {
    let (mut expect, mut changes) = (Vec::new(), Vec::new());
    for object in state.objects.values() {
        if let Some(put) = with_new_name(object, from, to) {
            expect.push(Expect::unchanged(object));
            changes.extend(rekeyed(object, put));
        }
    }
    (expect, changes)
}

fn with_new_name(object: &Object, from: &MemberName, to: &MemberName) -> Option<Put> {
    if from != to && has_member_in_id(object, from) {
        let mut put = redeclared(object, from, to);
        holders::inherit(&mut put.spec, object);
        return Some(put);
    }
    let mut put = as_stored(object);
    if let Some(mut kept) = KeptData::of(object).filter(|it| it.member == *from) {
        let keys = kept.parts.iter_mut().map(|part| &mut part.key).chain([&mut kept.object]);
        keys.flat_map(|key| &mut key.location).chain([&mut kept.member]).for_each(|member| member.clone_from(to));
        return Some(Put { spec: kept.spec(), ..put });
    }
    let mut orders = DeletionOrders::of(object);
    if orders.iter().any(|order| order.key.location.as_ref() == Some(from)) {
        let locations = orders.iter_mut().flat_map(|order| &mut order.key.location);
        locations.filter(|member| *member == from).for_each(|member| member.clone_from(to));
        return Some(Put { spec: spec_of(&DeletionOrders { orders }), ..put });
    }
    kinds::of(&object.key)?.rename_member(&mut put.key, &mut put.spec, from, to);
    if put.spec == object.spec {
        return None;
    }
    put.references = kinds::references(&put.key, &put.spec);
    Some(put)
}

/// The changes for a put of a record that may have another key. The record keeps its owner and its protection.
fn rekeyed(object: &Object, put: Put) -> Vec<Change> {
    if put.key == object.key {
        return vec![Change::Put(put)];
    }
    let put = Put { applied: object.applied.clone(), management: Some(object.management.clone()), ..put };
    vec![Change::Forget { key: object.key.clone() }, Change::Put(put)]
}
