//! Copies of custom volumes, other names, and moves to other pools and members.

use serde_json::json;

use super::VolumeRequest;
use crate::instances::progress::follow;
use seedbed_api::{ApiError, StorageVolumeSource, StorageVolumesPost};
use seedbed_kinds::snapshots::WithSnapshots;
use seedbed_model::{Key, MemberName, Object, PartialState, Spec};
use seedbed_plan::lxd::{self, ApiRequest, CopiedPart};
use seedbed_plan::read_set;
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records::{self, typed};
use seedbed_service::operations::handle::OperationHandle;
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
    begin(server, caller, new, &spec_of(post, &then)?, (&of, part), None).await
}

/// Gives a volume another name in its pool, and waits for its member.
///
/// # Errors
/// See [`lxd::rename_volume`].
pub async fn rename(
    server: &ServerCore,
    caller: &Caller,
    from: &ObjectPath,
    to: &VolumeRequest,
) -> Result<(), ApiError> {
    let name = to.path().name;
    let extent = |key: &Key, known: &PartialState| read_set::of_rename(key, &name, known);
    let old = change::begin(server, caller, from, &extent, |request| lxd::rename_volume(request, &name)).await?;
    change::wait_until_done(server, &Key { name, ..old }, None).await
}

/// Moves a volume with its snapshots: it is deleted once its copy is whole. A crash in between leaves both.
///
/// # Errors
/// See [`lxd::movable_volume`]; and why the copy cannot be made.
pub async fn relocate(
    server: &ServerCore,
    caller: &Caller,
    (from, to): (&ObjectPath, &VolumeRequest),
    handle: &OperationHandle,
) -> Result<(), ApiError> {
    let store = server.replica.store();
    let of = from.object(&store)?;
    let spec = spec_of(&StorageVolumesPost::default(), &of.spec)?;
    let key = begin(server, caller, to, &spec, (&of, CopiedPart::WithSnapshots), Some(&of.key)).await?;
    let stays = |error: ApiError| ApiError { message: format!("{}; {} stays", error.message, of.key), ..error };
    follow(server, &key, handle).await.map_err(stays)?;
    let extent = |old: &Key, known: &PartialState| {
        let mut reads = read_set::of_removal(old, known);
        reads.keys.insert(key.clone());
        reads
    };
    change::begin(server, caller, from, &extent, |request| lxd::switch_to_copy(request, &of, &key))
        .await
        .map_err(stays)?;
    change::wait_until_gone(server, &(of.key.clone(), Some(of.uid))).await.map_err(stays)?;
    change::wait_until_done(server, &key, None).await
}

/// Commits a copy. `leaving` is the volume that is deleted afterwards: nothing is copied unless it can be.
async fn begin(
    server: &ServerCore,
    caller: &Caller,
    new: &VolumeRequest,
    spec: &Spec,
    (of, part): (&Object, CopiedPart),
    leaving: Option<&Key>,
) -> Result<Key, ApiError> {
    let member = new.target.as_ref().or(of.key.location.as_ref());
    let member = member.ok_or_else(|| ApiError::bad_request("name the member of the copy: --target"))?;
    let path = new.free_on(member, &server.replica.store())?;
    let extent = |key: &Key, known: &PartialState| {
        let mut reads = read_set::of_request(key, spec, true, known);
        reads.extend(leaving.map(|key| read_set::of_removal(key, known)).unwrap_or_default());
        reads
    };
    let decide = |request: &ApiRequest<'_>| {
        if let Some(key) = leaving {
            lxd::movable_volume(&ApiRequest { key, ..request.clone() })?;
        }
        lxd::copy_volume(request, spec, (of, part), &mut SystemRng)
    };
    change::begin(server, caller, &path, &extent, decide).await
}

/// What the copy has: what the request says wins over what the volume has.
fn spec_of(post: &StorageVolumesPost, of: &Spec) -> Result<Spec, ApiError> {
    let description = if post.description.is_empty() { of.text("description") } else { &post.description };
    records::spec_of(&json!({"config": of.config().overlaid(&post.config), "description": description}))
}
