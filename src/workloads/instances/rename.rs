//! Other names for instances.

use super::place;
use seedbed_api::ApiError;
use seedbed_model::{Key, PartialState};
use seedbed_plan::{read_set, requests};
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::change;
use seedbed_service::server::ServerCore;

/// Commits another name, without waiting for the member of the instance. Returns the new key.
///
/// # Errors
/// See [`requests::rename_instance`].
pub async fn begin(server: &ServerCore, caller: &Caller, instance: &Key, name: &str) -> Result<Key, ApiError> {
    let path = place::path(instance.project.clone(), &instance.name);
    let extent = |key: &Key, known: &PartialState| read_set::of_rename(key, name, known);
    let old = change::begin(server, caller, &path, &extent, |request| requests::rename_instance(request, name)).await?;
    Ok(Key { name: name.to_owned(), ..old })
}
