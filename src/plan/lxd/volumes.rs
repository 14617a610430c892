//! Custom volumes that begin with another one: copies, and other names.

use super::copy::CopiedPart;
use super::create::create_on;
use super::messages::Messages;
use super::rename::{check_renamable, replacement};
use super::snapshots::{read, stored_form};
use super::{ApiRequest, Refusal, guard};
use crate::change::unchanged;
use crate::rules::references;
use seedbed_kinds::follow_up::{FOLLOW_UP, FollowUp};
use seedbed_kinds::storage_volume::{OtherVolume, StorageVolume, StorageVolumeSpec, VolumeOrigin};
use seedbed_kinds::{RemoteVolume, Rng, Transfer};
use seedbed_model::{Change, Command, Key, Object, Phase, Revision, Spec};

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
            new.origin = Some(VolumeOrigin::Copy { of: OtherVolume::of(source), snapshot });
        } else {
            new.transfer = Some(Transfer::Copy(RemoteVolume { of: source.key.clone(), uid: source.uid, part }));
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
    let origin = Some(VolumeOrigin::Renamed { from: OtherVolume::of(stored) });
    let mut spec = stored_form(&StorageVolumeSpec { origin, transfer: None, ..read(stored)? })?;
    guard::validate_as(request, &StorageVolume, &to, &spec, &stored.member_configs())?;
    seedbed_kinds::data::inherit(&mut spec, stored);
    let [_, put] = replacement(&Object { spec, ..stored.clone() }, request.key, &to);
    Ok(request.command(vec![Change::Forget { key: request.key.clone() }, put], Vec::new()))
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

/// Ends a move by hand: the volume of the request, which is still as it was `read`, passes its id on to its whole `copy`, and is deleted.
///
/// # Errors
/// When one of both has changed, or the volume is in use.
pub fn switch_to_copy(request: &ApiRequest<'_>, read: &Object, copy: &Key) -> Result<Command, Refusal> {
    let old = movable_volume(request)?;
    let is_whole = |it: &&Object| it.has_arrived() && it.phase != Phase::Deleting && old.version() == read.version();
    let changed = || Refusal::new(409, format!("the volume or its copy {copy} was changed during the move"));
    let mut put = unchanged(request.state.get(copy).filter(is_whole).ok_or_else(changed)?);
    seedbed_kinds::data::inherit(&mut put.spec, old);
    Ok(request.command(vec![Change::Put(put), Change::Delete { key: old.key.clone() }], Vec::new()))
}

fn must_be_settled(volume: &Object) -> Result<(), Refusal> {
    let text = || format!("{} has a change that is not applied yet", volume.key);
    volume.has_arrived().then_some(()).ok_or_else(|| Refusal::new(409, text()).hinting("seedbed status says why"))
}
