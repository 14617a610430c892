//! What goes into the backup of an instance or a volume.

use seedbed_kinds::secrets::MarkedValues;
use serde_json::{Value, json};

use super::index::{BackupType, DESCRIPTION, INDEX};
use crate::instances::runtime;
use crate::instances::view::View;
use crate::volumes;
use seedbed_api::ApiError;
use seedbed_host::VolumeId;
use seedbed_host::archive::Compressor;
use seedbed_host::transfer::VolumeExport;
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::InstanceSpec;
use seedbed_kinds::project::Project;
use seedbed_kinds::snapshots::WithSnapshots;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{Config, Object, OrderBy as _, ProjectName};
use seedbed_service::cluster::configuration::configuration;
use seedbed_service::error::store_failed;
use seedbed_service::machine::stored;
use seedbed_service::objects::records::{spec_of, typed};
use seedbed_service::objects::view::Usage;
use seedbed_service::server::ServerCore;

/// The compressor that a request names, or else the configuration `key` of the project or of the cluster.
///
/// # Errors
/// 400 when there is none of that name.
pub fn compressor(
    server: &ServerCore,
    project: &ProjectName,
    key: &str,
    requested: &str,
) -> Result<Compressor, ApiError> {
    let own = server.replica.store().get(&Project::key(project.as_str())).map_err(store_failed)?;
    let own = own.map(|project| project.spec.config()).unwrap_or_default();
    let config = configuration(&server.replica, &server.replica.node().name)?.overlaid(&own);
    let name = if requested.is_empty() { config.value(key).unwrap_or("gzip") } else { requested };
    let unknown = || format!("archives are not written with {name:?}: choose gzip, bzip2 or none, here or in {key}");
    Compressor::named(name).ok_or_else(|| ApiError::bad_request(unknown()))
}

/// The backup of an object of this member, whose files are in `volume`. It is not compressed.
///
/// # Errors
/// When the object cannot be read.
pub async fn backup_of(
    server: &ServerCore,
    object: &Object,
    volume: &VolumeId,
    is_alone: bool,
) -> Result<VolumeExport, ApiError> {
    let mut spec: WithSnapshots = typed(object)?;
    spec.snapshots.retain(|_, _| !is_alone);
    let object = &Object { spec: spec_of(&spec)?, ..object.clone() };
    let mut snapshots = Vec::from_iter(spec.snapshots.iter().map(|(name, snapshot)| (name, snapshot.request)));
    snapshots.order_by(|(_, request)| *request);
    let pool = stored(&server.replica.store(), &StoragePool::key(&volume.pool), "Storage pool not found")?;
    let (kind, name, config) = match VolumeName::of(&object.key) {
        Some(volume) => (BackupType::Custom, volume.name, describe_volume(object)?),
        None => (BackupType::Container, object.key.name.as_str(), describe_instance(server, object, &pool).await?),
    };
    let index = json!({
        "name": name,
        "type": kind.word(),
        "backend": pool.spec.text("driver"),
        "pool": volume.pool,
        "snapshots": Vec::from_iter(snapshots.iter().map(|(name, _)| name)),
        "optimized": false,
        "optimized_header": false,
        "config": config,
    });
    let mut texts = vec![(INDEX.into(), yaml(&index)?)];
    if kind == BackupType::Container {
        texts.push((DESCRIPTION.into(), yaml(&config)?));
    }
    Ok(VolumeExport { texts, sections: kind.sections(snapshots.into_iter()), ..VolumeExport::default() })
}

fn describe_volume(volume: &Object) -> Result<Value, ApiError> {
    let shown = volumes::view::show(volume, &Usage::default(), false);
    Ok(json!({"volume": shown, "volume_snapshots": volumes::snapshots::list(volume)?}))
}

/// LXD also wants to hear of the pool, and of the volumes that the files were in.
async fn describe_instance(server: &ServerCore, instance: &Object, pool: &Object) -> Result<Value, ApiError> {
    let known = runtime::one(server, instance).await;
    let view = View::new(&server.replica)?;
    let (mut shown, mut snapshots) = (view.show(instance, &known, false)?, view.snapshots(instance)?);
    // An instance without an image has no architecture, which LXD refuses.
    let all = snapshots.iter_mut().map(|snapshot| &mut snapshot.put).chain([&mut shown.put]);
    for put in all.filter(|put| put.architecture.is_empty()) {
        std::env::consts::ARCH.clone_into(&mut put.architecture);
    }
    let volume = |name: &str, description: &str, config: &Config| {
        json!({
            "name": name, "type": "container", "content_type": "filesystem", "description": description, "config": config,
        })
    };
    let (root, of_snapshots) = (typed::<InstanceSpec>(instance)?.root_volume, volumes::snapshots::list(instance)?);
    let mut shown = json!(shown);
    // LXD and Incus ignore this field.
    MarkedValues::of(instance.clone()).into_iter().for_each(|it| shown["secrets"] = json!(it.names()));
    Ok(json!({
        "container": shown,
        "snapshots": snapshots,
        "pool": {"name": pool.key.name, "driver": pool.spec.text("driver"), "config": {}},
        "volume": volume(&instance.key.name, &root.description, &root.config),
        "volume_snapshots": Vec::from_iter(of_snapshots.iter().map(|it| volume(&it.name, &it.description, &it.config))),
    }))
}

fn yaml(value: &Value) -> Result<String, ApiError> {
    serde_saphyr::to_string(value).map_err(|cause| ApiError::failed(format!("cannot describe the backup: {cause}")))
}
