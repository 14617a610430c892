//! Snapshots of custom volumes. [`crate::snapshots`] makes, renames and deletes them.
//! A restore brings back the files alone, as in LXD.

use serde::Deserialize as _;

use crate::instances::place::member_of;
use crate::instances::view::View;
use crate::snapshots::revise;
use seedbed_api::{ApiError, NEVER, StorageVolumeSnapshot};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::power::is_up;
use seedbed_kinds::instance::{Instance, RootVolume};
use seedbed_kinds::snapshots::{SnapshotRecord, WithSnapshots};
use seedbed_kinds::{Resource as _, effective_key_of};
use seedbed_model::{Key, Object, OrderBy as _};
use seedbed_plan::requests::SnapshotChange;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::events::rfc3339;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records::typed;
use seedbed_service::server::ServerCore;

/// The snapshots of a custom volume or of the root of an instance, the oldest first.
///
/// # Errors
/// When the volume cannot be read.
pub fn list(volume: &Object) -> Result<Vec<StorageVolumeSnapshot>, ApiError> {
    let mut all: Vec<(String, SnapshotRecord)> = typed::<WithSnapshots>(volume)?.snapshots.into_iter().collect();
    all.order_by(|(_, snapshot)| snapshot.request);
    Ok(all.into_iter().map(show).collect())
}

/// Brings back the files of a snapshot, and waits for that. What cannot be done now is taken back: done later, it would
/// destroy what was written in between.
///
/// # Errors
/// When there is no such snapshot, when a container runs with the volume, and when its member is offline.
pub async fn restore(server: &ServerCore, caller: &Caller, path: &ObjectPath, name: &str) -> Result<(), ApiError> {
    refuse_if_mounted(server, &path.object(&server.replica.store())?)?;
    let key = revise(server, caller, path, &SnapshotChange::RestoreFiles { name: name.to_owned() }).await?;
    let Err(error) = change::wait_until_done(server, &key, None).await else { return Ok(()) };
    // Its member is still copying, and goes on.
    if error.status == 504 {
        return Err(error);
    }
    let left = match revise(server, caller, path, &SnapshotChange::CancelRestore).await {
        Ok(_) => "it is not tried again".to_owned(),
        Err(_) => format!("its member tries again; to give up, delete the snapshot {name}"),
    };
    Err(ApiError { message: format!("{}; {left}", error.message), ..error })
}

/// Refuses a volume that a container runs with, as far as its member has reported that.
fn refuse_if_mounted(server: &ServerCore, volume: &Object) -> Result<(), ApiError> {
    let (store, view) = (server.replica.store(), View::new(&server.replica)?);
    let instances = store.list(Instance::KIND).map_err(store_failed)?;
    for instance in instances.iter().filter(|it| is_up(it) && member_of(it) == volume.key.location.as_ref()) {
        let devices = view.expanded(instance)?.devices;
        for attached in devices.values().filter_map(|device| VolumeName::attached(|key| device.value(key))) {
            let key = effective_key_of(&attached.key(&instance.key.project), |key: &Key| store.get(key));
            if key.map_err(store_failed)? == volume.key.unlocated() {
                let text =
                    format!("Cannot restore custom volume used by running instances: stop {} first", instance.key);
                return Err(ApiError::bad_request(text));
            }
        }
    }
    Ok(())
}

fn show((name, snapshot): (String, SnapshotRecord)) -> StorageVolumeSnapshot {
    let content = &snapshot.content;
    let RootVolume { description, config } = match content.0.get("instance") {
        Some(then) => RootVolume::deserialize(&then[RootVolume::FIELD]).unwrap_or_default(),
        None => RootVolume { description: content.text("description").to_owned(), config: content.config() },
    };
    StorageVolumeSnapshot {
        name,
        description,
        config,
        content_type: "filesystem".to_owned(),
        created_at: rfc3339(snapshot.created_at),
        expires_at: Some(snapshot.expires_at.map_or_else(|| NEVER.to_owned(), rfc3339)),
    }
}
