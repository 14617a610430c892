//! Changes of the fields of a member that users may choose.

use seedbed_api::{ApiError, ClusterMemberPut};
use seedbed_model::MemberName;
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::groups::Groups;
use seedbed_service::cluster::members::{check_roles, editable, with_changes};
use seedbed_service::commit::commit_changes;
use seedbed_service::objects::records;
use seedbed_service::server::ServerCore;

/// Replaces these fields with what `edit` makes of them. For `has_read`, see [`check_roles`].
///
/// # Errors
/// Those of `edit`, 404, and for roles, groups or keys that the member cannot have.
pub async fn replace(
    server: &ServerCore,
    caller: &Caller,
    name: &MemberName,
    has_read: bool,
    edit: impl Fn(&ClusterMemberPut) -> Result<ClusterMemberPut, ApiError> + Send + Sync,
) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || {
        let object = server.replica.member(name)?;
        let groups = Groups::read(&server.replica)?;
        let now = editable(&object, &groups)?;
        let new = edit(&now)?;
        check_roles(&server.replica, &object, &new, has_read)?;
        let (own, (mut expect, mut changes)) = groups.assign(&object, new.groups)?;
        let spec = with_changes(&object, ClusterMemberPut { groups: own, ..new })?;
        if spec != object.spec {
            expect.push(records::unchanged(&object));
            changes.push(records::revised(&object, spec, Default::default()));
        }
        Ok((expect, changes))
    })
    .await?;
    Ok(())
}
