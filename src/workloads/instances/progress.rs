//! Waits for the member of an instance that has to exist afterwards.

use super::place::path;
use seedbed_api::ApiError;
use seedbed_model::{Key, suggest};
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::objects::change;
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::server::ServerCore;

pub use seedbed_service::operations::follow::{SHOWN_AS, follow};

/// [`follow`] for an object that has to be there afterwards: whoever hears that a copy was made may delete the original.
///
/// # Errors
/// Those of [`follow`]; 404 when it was deleted meanwhile.
pub async fn follow_existing(server: &ServerCore, key: &Key, handle: &OperationHandle) -> Result<(), ApiError> {
    let uid = || server.replica.store().get(key).map(|found| found.map(|object| object.uid)).map_err(store_failed);
    let before = uid()?;
    follow(server, key, handle).await?;
    let is_there = before.is_some() && uid()? == before;
    if is_there { Ok(()) } else { Err(ApiError::not_found(format!("{key} was deleted meanwhile"))) }
}

/// The same for a new instance, which is deleted when its member cannot create it.
///
/// # Errors
/// Those of [`follow_existing`], with what has become of the instance.
pub async fn follow_new(
    server: &ServerCore,
    caller: &Caller,
    key: &Key,
    handle: &OperationHandle,
) -> Result<(), ApiError> {
    let Err(error) = follow_existing(server, key, handle).await else { return Ok(()) };
    if error.status == 404 {
        return Err(error);
    }
    let left = match change::begin_delete(server, caller, &path(key.project.clone(), &key.name)).await {
        Ok(removed) => match change::wait_until_gone(server, &removed).await {
            Ok(()) => "no instance was created".to_owned(),
            Err(_) => format!("{key} is being deleted"),
        },
        Err(_) => format!(
            "its member tries again; to give up: {}",
            suggest!("delete {} {}", key.name, key.project.option_words())
        ),
    };
    Err(ApiError { message: format!("{}; {left}", error.message), ..error })
}
