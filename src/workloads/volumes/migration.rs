//! Copies between members as LXD's client asks for them: as a migration between two servers. It opens an operation at the source,
//! and hands its metadata to the destination as "secrets". Here they only name the volume, and the destination makes a copy as for
//! any other request, with the same checks.

use std::collections::BTreeMap;

use super::VolumeRequest;
use seedbed_api::{ApiError, StorageVolumeSource};
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::replica::Replica;

const CLUSTER: &str = "source_cluster";
const PROJECT: &str = "source_project";
const POOL: &str = "source_pool";
const NAME: &str = "source_name";
const MEMBER: &str = "source_member";

/// The metadata of the operation at the source. `found` is the volume that `volume_request` names.
///
/// # Errors
/// 501 without a cluster: the destination is another server then.
pub fn offer(
    replica: &Replica,
    volume_request: &VolumeRequest,
    found: &ObjectPath,
) -> Result<[(&'static str, String); 5], ApiError> {
    if !replica.is_clustered()? {
        return Err(other_server());
    }
    let VolumeRequest { project, pool, name, .. } = volume_request.clone();
    let member = found.location.as_ref().map(ToString::to_string).unwrap_or_default();
    Ok([(CLUSTER, replica.cluster_id()?), (PROJECT, project.0), (POOL, pool), (NAME, name), (MEMBER, member)])
}

/// The source of a copy for that of a migration.
///
/// # Errors
/// 501 when the volume is not of this cluster.
pub fn as_copy(replica: &Replica, source: &StorageVolumeSource) -> Result<StorageVolumeSource, ApiError> {
    let secret_named = |name: &str| source.secrets.get(name).cloned().ok_or_else(other_server);
    if secret_named(CLUSTER)? != replica.cluster_id()? {
        return Err(other_server());
    }
    let (project, pool, name, location) =
        (secret_named(PROJECT)?, secret_named(POOL)?, secret_named(NAME)?, secret_named(MEMBER)?);
    Ok(StorageVolumeSource {
        kind: "copy".to_owned(),
        project,
        pool,
        name,
        location,
        secrets: BTreeMap::new(),
        ..*source
    })
}

/// The refusal of a migration from or to another server.
pub fn other_server() -> ApiError {
    ApiError::new(
        501,
        "volumes are transferred only within one cluster, in the mode pull: export it, and import it at the other server",
    )
}
