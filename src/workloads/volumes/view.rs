//! Volumes in the form of LXD's API: custom ones, and the roots of instances.

use super::snapshots;
use crate::instances::place::{self, member_of};
use crate::instances::view::View;
use seedbed_api::{ApiError, StorageVolume, StorageVolumeSnapshot};
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::{Instance, InstanceSpec, RootVolume};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::storage_volume::StorageVolume as Kind;
use seedbed_model::{MemberName, Object, ProjectName};
use seedbed_service::access::scope::AccessScope;
use seedbed_service::error::store_failed;
use seedbed_service::events::rfc3339;
use seedbed_service::machine::stored;
use seedbed_service::objects::address::address;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records::typed;
use seedbed_service::objects::view::Usage;
use seedbed_service::replica::Replica;

/// What LXD calls the member of a server without a cluster.
const ALONE: &str = "none";

/// All volumes of a pool that are in a project, or in any, with their users within `scope`.
///
/// # Errors
/// 404 when there is no such pool or project.
pub fn list(
    replica: &Replica,
    pool: &str,
    project: Option<&ProjectName>,
    scope: &AccessScope,
) -> Result<Vec<StorageVolume>, ApiError> {
    let store = replica.store();
    stored(&store, &StoragePool::key(pool), "Storage pool not found")?;
    let owner = |project: &ProjectName| ObjectPath::new(&Kind, project.clone(), "").key(&store).map(|key| key.project);
    let owner = project.map(owner).transpose()?;
    let mut custom = store.list(Kind::KIND).map_err(store_failed)?;
    custom.retain(|object| {
        let is_in_pool = VolumeName::of(&object.key).is_some_and(|volume| volume.pool == pool);
        is_in_pool && owner.as_ref().is_none_or(|owner| object.key.project == *owner)
    });
    let (usage, is_clustered) = (Usage::of(replica, &custom)?.within(scope), replica.is_clustered()?);
    let mut all = Vec::new();
    for object in &custom {
        let volume = show(object, &usage, is_clustered);
        all.push(volume.clone());
        all.extend(snapshots::list(object)?.into_iter().map(|snapshot| snapshot_of(&volume, snapshot)));
    }
    all.extend(roots(replica, pool, project)?);
    Ok(all)
}

/// One custom volume.
pub fn show(object: &Object, usage: &Usage, is_clustered: bool) -> StorageVolume {
    let name = VolumeName::of(&object.key).map_or(object.key.name.as_str(), |volume| volume.name);
    StorageVolume {
        config: object.spec.config(),
        description: object.spec.text("description").to_owned(),
        used_by: usage.paths(&object.key),
        ..bare("custom", name, object, object.key.location.as_ref().filter(|_| is_clustered))
    }
}

/// LXD lists snapshots among the volumes, as `VOLUME/SNAPSHOT`.
fn snapshot_of(volume: &StorageVolume, snapshot: StorageVolumeSnapshot) -> StorageVolume {
    let StorageVolumeSnapshot { name, description, config, created_at, .. } = snapshot;
    let name = format!("{}/{name}", volume.name);
    StorageVolume { name, description, config, created_at, used_by: Vec::new(), ..volume.clone() }
}

fn bare(kind: &str, name: &str, object: &Object, member: Option<&MemberName>) -> StorageVolume {
    StorageVolume {
        name: name.to_owned(),
        kind: kind.to_owned(),
        location: member.map_or(ALONE, MemberName::as_str).to_owned(),
        content_type: "filesystem".to_owned(),
        project: object.key.project.0.clone(),
        created_at: rfc3339(object.created_at),
        ..StorageVolume::default()
    }
}

/// The roots of instances in a pool, with their snapshots.
fn roots(replica: &Replica, pool: &str, project: Option<&ProjectName>) -> Result<Vec<StorageVolume>, ApiError> {
    let store = replica.store();
    // An instance belongs to the project that it was made in, whatever that shares with others.
    let owner = |project: &ProjectName| place::path(project.clone(), "").key(&store).map(|key| key.project);
    let owner = project.map(owner).transpose()?;
    let mut instances = store.list(Instance::KIND).map_err(store_failed)?;
    instances.retain(|instance| owner.as_ref().is_none_or(|owner| instance.key.project == *owner));
    let (view, is_clustered) = (View::new(replica)?, replica.is_clustered()?);
    let mut roots = Vec::new();
    for instance in &instances {
        let Some(volume) = root_of(&view, instance, pool, is_clustered)? else { continue };
        roots.push(volume.clone());
        roots.extend(snapshots::list(instance)?.into_iter().map(|snapshot| snapshot_of(&volume, snapshot)));
    }
    Ok(roots)
}

/// The root of an instance; `None` when it is not in this pool.
///
/// # Errors
/// When the instance cannot be read.
pub fn root_of(
    view: &View,
    instance: &Object,
    pool: &str,
    is_clustered: bool,
) -> Result<Option<StorageVolume>, ApiError> {
    let expanded = view.expanded(instance)?;
    let Some(disk) = expanded.roots().find(|root| root.value("pool") == Some(pool)) else { return Ok(None) };
    let RootVolume { description, mut config } = typed::<InstanceSpec>(instance)?.root_volume;
    config.extend(disk.value("size").map(|size| ("size".to_owned(), size.to_owned())));
    Ok(Some(StorageVolume {
        config,
        description,
        used_by: address(&instance.key).into_iter().collect(),
        ..bare("container", &instance.key.name, instance, member_of(instance).filter(|_| is_clustered))
    }))
}
