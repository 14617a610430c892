//! What the page needs of the daemon.

use futures_util::future::BoxFuture;
use http::Method;
use serde_json::Value;

use seedbed_api::{ApiError, ObjectsReply};
use seedbed_model::Key;

/// The API, with the permissions of one visitor.
pub trait Backend: Send + Sync {
    /// Sends a request and returns the metadata of its response. A `body` of null is none.
    fn call(&self, method: Method, path: String, body: Value) -> BoxFuture<'_, Result<Value, ApiError>>;

    /// Sends a `GET` whose response has no envelope, and returns its body.
    fn read(&self, path: String) -> BoxFuture<'_, Result<Vec<u8>, ApiError>> {
        Box::pin(std::future::ready(Err(ApiError::not_found(format!("there is nothing at {path}")))))
    }

    /// The stored objects that the visitor may see, without secrets: those with these keys, or all of them.
    fn objects(&self, keys: Vec<Key>) -> BoxFuture<'_, Result<ObjectsReply, ApiError>>;
}
