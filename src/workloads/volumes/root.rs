//! The roots of instances as volumes. They are made and deleted with their instances, and have only a description and
//! keys `user.*` of their own.

use hyper::{HeaderMap, Method};

use super::VolumeRequest;
use super::view::root_of;
use crate::instances::place;
use crate::instances::view::View;
use seedbed_api::{ApiError, StorageVolume};
use seedbed_kinds::instance::RootVolume;
use seedbed_model::Object;
use seedbed_plan::{read_set, requests};
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::change;
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse, patched};

/// The instance whose root a request names, with that root.
///
/// # Errors
/// 404 when the pool has no such root.
pub fn find(replica: &Replica, request: &VolumeRequest) -> Result<(Object, StorageVolume), ApiError> {
    let missing = || ApiError::not_found("Storage volume not found");
    let instance = place::path(request.project.clone(), &request.name).object(&replica.store());
    let instance = instance.map_err(|error| if error.status == 404 { missing() } else { error })?;
    let shown = root_of(&View::new(replica)?, &instance, &request.pool, replica.is_clustered()?)?;
    Ok((instance, shown.ok_or_else(missing)?))
}

/// What a `PUT` replaces.
pub fn editable(shown: &StorageVolume) -> RootVolume {
    RootVolume { description: shown.description.clone(), config: shown.config.clone() }
}

/// Commits a `PUT` or a `PATCH`, and waits for the member of the instance.
///
/// # Errors
/// 412 when the volume has changed since it was read, and those of [`requests::annotate_root`].
pub async fn update(
    server: &ServerCore,
    caller: &Caller,
    request: &VolumeRequest,
    (method, headers, body): (&Method, &HeaderMap, &[u8]),
) -> Result<(), ApiError> {
    let (instance, shown) = find(&server.replica, request)?;
    let now = editable(&shown);
    check_match(headers, &now)?;
    let mut new: RootVolume = if *method == Method::PATCH { patched(&now, body)? } else { parse(body)? };
    // Clients send back the size of the root disk, which they were shown.
    new.config.retain(|key, value| !value.is_empty() && (key != "size" || now.config.get(key) != Some(&*value)));
    let path = place::path(instance.key.project.clone(), &instance.key.name);
    let before = instance.spec.0.get(RootVolume::FIELD);
    let decide = |request: &requests::ApiRequest<'_>| match request.state.get(request.key) {
        Some(stored) if stored.spec.0.get(RootVolume::FIELD) != before => {
            let message = format!("the volume of {} has changed meanwhile", request.key);
            Err(requests::Refusal { status: 412, message, hint: Some("try again".to_owned()) })
        }
        Some(_) | None => requests::annotate_root(request, &new),
    };
    let key = change::begin(server, caller, &path, &read_set::of_snapshots, decide).await?;
    change::wait_until_done(server, &key, None).await
}
