//! Snapshots of instances and of custom volumes: a request is committed, and the member that has the object carries it out.

pub mod expiry;
pub mod schedule;
pub mod unattended;

use crate::instances::progress::follow;
use crate::instances::view::View;
use seedbed_api::{ApiError, InstanceSnapshotsPost};
use seedbed_host::{DesiredVolume, VolumeId, VolumeKind};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Instance, InstanceSpec, machine_name};
use seedbed_kinds::tables::value::read_expiry_ms;
use seedbed_model::{Key, Timestamp};
use seedbed_plan::read_set;
use seedbed_plan::requests::{self, SnapshotChange};
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::server::ServerCore;

const EXPIRY: &str = "snapshots.expiry";

/// A snapshot that was asked for.
pub struct NewSnapshot {
    /// Its instance or volume.
    pub parent: Key,
    path: ObjectPath,
    name: String,
}

/// Asks for a snapshot, without waiting for it.
///
/// # Errors
/// When it cannot have this name, and when the member of its parent is offline.
pub async fn begin(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    post: &InstanceSnapshotsPost,
) -> Result<NewSnapshot, ApiError> {
    begin_with_expiry(server, caller, path, post, &["snapshots.expiry.manual", EXPIRY]).await
}

/// Unless the request names an expiry, the first of the `expiry_keys` that is set gives it.
async fn begin_with_expiry(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    post: &InstanceSnapshotsPost,
    expiry_keys: &[&str],
) -> Result<NewSnapshot, ApiError> {
    if post.stateful {
        return Err(ApiError::bad_request("the memory of containers cannot be stored: omit --stateful"));
    }
    let object = path.object(&server.replica.store())?;
    let has_profiles = object.key.kind.as_str() == Instance::KIND;
    let config =
        if has_profiles { View::new(&server.replica)?.expanded(&object)?.config } else { object.spec.config() };
    let life_ms =
        expiry_keys.iter().find_map(|key| config.value(key)).and_then(read_expiry_ms).filter(|life_ms| *life_ms > 0);
    let usual = life_ms.and_then(|life_ms| server.replica.now().0.checked_add(life_ms)).map(Timestamp);
    let expires_at = post.expires_at.as_deref().map_or(Ok(usual), moment)?;
    let pattern = config.value("snapshots.pattern");
    let mut name = String::new();
    let decide = |api_request: &requests::ApiRequest<'_>| {
        name =
            if post.name.is_empty() { requests::next_snapshot_name(api_request, pattern) } else { post.name.clone() };
        requests::change_snapshots(api_request, &SnapshotChange::Add { name: name.clone(), expires_at })
    };
    let parent = change::begin(server, caller, path, &read_set::of_snapshots, decide).await?;
    Ok(NewSnapshot { parent, path: path.clone(), name })
}

impl NewSnapshot {
    /// Waits until the member has made it. One that cannot be made now is taken back: a later one would not be what was asked
    /// for.
    ///
    /// # Errors
    /// Why it cannot be made.
    pub async fn finish(&self, server: &ServerCore, caller: &Caller, handle: &OperationHandle) -> Result<(), ApiError> {
        let Err(error) = follow(server, &self.parent, handle).await else { return Ok(()) };
        self.take_back(server, caller, error).await
    }

    /// Whether it is one of an instance, and this member has its files.
    async fn is_made(&self, server: &ServerCore) -> bool {
        let wanted = || {
            let object = self.path.object(&server.replica.store()).ok()?;
            let request = object.spec.read::<InstanceSpec>().ok()?.snapshots.get(&self.name)?.request;
            let all = View::new(&server.replica).ok()?.expanded(&object).ok()?;
            let pool = all.roots().find_map(|root| root.value("pool"))?.to_owned();
            let id = VolumeId { pool, kind: VolumeKind::Container, name: machine_name(&object.key) };
            Some((DesiredVolume { id, uid: object.uid, size: None }, request))
        };
        let Some((root, request)) = wanted() else { return false };
        server.host.volumes.observe(&root).await.ok().flatten().is_some_and(|root| root.fulfilled >= request)
    }

    /// Takes it back after an error, unless it is made: then something else has failed, such as a device.
    ///
    /// # Errors
    /// `error`, with what is left.
    pub async fn take_back(&self, server: &ServerCore, caller: &Caller, error: ApiError) -> Result<(), ApiError> {
        if self.is_made(server).await {
            return Ok(());
        }
        let back = SnapshotChange::Remove { name: self.name.clone() };
        let left = match revise(server, caller, &self.path, &back).await {
            Ok(_) => "no snapshot was made".to_owned(),
            Err(_) => format!("its member tries again; to give up, delete the snapshot {}", self.name),
        };
        Err(ApiError { message: format!("{}; {left}", error.message), ..error })
    }
}

/// Changes or deletes a snapshot, without waiting for the member of its parent. Returns the parent's key.
///
/// # Errors
/// When there is no such snapshot, and when the member of its parent is offline.
pub async fn revise(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    change: &SnapshotChange,
) -> Result<Key, ApiError> {
    change::begin(server, caller, path, &read_set::of_snapshots, |api_request| {
        requests::change_snapshots(api_request, change)
    })
    .await
}

/// Asks for a snapshot to come back, `NAME` or `INSTANCE/NAME`, without waiting for that. Returns the instance's key, and a
/// warning for each address that does not come back.
///
/// # Errors
/// See [`requests::restore_snapshot`].
pub async fn restore(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    snapshot: &str,
    is_disk_only: bool,
) -> Result<(Key, Vec<String>), ApiError> {
    let name = match snapshot.split_once('/') {
        Some((instance, name)) if instance == path.name => name,
        Some(_) => return Err(ApiError::bad_request(format!("{snapshot} is not a snapshot of {}", path.name))),
        None => snapshot,
    };
    let restore = if is_disk_only { requests::restore_root } else { requests::restore_snapshot };
    let mut warnings = Vec::new();
    let decide = |api_request: &requests::ApiRequest<'_>| {
        let command = restore(api_request, name)?;
        warnings = if is_disk_only { Vec::new() } else { requests::restore_warnings(&command, name) };
        Ok(command)
    };
    let key = change::begin(server, caller, path, &read_set::of_snapshots, decide).await?;
    Ok((key, warnings))
}

/// When a snapshot is to be deleted by itself, in RFC 3339; `None` for never, which LXD's clients write as the year 1.
///
/// # Errors
/// When it is no time.
pub fn moment(text: &str) -> Result<Option<Timestamp>, ApiError> {
    if text.is_empty() {
        return Ok(None);
    }
    let unreadable = |cause| ApiError::bad_request(format!("expires_at: {text:?} is not a timestamp: {cause}"));
    let at = text.parse::<jiff::Timestamp>().map_err(unreadable)?;
    Ok(Some(Timestamp(at.as_millisecond())).filter(|at| at.0 > 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_year_1_is_never() {
        assert_eq!((moment(""), moment("0001-01-01T00:00:00Z")), (Ok(None), Ok(None)));
        assert_eq!(moment("1970-01-01T01:00:01+01:00"), Ok(Some(Timestamp(1000))));
        assert_eq!(moment("tomorrow").expect_err("no time").status, 400);
    }
}
