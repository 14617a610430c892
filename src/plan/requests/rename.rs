//! Renaming: `POST …/NAME`. One entry replaces the object by one with the new name.

use super::messages::Messages;
use super::{ApiRequest, Refusal, guard};
use crate::change::unchanged;
use crate::open_apply::interrupted;
use crate::rules::{references, start_order};
use crate::succession::Succession;
use seedbed_kinds::data::holds_data;
use seedbed_kinds::follow_up::{FOLLOW_UP, InstanceTurn};
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::{self as kinds, Rename};
use seedbed_model::{Change, Command, Key, Object, Phase, ProjectName, Put, Stage};

/// Renames an object.
///
/// Manifests identify objects by name, so the next apply would create a renamed object again. An object of a manifest
/// is therefore not renamed.
///
/// # Errors
/// LXD's refusals.
pub fn rename(request: &ApiRequest<'_>, name: &str) -> Result<Command, Refusal> {
    let kind = guard::kind_of(request.key)?;
    let (messages, spoken) = (Messages::of(kind, request.key), kind.words().spoken);
    if name.is_empty() {
        return Err(Refusal::new(400, "No name provided"));
    }
    match kind.handling().rename {
        Rename::Never => {
            return Err(Refusal::new(501, format!("A {spoken} keeps its name")).hinting("create another"));
        }
        _ if kind.is_permanent(request.key) => return Err(messages.unrenamable()),
        Rename::Alone if guard::is_spread(request) => {
            return Err(Refusal::new(400, format!("Renaming clustered {spoken} not supported")));
        }
        Rename::Alone | Rename::Always | Rename::InBackground(_) => {}
    }
    let stored = request.state.get(request.key).ok_or_else(|| messages.not_found())?;
    check_renamable(stored, &messages)?;
    let to = Key { name: name.to_owned(), ..request.key.clone() };
    if request.state.get(&to).is_some() {
        return Err(Refusal::new(409, format!("A {spoken} named {name:?} already exists")));
    }
    guard::validate_as(request, kind, &to, &stored.spec, &stored.member_configs())?;
    let mut renamed = vec![stored];
    let mut users =
        references::users(std::slice::from_ref(request.key), request.state).remove(request.key).unwrap_or_default();
    if let Some(companion) = kind.companion(request.key) {
        users.retain(|user| *user != companion);
        renamed.extend(request.state.get(&companion));
    }
    match kinds::project_of(request.key) {
        _ if users.is_empty() => {}
        Some(_) => return Err(messages.not_empty("renamed")),
        None => return Err(messages.in_use(&users)),
    }
    let changes = renamed.into_iter().flat_map(|object| replacement(object, request.key, &to)).collect();
    Ok(request.command(changes, Vec::new()))
}

/// Renames an instance. Its record goes at once and nothing of it is removed: the new object names the old one, and its member
/// takes over what that had. The instances that start after it get the new name, unless a source would undo that.
///
/// # Errors
/// LXD's refusals, and that its member is still busy with it or does not answer.
pub fn rename_instance(request: &ApiRequest<'_>, name: &str) -> Result<Command, Refusal> {
    let (kind, stored) = (guard::kind_of(request.key)?, renamable_instance(request)?);
    let to = Key { name: name.to_owned(), ..request.key.clone() };
    if request.state.get(&to).is_some() {
        return Err(Refusal::new(409, format!("Name {name:?} already in use")));
    }
    let succession = Succession { old: stored, new: to.clone() };
    let mut put = succession.by_hand();
    // Its manifest knows it only by its earlier name, so no later apply could end its turn.
    let held = interrupted::hold_next_waves(stored, request.state);
    if !held.is_empty() && InstanceTurn::rebuild_in(&put.spec).is_none() {
        put.spec.0.remove(FOLLOW_UP);
    }
    guard::validate_as(request, kind, &to, &put.spec, &put.placements)?;
    let mut changes = vec![succession.departure(), Change::Put(put)];
    changes.extend(held);
    for (other, mut spec) in start_order::after_renames(&[(request.key, &to)].into(), request.state) {
        let is_undone = other.management.source.is_some() && start_order::is_declared(other);
        if !is_undone && other.key != stored.key {
            let is_held = |change: &mut Change| matches!(change, Change::Put(put) if put.key == other.key);
            if let Some(Change::Put(held)) = changes.extract_if(.., is_held).next() {
                InstanceTurn::of(&held.spec).unwrap_or_default().write(&mut spec);
            }
            changes.push(Change::Put(Put { spec, ..unchanged(other) }));
        }
    }
    Ok(request.command(changes, Vec::new()))
}

/// The instance of a request, if it may leave its name.
pub fn renamable_instance<'a>(request: &ApiRequest<'a>) -> Result<&'a Object, Refusal> {
    let (kind, stored) = guard::at_its_member(request)?;
    if Evacuation::all(request.state).iter().any(|it| it.is_relocating(stored) || it.entry(stored).is_some()) {
        let text = format!("{} is part of an evacuation", request.key);
        return Err(Refusal::new(409, text).hinting("try again once its member is restored"));
    }
    check_renamable(stored, &Messages::of(kind, request.key))?;
    if !stored.has_arrived() || stored.is_moving() {
        let text = format!("{} has a change that is not applied yet", request.key);
        return Err(Refusal::new(409, text).hinting("try again when its member has applied it"));
    }
    Ok(stored)
}

/// Refuses another name for what is protected, not whole, owned by a source, or declared and without data.
pub fn check_renamable(stored: &Object, messages: &Messages<'_>) -> Result<(), Refusal> {
    if stored.management.protect {
        return Err(messages.protected());
    }
    if stored.phase == Phase::Deleting {
        return Err(messages.being_removed());
    }
    if stored.phase == Phase::Pending {
        return Err(messages.update_too_early());
    }
    // A new declaration would not get the data, so this is the way to rename it.
    if holds_data(stored) {
        let Some(source) = &stored.management.source else { return Ok(()) };
        let hint = "rename it in the manifest, and give the earlier name as `renamed_from`";
        return Err(Refusal::new(409, format!("The source {source} declares it under this name")).hinting(hint));
    }
    if kinds::secrets::declaration(stored).is_some() || stored.management.source.is_some() {
        let hint = match kinds::directives::has(&stored.key, kinds::directives::RENAMED_FROM) {
            true => "rename it there, and give the earlier name as `renamed_from`",
            false => "declare the new name there, and then delete this one",
        };
        return Err(Refusal::new(409, "A manifest declares it under this name").hinting(hint));
    }
    Ok(())
}

/// The deletion of the old object and the creation of the new one. Hosts do removals first.
fn replacement(object: &Object, from: &Key, to: &Key) -> [Change; 2] {
    let mut key = object.key.clone();
    if object.key == *from {
        key = to.clone();
    } else {
        key.project = ProjectName::from(to.name.as_str());
    }
    let put = Put {
        references: kinds::references(&key, &object.spec),
        key,
        placement_policy: object.placement_policy,
        stage: Stage::Live,
        spec: object.spec.clone(),
        applied: None,
        management: Some(object.management.clone()),
        placements: object.member_configs(),
    };
    [Change::Delete { key: object.key.clone() }, Change::Put(put)]
}
