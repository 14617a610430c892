//! Rebuilds: an instance keeps its configuration, addresses, volumes and snapshots, and gets a new root.

use super::runtime::{self, RuntimeState};
use super::view::View;
use super::{base_image, create, progress};
use crate::images::pull::remote_of;
use seedbed_api::{ApiError, InstanceSource, SourceType};
use seedbed_host::{Power, RemoteImage};
use seedbed_kinds::instance::{IMAGE_KEYS, InstanceSpec, rebuilt_config};
use seedbed_kinds::snapshots::RestoreRequest;
use seedbed_model::{Config, Object, Phase, ReadSet, ReasonCode};
use seedbed_plan::AcceptedLosses;
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::{Changes, commit_changes, commit_losing};
use seedbed_service::error::store_failed;
use seedbed_service::objects::records::{self, typed};
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::server::ServerCore;

/// Refuses to replace the root of an instance of this member that runs or is protected.
///
/// # Errors
/// Which of these it is.
pub async fn check(server: &ServerCore, instance: &Object) -> Result<(), ApiError> {
    records::not_protected(instance)?;
    if View::new(&server.replica)?.is_protected(instance)? {
        return Err(ApiError::new(403, "Instance is protected: set security.protection.delete to false first"));
    }
    match runtime::one(server, instance).await {
        RuntimeState::Now(now) if now.power == Power::Stopped => Ok(()),
        RuntimeState::Now(_) | RuntimeState::Unknown => {
            Err(ApiError::bad_request("Instance must be stopped to be rebuilt"))
        }
    }
}

/// Gives a [checked](check) instance a new root. The old one stays until the new one is whole.
///
/// # Errors
/// Why the image cannot be had or unpacked; 409 when the instance has changed since it was checked.
pub async fn rebuild(
    server: &ServerCore,
    caller: &Caller,
    instance: &Object,
    (source, secret): (&InstanceSource, &str),
    handle: &OperationHandle,
) -> Result<(), ApiError> {
    let (key, store, before) = (&instance.key, server.replica.store(), typed::<InstanceSpec>(instance)?);
    let image = image_of(server, caller, instance, (source, secret), handle).await?;
    let mut restore = None;
    let decide = || {
        let state =
            store.part(&|_| ReadSet { keys: [key.clone()].into(), ..ReadSet::default() }).map_err(store_failed)?;
        let now = state.get(key).filter(|now| now.version() == instance.version() && now.phase != Phase::Deleting);
        let now = now.ok_or_else(|| ApiError::conflict(format!("{key} has changed meanwhile: try again")))?;
        restore = Some(RestoreRequest { snapshot: RestoreRequest::IMAGE, request: state.revision });
        let fingerprint = image.as_ref().map_or("", |image| &image.key.name);
        with_root(now, fingerprint, rebuilt_config(now, image.as_ref()), restore)
    };
    commit_losing(server, &caller.audit(), AcceptedLosses::Requested(vec![key.clone()]), decide).await?;
    let Err(error) = progress::follow(server, key, handle).await else { return Ok(()) };
    // Otherwise the instance could not start, and might lose its files at any later time.
    let take_back = || match store.get(key).map_err(store_failed)? {
        Some(now) if has_failed(&now) && typed::<InstanceSpec>(&now)?.data.restore == restore => {
            let (mut config, mut of_image) = (now.spec.config(), before.config.clone());
            config.retain(|key, _| !key.starts_with(IMAGE_KEYS));
            of_image.retain(|key, _| key.starts_with(IMAGE_KEYS));
            with_root(&now, &before.image, config.overlaid(&of_image), None)
        }
        Some(_) | None => Ok(Changes::default()),
    };
    let left = match commit_changes(server, &caller.audit(), take_back).await {
        Ok(Some(_)) => "the instance keeps its root",
        Ok(None) | Err(_) => "its member tries again",
    };
    Err(ApiError { message: format!("{}; {left}", error.message), ..error })
}

/// Whether it is the rebuild that has failed, and not a step after it.
fn has_failed(instance: &Object) -> bool {
    instance.phase != Phase::Deleting
        && instance.assigned().any(|(_, it)| it.condition.reason == ReasonCode::RebuildFailed)
}

fn with_root(
    instance: &Object,
    image: &str,
    config: Config,
    restore: Option<RestoreRequest>,
) -> Result<Changes, ApiError> {
    let mut rebuilt = InstanceSpec { image: image.to_owned(), config, ..typed(instance)? };
    rebuilt.data.restore = restore;
    let spec = records::spec_of(&rebuilt)?;
    Ok((vec![records::unchanged(instance)], vec![records::revised(instance, spec, instance.member_configs())]))
}

/// The image; `None` for an empty root.
async fn image_of(
    server: &ServerCore,
    caller: &Caller,
    instance: &Object,
    (source, secret): (&InstanceSource, &str),
    handle: &OperationHandle,
) -> Result<Option<Object>, ApiError> {
    let (project, architecture) = (&instance.key.project, instance.spec.text("architecture"));
    server.replica.store().read_index().await.map_err(store_failed)?;
    let name = match source.kind {
        SourceType::None => return Ok(None),
        SourceType::Image if source.server.is_empty() => create::image_name(source)?.unwrap_or_default().to_owned(),
        SourceType::Image => {
            let remote = RemoteImage { architecture: architecture.to_owned(), ..remote_of(source)? };
            base_image::pull(server, caller, project, (&remote, secret), handle).await?
        }
        _ => return Err(ApiError::bad_request("an instance is rebuilt from an image, or from none for an empty root")),
    };
    let image = create::image(server, project, &name)?;
    base_image::must_fit(&image, architecture).map(|()| Some(image))
}
