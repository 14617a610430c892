//! What an earlier membership has left on a machine that joins. Instances keep their identity when they are placed anew,
//! so one that came here later would take its old root for the present one.

use super::leave::stop_all;
use super::preflight::{is_pool, local};
use seedbed_api::joining::JoinPlacement;
use seedbed_host::{ContainerStep, DesiredContainer, Host, HostError};
use seedbed_kinds::storage_pool::joining::set_volumes_aside;
use seedbed_model::{MemberId, MemberName};

/// Sets all volumes in the cluster's pools aside, and forgets the containers. A joiner has no objects, so all of them
/// are leftovers. This is done before the join can be committed, and can be repeated.
pub async fn set_aside(
    host: &Host,
    me: &MemberName,
    id: MemberId,
    placements: &[JoinPlacement],
) -> Result<(), HostError> {
    stop_all(host.containers.as_ref()).await;
    for placement in placements {
        let pool = local(placement, me);
        if is_pool(&pool) {
            set_volumes_aside(host, &pool, id).await?;
        }
    }
    for entry in host.containers.list().await? {
        let container = DesiredContainer::bare(entry.name, entry.uid.unwrap_or_default());
        host.network.reserve(&container.name, &[]).await?;
        host.containers.act(&container, &ContainerStep::Remove).await?;
    }
    Ok(())
}
