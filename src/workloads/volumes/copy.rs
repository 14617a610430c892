//! Copies of custom volumes, other names, and moves to other pools and members.

use serde_json::json;

use super::VolumeRequest;
use crate::instances::progress::follow;
use seedbed_api::{ApiError, StorageVolumeSource, StorageVolumesPost};
use seedbed_kinds::snapshots::WithSnapshots;
use seedbed_model::{Key, MemberName, Object, PartialState, Spec, suggest};
use seedbed_plan::requests::{self, ApiRequest, CopiedPart};
use seedbed_plan::{left_by_volume_move, of_left_by_volume_move, read_set};
use seedbed_service::access::caller::Caller;
use seedbed_service::access::scope::AccessScope;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records::{self, typed};
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::plans::moves::stranded_backups;
use seedbed_service::rng::SystemRng;
use seedbed_service::server::ServerCore;

/// Commits the copy that a request asks for, without waiting for its member. Returns its key.
///
/// # Errors
/// When there is no such volume or snapshot, and when the name of the copy is taken.
pub async fn copy(
    server: &ServerCore,
    caller: &Caller,
    new: &VolumeRequest,
    post: &StorageVolumesPost,
) -> Result<Key, ApiError> {
    let StorageVolumeSource { name, pool, project, location, volume_only, refresh, .. } = &post.source;
    if *refresh {
        return Err(ApiError::new(501, "a copy of a volume is not refreshed: delete it, and copy the volume again"));
    }
    let (name, snapshot) = name.split_once('/').map_or((name.as_str(), None), |(of, name)| (of, Some(name)));
    let of = VolumeRequest {
        project: if project.is_empty() { new.project.clone() } else { project.as_str().into() },
        pool: if pool.is_empty() { new.pool.clone() } else { pool.clone() },
        name: name.to_owned(),
        target: if location.is_empty() { new.target.clone() } else { Some(MemberName(location.clone())) },
    };
    let of = of.current(server).await?.object(&server.replica.store())?;
    let WithSnapshots { mut snapshots, rest, .. } = typed(&of)?;
    let (then, part) = match snapshot.map(|name| snapshots.remove(name)) {
        None if *volume_only => (rest, CopiedPart::Alone),
        None => (rest, CopiedPart::WithSnapshots),
        Some(Some(found)) => (found.content, CopiedPart::Snapshot(found.request)),
        Some(None) => return Err(ApiError::not_found("Storage volume snapshot not found")),
    };
    let spec = spec_of(post, &then)?;
    let extent = |key: &Key, known: &PartialState| read_set::of_request(key, &spec, true, known);
    let decide = |request: &ApiRequest<'_>| requests::copy_volume(request, &spec, (&of, part), &mut SystemRng);
    change::begin(server, caller, &destination(server, new, &of)?, &extent, decide).await
}

/// Gives a volume another name in its pool, and waits for its member.
///
/// # Errors
/// See [`requests::rename_volume`].
pub async fn rename(
    server: &ServerCore,
    caller: &Caller,
    from: &ObjectPath,
    to: &VolumeRequest,
) -> Result<(), ApiError> {
    let name = to.path().name;
    let extent = |key: &Key, known: &PartialState| read_set::of_rename(key, &name, known);
    let old = change::begin(server, caller, from, &extent, |request| requests::rename_volume(request, &name)).await?;
    change::wait_until_done(server, &Key { name, ..old }, None).await
}

/// Moves a volume with its snapshots: the members finish that also when nobody waits. A copy that fails is deleted.
/// Returns warnings.
///
/// # Errors
/// See [`requests::movable_volume`]; and why the copy cannot be made.
pub async fn relocate(
    server: &ServerCore,
    caller: &Caller,
    (from, to): (&ObjectPath, &VolumeRequest),
    handle: &OperationHandle,
) -> Result<Vec<String>, ApiError> {
    let store = server.replica.store();
    let of = from.object(&store)?;
    let stranded = match (&of.key.location, &to.target) {
        (Some(old), Some(new)) if old != new => stranded_backups(server, &of, old, new.as_str()).await,
        _ => None,
    };
    let spec = spec_of(&StorageVolumesPost::default(), &of.spec)?;
    let extent = |key: &Key, known: &PartialState| {
        let mut reads = read_set::of_request(key, &spec, true, known);
        reads.extend(read_set::of_removal(&of.key, known));
        reads
    };
    let decide = |request: &ApiRequest<'_>| requests::move_volume(request, &spec, &of.key, &mut SystemRng);
    let key = change::begin(server, caller, &destination(server, to, &of)?, &extent, decide).await?;
    if let Err(error) = follow(server, &key, handle).await {
        let cancel = change::begin(server, caller, from, &read_set::of_removal, requests::cancel_move);
        let left = match error.status != 504 && cancel.await.is_ok() {
            true => format!("{} stays", of.key),
            false => format!("its members continue automatically: see {}", suggest!("status")),
        };
        return Err(ApiError { message: format!("{}; {left}", error.message), ..error });
    }
    change::wait_until_gone(server, &(of.key.clone(), Some(of.uid))).await?;
    change::wait_until_done(server, &key, None).await?;
    // The instances may be in projects that a restricted caller may not see.
    let state =
        store.part(&|_| of_left_by_volume_move()).ok().filter(|_| matches!(caller.scope(), AccessScope::Everything));
    Ok(stranded.into_iter().chain(state.iter().flat_map(|it| left_by_volume_move(&of.key, &key, it))).collect())
}

/// The free place of a copy, which is on the member of the original unless the request names one.
fn destination(server: &ServerCore, new: &VolumeRequest, of: &Object) -> Result<ObjectPath, ApiError> {
    let member = new.target.as_ref().or(of.key.location.as_ref());
    let member = member.ok_or_else(|| ApiError::bad_request("name the member of the copy: --target"))?;
    new.free_on(member, &server.replica.store())
}

/// What the copy has: what the request says wins over what the volume has.
fn spec_of(post: &StorageVolumesPost, of: &Spec) -> Result<Spec, ApiError> {
    let description = if post.description.is_empty() { of.text("description") } else { &post.description };
    records::spec_of(&json!({"config": of.config().overlaid(&post.config), "description": description}))
}
