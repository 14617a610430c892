//! Deletion and undeletion. Deletion is refused while another object uses this one. Members remove their part as soon
//! as they can; an offline member does so when it returns, so that the object that cut it off can be deleted without
//! it.

use std::collections::BTreeMap;

use seedbed_kinds::follow_up::{FOLLOW_UP, FollowUp};
use serde_json::Value;

use super::messages::Messages;
use super::{ApiRequest, Refusal, guard};
use crate::change::unchanged;
use crate::diff::declared_configs::DeclaredConfigs;
use crate::open_apply::interrupted;
use crate::rules::{ownership, references};
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::data::{KeptRecord, copy_of};
use seedbed_kinds::{self as kinds, Kind, Resource as _, Scope};
use seedbed_model::{Change, Command, Key, Object, Phase, Placement, Stage, suggest};

/// Starts the deletion of an object.
///
/// # Errors
/// LXD's refusals; see `messages`.
pub fn delete(request: &ApiRequest<'_>) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let messages = Messages::of(kind, request.key);
    // The default group of the cluster exists without a record.
    let is_implicit = kind.is_permanent(request.key) && kind.scope() == Scope::Cluster;
    let missing = || if is_implicit { messages.undeletable() } else { messages.not_found() };
    let stored = request.state.get(request.key).ok_or_else(missing)?;
    if kind.is_permanent(request.key) {
        return Err(messages.undeletable());
    }
    if stored.management.protect {
        return Err(messages.protected());
    }
    if stored.phase == Phase::Deleting {
        return Err(messages.being_removed());
    }
    let mut changes = Vec::new();
    let mut users =
        references::users(std::slice::from_ref(request.key), request.state).remove(request.key).unwrap_or_default();
    // The companion is deleted together with its object, even if it has other users.
    if let Some(companion) = kind.companion(request.key) {
        users.retain(|user| *user != companion);
        let own = request.state.get(&companion);
        if let Some(own) = own.filter(|own| users.is_empty() && own.management.protect) {
            return Err(Messages::of(guard::kind_of(&own.key)?, &own.key).protected());
        }
        changes.extend(own.map(|own| Change::Delete { key: own.key.clone() }));
    }
    // A certificate loses its access to a deleted project, so a later one of the name is closed to it.
    for certificate in request.state.of_kind(Certificate::KIND) {
        let named = users.extract_if(.., |user| *user == certificate.key);
        changes.extend(named.map(|_| without_project(certificate, &request.key.name)));
    }
    if !users.is_empty() && kinds::project_of(request.key).is_some() {
        return Err(messages.not_empty("removed").hinting(format!("still in it: {}", joined(&users))));
    }
    if !users.is_empty() {
        return Err(messages.in_use(&users));
    }
    if let Some(id) = KeptRecord::in_pool(request.key, request.state).map(|it| it.id()) {
        let text = format!("{} has the kept data {id}", request.key);
        return Err(Refusal::new(409, text).hinting(format!("to give that up: {}", suggest!("kept delete {}", id))));
    }
    if let Some((cause, hint)) = ownership::removal_obstacle(request.key, request.state) {
        return Err(Refusal::new(409, cause).hinting(hint));
    }
    let released = ownership::released(request.key, request.state).into_iter();
    changes.extend(released.map(|(object, management)| Change::Put(ownership::with_management(object, management))));
    // To delete the copy of a volume cancels its move.
    let mut originals = request.state.of_kind(request.key.kind.as_str()).filter(|_| FollowUp::is_open(&stored.spec));
    changes.extend(
        originals.find(|it| copy_of(it, request.state).is_some_and(|copy| copy.key == stored.key)).map(staying),
    );
    changes.extend(interrupted::hold_next_waves(stored, request.state));
    changes.push(Change::Delete { key: request.key.clone() });
    Ok(request.command(changes, Vec::new()))
}

/// The change of a volume whose move is cancelled.
pub(super) fn staying(volume: &Object) -> Change {
    let mut put = unchanged(volume);
    put.spec.0.remove(FOLLOW_UP);
    Change::Put(put)
}

fn without_project(certificate: &Object, project: &str) -> Change {
    let mut put = unchanged(certificate);
    if let Some(Value::Array(projects)) = put.spec.0.get_mut("projects") {
        projects.retain(|name| name != project);
    }
    put.references = kinds::references(&put.key, &put.spec);
    Change::Put(put)
}

/// Cancels a deletion. Parts that members have removed already are created again.
///
/// # Errors
/// When the object is not being deleted, and when a member has dropped member-specific keys that are stored nowhere
/// else.
pub fn undelete(request: &ApiRequest<'_>) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let stored = request.state.get(request.key).ok_or_else(|| Messages::of(kind, request.key).not_found())?;
    if stored.phase != Phase::Deleting {
        return Err(Refusal::new(409, format!("{} is not being removed", request.key)));
    }
    if stored.placement_policy.is_chosen() {
        return undelete_where_it_is(request, kind, stored);
    }
    let remembered = DeclaredConfigs::read(stored.applied.as_ref());
    let mut placements = BTreeMap::new();
    for member in request.members() {
        let own = match stored.placements.get(&member) {
            Some(held) => held.config.clone(),
            None => remembered.own(&member),
        };
        let is_forgotten = !stored.placements.contains_key(&member) && own.is_empty();
        if is_forgotten
            && let Some(name) = stored.placements.values().find_map(|held| declared_key(kind, request.key, held))
        {
            let key = request.key;
            let text =
                format!("{member} has removed its part of {key}, and its own keys (`{name}`) are no longer known");
            return Err(Refusal::new(409, text).hinting("wait until the deletion has finished, and create it again"));
        }
        placements.insert(member, own);
    }
    guard::validate(request, kind, &stored.spec, &placements)?;
    Ok(request.command(vec![request.put(kind, Stage::Live, stored.spec.clone(), placements)], Vec::new()))
}

/// An object with chosen members stays on those that still have a part of it: it must not appear on others.
fn undelete_where_it_is(request: &ApiRequest<'_>, kind: &dyn Kind, stored: &Object) -> Result<Command, Refusal> {
    let placements = stored.member_configs();
    if placements.is_empty() {
        let text = format!("{} has moved, and its last member is still removing it", request.key);
        return Err(Refusal::new(409, text).hinting("wait until the deletion has finished, and create it again"));
    }
    guard::validate(request, kind, &stored.spec, &placements)?;
    Ok(request.command(vec![request.put(kind, Stage::Live, stored.spec.clone(), placements)], Vec::new()))
}

/// A declared member-specific key that the member would not choose again by itself.
fn declared_key(kind: &dyn Kind, key: &Key, held: &Placement) -> Option<String> {
    let chosen = kind.handling().chosen_by_members;
    kind.declared_config(&key.name, &held.config).0.into_keys().find(|name| !chosen.contains(&name.as_str()))
}

fn joined(keys: &[Key]) -> String {
    keys.iter().map(Key::to_string).collect::<Vec<_>>().join(", ")
}
