//! Custom volumes that begin with another one: copies, and other names.

use super::copy::CopiedPart;
use super::create::create_on;
use super::delete::staying;
use super::messages::Messages;
use super::rename::check_renamable;
use super::snapshots::{read, stored_form};
use super::{ApiRequest, Refusal, guard};
use crate::change::unchanged;
use crate::rules::references;
use crate::succession::Succession;
use seedbed_kinds::data::copy_of;
use seedbed_kinds::follow_up::{FOLLOW_UP, FollowUp};
use seedbed_kinds::storage_volume::{OtherVolume, StorageVolume, StorageVolumeSpec, VolumeOrigin};
use seedbed_kinds::{RemoteVolume, Rng, Transfer};
use seedbed_model::{Change, Command, Expect, Key, Object, Revision, Spec, suggest};

/// Creates a copy of `source`, which has `spec`.
///
/// # Errors
/// LXD's refusals of new volumes, and that the member of the source is still busy with it.
pub fn copy_volume(
    request: &ApiRequest<'_>,
    spec: &Spec,
    (source, part): (&Object, CopiedPart),
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    must_be_settled(source)?;
    guard::require_its_member(request, source)?;
    let snapshot = if let CopiedPart::Snapshot(request) = part { Some(request) } else { None };
    let mut command = create_on(request, spec, None, rng)?;
    let Command::Write(write) = &mut command else { return Ok(command) };
    for change in &mut write.changes {
        let Change::Put(put) = change else { continue };
        let mut new: StorageVolumeSpec = put.spec.read().map_err(|cause| Refusal::new(500, cause.to_string()))?;
        if request.key.location == source.key.location {
            new.data.origin = Some(VolumeOrigin::Copy { of: OtherVolume::of(source), snapshot });
        } else {
            new.data.transfer = Some(Transfer::Copy(RemoteVolume { of: source.key.clone(), uid: source.uid, part }));
        }
        if part == CopiedPart::WithSnapshots {
            new.snapshots = read::<StorageVolumeSpec>(source)?.snapshots;
        }
        put.spec = stored_form(&new)?;
    }
    Ok(command)
}

/// Gives a volume another name in its pool; `name` is that of the new key. Its record goes at once and nothing of it is
/// removed: the new object names the old one, and its member takes over what that had.
///
/// # Errors
/// Those of [`movable_volume`], and that the name is taken or impossible.
pub fn rename_volume(request: &ApiRequest<'_>, name: &str) -> Result<Command, Refusal> {
    let stored = movable_volume(request)?;
    let to = Key { name: name.to_owned(), ..request.key.clone() };
    if request.state.get(&to).is_some() {
        return Err(Refusal::new(409, "Volume by that name already exists"));
    }
    let succession = Succession { old: stored, new: to };
    let put = succession.by_hand();
    guard::validate_as(request, &StorageVolume, &put.key, &put.spec, &put.placements)?;
    Ok(request.command(vec![succession.departure(), Change::Put(put)], Vec::new()))
}

/// Begins to move the volume `from` to the key of the request. `spec` has its description and keys.
///
/// # Errors
/// Those of [`movable_volume`], and LXD's refusals of new volumes.
pub fn move_volume(request: &ApiRequest<'_>, spec: &Spec, from: &Key, rng: &mut dyn Rng) -> Result<Command, Refusal> {
    let succession =
        Succession { old: movable_volume(&ApiRequest { key: from, ..request.clone() })?, new: request.key.clone() };
    // It is checked as a new volume, and relies on the same objects.
    let mut command = create_on(request, spec, None, rng)?;
    if let Command::Write(write) = &mut command {
        write.expect.push(Expect::unchanged(succession.old).unreferred_since(Some(succession.old)));
        write.changes = vec![succession.departure(), Change::Put(succession.by_hand())];
    }
    Ok(command)
}

/// The volume of a request, if it may leave its name or its pool.
///
/// # Errors
/// When it is in use, protected or declared by a manifest, and when its member is busy with it or does not answer.
pub fn movable_volume<'a>(request: &ApiRequest<'a>) -> Result<&'a Object, Refusal> {
    let (kind, stored) = guard::at_its_member(request)?;
    let messages = Messages::of(kind, request.key);
    check_renamable(stored, &messages)?;
    must_be_settled(stored)?;
    if FollowUp::is_open(&stored.spec) || copy_of(stored, request.state).is_some() {
        return Err(Refusal::new(409, format!("{} is being moved", stored.key))
            .hinting(format!("{} shows how far", suggest!("status"))));
    }
    match references::users(std::slice::from_ref(request.key), request.state).remove(request.key) {
        Some(users) => Err(messages.in_use(&users)),
        None => Ok(stored),
    }
}

/// Ends the move of a volume whose `copy` is whole: deletes the volume of the request, if it is still the one with this uid.
/// Profiles may go on naming it, for its copy on another member.
///
/// # Errors
/// While an instance on its member has it, and when the copy has changed since it was read.
pub fn end_move(request: &ApiRequest<'_>, (copy, uid): (&Object, Revision)) -> Result<Command, Refusal> {
    if request.state.get(&copy.key).is_none_or(|now| now.version() != copy.version()) {
        return Err(Refusal::new(409, format!("{} has changed meanwhile", copy.key)));
    }
    let mut put = unchanged(copy);
    put.spec.0.remove(FOLLOW_UP);
    let mut changes = vec![Change::Put(put)];
    let is_replaced =
        |old: &&Object| old.uid == uid && matches!(FollowUp::of(&old.spec), Some(FollowUp::ReplacedBy(_)));
    if let Some(old) = request.state.get(request.key).filter(is_replaced) {
        let mut users =
            references::users(std::slice::from_ref(&old.key), request.state).remove(&old.key).unwrap_or_default();
        users.retain(|user| request.state.get(user).is_some_and(|user| !user.placements.is_empty()));
        if !users.is_empty() {
            return Err(Messages::of(&StorageVolume, &old.key).in_use(&users));
        }
        changes.push(Change::Delete { key: old.key.clone() });
    }
    Ok(request.command(changes, Vec::new()))
}

/// Cancels the move of the volume of a request, and deletes its copy.
///
/// # Errors
/// When the copy is complete.
pub fn cancel_move(request: &ApiRequest<'_>) -> Result<Command, Refusal> {
    let found = request.state.get(request.key).and_then(|old| Some((old, copy_of(old, request.state)?)));
    let ended = || Refusal::new(409, format!("the move of {} can no longer be cancelled", request.key));
    let (old, copy) = found.filter(|(_, copy)| !copy.may_hold_data()).ok_or_else(ended)?;
    Ok(request.command(vec![staying(old), Change::Delete { key: copy.key.clone() }], Vec::new()))
}

fn must_be_settled(volume: &Object) -> Result<(), Refusal> {
    let text = || format!("{} has a change that is not applied yet", volume.key);
    volume
        .has_arrived()
        .then_some(())
        .ok_or_else(|| Refusal::new(409, text()).hinting(format!("{} says why", suggest!("status"))))
}
