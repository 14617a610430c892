//! Commits the changes of cluster groups that [`Groups`] decides.

use seedbed_api::{ApiError, ClusterGroupPut};
use seedbed_kinds::cluster_group;
use seedbed_model::ProjectName;
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::groups::Groups;
use seedbed_service::commit::commit_changes;
use seedbed_service::error::store_failed;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::server::ServerCore;

/// Creates a group.
///
/// # Errors
/// See [`Groups::create`].
pub async fn create(server: &ServerCore, caller: &Caller, name: &str, put: ClusterGroupPut) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || Groups::read(&server.replica)?.create(name, put.clone())).await?;
    Ok(())
}

/// Replaces a group with what `edit` makes of it.
///
/// # Errors
/// Those of `edit` and of [`Groups::replace`].
pub async fn replace(
    server: &ServerCore,
    caller: &Caller,
    name: &str,
    edit: impl Fn(&ClusterGroupPut) -> Result<ClusterGroupPut, ApiError> + Send + Sync,
) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || {
        let groups = Groups::read(&server.replica)?;
        let now = groups.show(name)?.put;
        let put = edit(&now)?;
        groups.replace(name, put)
    })
    .await?;
    Ok(())
}

/// Renames a group.
///
/// # Errors
/// See [`Groups::rename`].
pub async fn rename(server: &ServerCore, caller: &Caller, name: &str, new: &str) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || Groups::read(&server.replica)?.rename(name, new)).await?;
    Ok(())
}

/// Deletes a group.
///
/// # Errors
/// When it is missing, or has members.
pub async fn remove(server: &ServerCore, caller: &Caller, name: &str) -> Result<(), ApiError> {
    // Another member may have just added one to the group.
    server.replica.store().read_index().await.map_err(store_failed)?;
    Groups::read(&server.replica)?.must_be_empty(name)?;
    let path = ObjectPath::new(&cluster_group::ClusterGroup, ProjectName::default(), name);
    change::delete(server, caller, &path).await?;
    Ok(())
}
