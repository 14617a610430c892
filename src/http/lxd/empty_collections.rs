//! Collections of LXD that this server does not support yet. They are empty lists, so that clients do not fail.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::routing::get;
use axum::{Extension, Router};
use serde_json::Value;

use crate::server::requests::ObjectRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::ApiError;
use seedbed_kinds::{self as kinds, Kind, Provenance};
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::projects::visibility::require_visible;
use seedbed_service::server::ServerCore;

/// The collections, each with the name of its objects.
const COLLECTIONS: [(&str, &str); 2] = [("virtual-machines", "Instance"), ("network-zones", "Network zone")];

/// The routes of these collections. Objects cannot be added.
pub fn routes() -> Router<Arc<ServerCore>> {
    let mut router = Router::new();
    for (collection, noun) in COLLECTIONS {
        let all = get(empty).post(move |caller| not_supported(noun, caller));
        let one = get(move |caller| not_found(noun, caller))
            .put(move |caller| not_found(noun, caller))
            .patch(move |caller| not_found(noun, caller))
            .delete(move |caller| not_found(noun, caller));
        router = router.route(&format!("/1.0/{collection}"), all).route(&format!("/1.0/{collection}/{{name}}"), one);
    }
    for kind in kinds::all().iter().copied() {
        for inner in kind.handling().empty_below {
            let list = get(move |one: ObjectRequest| empty_below_object(kind, one));
            router = router.route(&format!("/1.0/{}/{{name}}/{inner}", kind.words().collection), list);
        }
    }
    router
}

async fn empty(Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&Vec::<Value>::new())
}

async fn empty_below_object(
    kind: &'static dyn Kind,
    (State(server), Extension(caller), Path(name), query): ObjectRequest,
) -> ApiResult {
    caller.trusted()?;
    let (store, path) = (server.replica.store(), ObjectPath::new(kind, query.project(), &name));
    require_visible(&store, &path, Provenance::Managed)?;
    path.object(&store)?;
    ApiResponse::of(&Vec::<Value>::new())
}

async fn not_found(noun: &'static str, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    Err(ApiError::not_found(format!("{noun} not found")))
}

async fn not_supported(noun: &'static str, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    Err(ApiError::new(501, format!("{noun}: this version of Seedbed cannot create them")))
}
