//! The runtime state of objects on a member's host, such as the usage of pools. It is not stored but read on demand.

use std::collections::BTreeMap;

use serde_json::Value;

use super::error::store_failed;
use seedbed_api::ApiError;
use seedbed_host::{HostError, MemberServices};
use seedbed_kinds::Kind;
use seedbed_model::{Key, Object};
use seedbed_store::Store;

/// The longest name of a network interface in bytes.
pub const INTERFACE_BYTES_MAX: usize = 15;

pub fn stored(store: &Store, key: &Key, missing: &str) -> Result<Object, ApiError> {
    store.get(key).map_err(store_failed)?.ok_or_else(|| ApiError::not_found(missing))
}

/// The objects of a kind on this host that Seedbed does not manage, by name: see
/// [`Actuator::unmanaged`](seedbed_kinds::Actuator::unmanaged).
///
/// # Errors
/// When the host cannot be inspected.
pub async fn unmanaged(
    member: &MemberServices,
    kind: &dyn Kind,
    managed: &[Key],
) -> Result<BTreeMap<String, Value>, ApiError> {
    let Some(actuator) = kind.actuator() else { return Ok(BTreeMap::new()) };
    let mut beside = actuator.unmanaged(member).await.map_err(failed)?;
    managed.iter().for_each(|key| drop(beside.remove(&key.name)));
    Ok(beside)
}

pub fn failed(error: HostError) -> ApiError {
    ApiError::failed(error.to_string())
}
