//! Stored objects as clients get them: without secrets, and with the liveness of the members.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::blocking::bulk;
use crate::error::store_failed;
use crate::server::ServerCore;
use seedbed_api::{ApiError, ObjectsReply};
use seedbed_kinds as kinds;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::secrets::{self, SecretValues};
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
fn completed(server: &ServerCore, mut reply: ObjectsReply) -> Result<ObjectsReply, ApiError> {
    // The liveness report is up to 500 ms old: a member may have been removed since.
    let members = server.replica.members()?;
    let is_member = |name: &MemberName| members.iter().any(|member| member.key.name == name.as_str());
    let mut liveness = server.replica.liveness().members;
    liveness.retain(|name, _| is_member(name));
    let mut log_faults = server.replica.log_faults();
    log_faults.retain(|name, _| is_member(name));
    let mut conditions = server.replica.machine_conditions();
    conditions.retain(|name, _| is_member(name));
    let hidden = reply.objects.iter_mut().map(|object| (object.key.to_string(), hide_secrets(object)));
    let hidden = hidden.filter(|(_, keys)| !keys.is_empty()).collect_map();
    Ok(ObjectsReply {
        last_log_index: server.replica.store().last_log_index(),
        liveness,
        offline: server.replica.offline_members().into_iter().filter(is_member).collect(),
        outdated: server.replica.outdated(),
        log_faults,
        conditions,
        hidden,
        ..reply
    })
}

/// Removes the secrets, and the hashes of passwords and tokens. Returns the names of the secrets.
fn hide_secrets(Object { key, spec, applied, management, .. }: &mut Object) -> Vec<String> {
    if kinds::records::is_secret(key.kind.as_str()) {
        *spec = Spec::default();
    }
    // The content that members keep until their wave may hold secrets, and clients do not need it.
    management.waves.iter_mut().flat_map(|it| it.kept.values_mut()).for_each(|kept| *kept = Default::default());
    let hidden = SecretValues::take(key, spec, applied.as_ref()).names();
    applied.iter_mut().for_each(|it| drop(SecretValues::take(key, it, None)));
    hide_in_copies(key, spec);
    [spec]
        .into_iter()
        .chain(applied)
        .for_each(|it| it.0.retain(|field, _| !kinds::is_secret(key.kind.as_str(), field)));
    hidden
}

/// Removes from the snapshots of an instance the keys that it does not show itself: they are secret, or may have been.
fn hide_in_copies(key: &Key, spec: &mut Spec) {
    InstanceTurn::hide_values(spec);
    let names = |spec: &mut Spec| Vec::from_iter(secrets::values(spec).into_iter().map(|(name, _)| name));
    let shown = names(spec);
    secrets::edit_snapshots(spec, &mut |copy| {
        SecretValues::take(key, copy, None);
        names(copy).iter().filter(|name| !shown.contains(name)).for_each(|name| drop(secrets::take(copy, name)));
    });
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
