//! Where an instance is. What happens to it now is the business of its member: others forward the request.

use std::time::Duration;

use tokio::time::timeout;

use seedbed_api::ApiError;
use seedbed_kinds::instance::Instance;
use seedbed_model::{MemberName, Object, ProjectName};
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::server::ServerCore;

/// The longest wait for entries that another member has already seen.
const CATCH_UP_MAX: Duration = Duration::from_millis(500);

/// Where an instance is.
pub enum InstanceLocation {
    /// On this member.
    Here(Box<Object>),
    /// On another member, which is to get the request.
    There(MemberName),
}

/// The instance of this name in a project.
pub fn path(project: ProjectName, name: &str) -> ObjectPath {
    ObjectPath::new(&Instance, project, name)
}

/// The member that has an instance; `None` when it was lost together with its member.
pub fn member_of(object: &Object) -> Option<&MemberName> {
    object.assigned().next().map(|(member, _)| member)
}

/// Finds an instance.
///
/// # Errors
/// 404 when there is none, and 409 when its member has left the cluster with it.
pub async fn find(server: &ServerCore, caller: &Caller, path: &ObjectPath) -> Result<InstanceLocation, ApiError> {
    let node = server.replica.node();
    let is_forwarded = matches!(caller, Caller::Forwarded { .. });
    let mut found = path.object(&node.store);
    let is_here = |found: &Result<Object, ApiError>| {
        found.as_ref().is_ok_and(|object| member_of(object).is_some_and(|member| *member == node.name))
    };
    if found.is_err() || is_forwarded && !is_here(&found) {
        // The client, or the forwarding member, may have seen an entry that has not arrived here.
        let _an_old_copy_may_do = timeout(CATCH_UP_MAX, node.store.read_index()).await;
        found = path.object(&node.store);
    }
    let object = found?;
    if let Some(text) = object.recovery_hint() {
        return Err(ApiError::conflict(text));
    }
    match member_of(&object).cloned() {
        Some(member) if member == node.name => Ok(InstanceLocation::Here(Box::new(object))),
        Some(member) if is_forwarded => {
            Err(ApiError::unavailable(format!("{} has just moved to {member}: try again", object.key)))
        }
        Some(member) => Ok(InstanceLocation::There(member)),
        None => Err(ApiError::conflict(format!(
            "{} was lost with its member: delete it, or place it again with a manifest",
            object.key
        ))),
    }
}

/// Refuses what only the member of an instance can do when that is offline. Nobody is to wait for it in vain.
///
/// # Errors
/// 503 with the member.
pub fn require_online(server: &ServerCore, instance: &Object) -> Result<(), ApiError> {
    let me = server.replica.node().name.clone();
    match member_of(instance) {
        Some(member) if *member != me && !server.replica.liveness().is_reachable(member) => {
            Err(server.replica.offline_error(member))
        }
        Some(_) | None => Ok(()),
    }
}
