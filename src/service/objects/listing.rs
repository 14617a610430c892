//! Stored objects as clients get them: without secrets, and with the liveness of the members.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use crate::blocking::bulk;
use crate::error::store_failed;
use crate::server::ServerCore;
use seedbed_api::{ApiError, ObjectsReply};
use seedbed_kinds as kinds;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_model::{CollectMap as _, Generation, Key, MemberName, Object, ReadSet, Revision, Spec};
use seedbed_reconcile::inherited::lacks_inherited;
use seedbed_store::{ChangesSince, Store};

/// The objects with these keys, or all of them. With `after`, only those that have changed since, if that is still known.
pub fn since(server: &ServerCore, keys: &BTreeSet<Key>, after: Option<Revision>) -> Result<ObjectsReply, ApiError> {
    let store = server.replica.store();
    let changed = after.map(|after| store.changes_among(after, &|key| is_selected(key, keys)));
    let mut reply = match changed.transpose().map_err(store_failed)?.flatten() {
        Some(changed) => changed_objects(changed, after),
        None => all_objects(&store, keys)?,
    };
    // Whoever names an instance waits for it, also for what it inherits.
    for instance in reply.objects.iter_mut().filter(|object| !keys.is_empty() && lacks_inherited(&store, object)) {
        let behind = Generation(instance.generation.0 - 1);
        instance.placements.values_mut().for_each(|placement| placement.observed = behind);
    }
    completed(server, reply)
}

/// All objects, or those with these keys.
fn all_objects(store: &Store, keys: &BTreeSet<Key>) -> Result<ObjectsReply, ApiError> {
    let kinds: BTreeSet<_> = keys.iter().filter(|key| kinds::is_local(key)).map(|key| key.kind.clone()).collect();
    let state = match keys.is_empty() {
        true => store.state(),
        false => store.part(&|_| ReadSet { keys: keys.clone(), kinds: kinds.clone(), ..ReadSet::default() }),
    };
    let state = state.map_err(store_failed)?;
    Ok(ObjectsReply {
        revision: state.revision,
        objects: state.objects.into_values().filter(|object| is_selected(&object.key, keys)).collect(),
        ..ObjectsReply::default()
    })
}

/// A key without a location stands for its namesakes on all members.
fn is_selected(key: &Key, keys: &BTreeSet<Key>) -> bool {
    keys.is_empty() || keys.contains(key) || keys.contains(&key.unlocated())
}

fn changed_objects(changed: ChangesSince, since: Option<Revision>) -> ObjectsReply {
    let mut reply = ObjectsReply { revision: changed.revision, since, ..ObjectsReply::default() };
    for (key, object) in changed.objects {
        match object {
            Some(object) => reply.objects.push(object),
            None => reply.gone.push(key),
        }
    }
    reply
}

/// The objects with these keys, or all of them, as the API shows them.
pub fn stored_objects(server: &ServerCore, keys: &BTreeSet<Key>) -> Result<ObjectsReply, ApiError> {
    completed(server, all_objects(&server.replica.store(), keys)?)
}

/// The objects of a read set, as the API shows them.
pub fn part(server: &ServerCore, read_set: &ReadSet) -> Result<ObjectsReply, ApiError> {
    let state = server.replica.store().part(&|_| read_set.clone()).map_err(store_failed)?;
    let objects = state.objects.into_values().collect();
    completed(server, ObjectsReply { revision: state.revision, objects, ..ObjectsReply::default() })
}

/// The objects without secrets, and with the liveness of the members.
fn completed(server: &ServerCore, reply: ObjectsReply) -> Result<ObjectsReply, ApiError> {
    // The liveness report is up to 500 ms old: a member may have been removed since.
    let members = server.replica.members()?;
    let is_member = |name: &MemberName| members.iter().any(|member| member.key.name == name.as_str());
    let mut liveness = server.replica.liveness().members;
    liveness.retain(|name, _| is_member(name));
    let mut log_faults = server.replica.log_faults();
    log_faults.retain(|name, _| is_member(name));
    let mut conditions = server.replica.machine_conditions();
    conditions.retain(|name, _| is_member(name));
    let hidden = reply.objects.iter().map(|object| (object.key.to_string(), secrets(object)));
    let hidden = hidden.filter(|(_, keys)| !keys.is_empty()).collect_map();
    Ok(ObjectsReply {
        last_log_index: server.replica.store().last_log_index(),
        objects: reply.objects.into_iter().map(without_secrets).map(kinds::format_0::with_old_fields).collect(),
        liveness,
        offline: server.replica.offline_members().into_iter().filter(is_member).collect(),
        outdated: server.replica.outdated(),
        log_faults,
        conditions,
        hidden,
        ..reply
    })
}

fn secrets(object: &Object) -> Vec<String> {
    let keys = object.spec.config_entries().map(|(key, _)| key);
    let named = keys.filter(|key| kinds::is_secret(object.key.kind.as_str(), key));
    let marked = named.chain(object.applied.iter().flat_map(kinds::secrets::marked)).map(str::to_owned);
    marked.chain(kinds::secrets::of_files(&object.spec)).collect::<BTreeSet<_>>().into_iter().collect()
}

/// The object without secrets, and without hashes of passwords and tokens.
fn without_secrets(mut object: Object) -> Object {
    let kind = object.key.kind.clone();
    if kinds::records::is_secret(kind.as_str()) {
        object.spec = Default::default();
    }
    // The content that members keep until their wave may hold secrets, and clients do not need it.
    let kept = object.management.waves.as_mut().map(|waves| waves.kept.values_mut()).into_iter().flatten();
    kept.for_each(|kept| *kept = Default::default());
    let secret = |key: &str| kinds::is_secret(kind.as_str(), key);
    let marked: Vec<String> = object.applied.iter().flat_map(kinds::secrets::marked).map(str::to_owned).collect();
    for spec in [Some(&mut object.spec), object.applied.as_mut()].into_iter().flatten() {
        let of_files: Vec<String> = kinds::secrets::of_files(spec).collect();
        marked.iter().chain(&of_files).for_each(|name| drop(kinds::secrets::take(spec, name)));
        if spec.config_entries().any(|(key, _)| secret(key)) {
            let mut config = spec.config();
            config.retain(|key, _| !secret(key));
            spec.set_config(&config);
        }
        spec.0.retain(|field, _| !secret(field));
    }
    hide_in_copies(&mut object.spec);
    object
}

/// Removes from the snapshots of an instance the keys that it does not show itself: they are secret, or may have been.
fn hide_in_copies(spec: &mut Spec) {
    InstanceTurn::hide_values(spec);
    let Some(Value::Object(mut snapshots)) = spec.0.remove("snapshots") else { return };
    let names =
        |spec: &mut Spec| kinds::secrets::values(spec).into_iter().map(|(name, _)| name).collect::<BTreeSet<_>>();
    let shown = names(spec);
    for content in snapshots.values_mut().filter_map(|it| it.get_mut("instance")?.as_object_mut()) {
        let mut copy = Spec(std::mem::take(content));
        let marked: Vec<String> = kinds::secrets::marked(&copy).map(str::to_owned).collect();
        names(&mut copy).difference(&shown).chain(&marked).for_each(|name| drop(kinds::secrets::take(&mut copy, name)));
        *content = copy.0;
    }
    spec.0.insert("snapshots".to_owned(), snapshots.into());
}

/// [`since`] for a list of keys, without blocking other tasks.
pub fn of_keys(server: &ServerCore, keys: &[Key], after: Option<Revision>) -> Result<ObjectsReply, ApiError> {
    bulk(|| since(server, &keys.iter().cloned().collect(), after))
}

/// Waits at most for `limit` until there is a revision after `after`, and returns the changes since that one.
pub async fn after(
    server: &ServerCore,
    keys: &[Key],
    after: Revision,
    limit: Duration,
) -> Result<ObjectsReply, ApiError> {
    let mut applied = server.replica.store().applied();
    drop(tokio::time::timeout(limit, applied.wait_for(|revision| *revision > after)).await);
    of_keys(server, keys, Some(after))
}
