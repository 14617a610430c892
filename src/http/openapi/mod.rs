//! `GET /1.0/openapi.json`: the public API in OpenAPI 3.1.
//!
//! The schemas are generated from the types that handlers read and write. A test holds the list of endpoints to the router,
//! and `make clients` holds the responses of a live server to the document.

mod cluster;
mod endpoint;
mod seedbed;
mod workloads;

use axum::{Extension, Json};
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

use seedbed_api::ApiError;
use seedbed_service::access::caller::Caller;

/// The document, without LXD's envelope: tools read it as it is.
pub async fn show(Extension(caller): Extension<Caller>) -> Result<Json<Value>, ApiError> {
    caller.trusted()?;
    Ok(Json(document()))
}

fn document() -> Value {
    let settings = SchemaSettings::draft2020_12;
    // A request may leave out what a response always has, so the two share no schema.
    let mut requests = settings().with(|it| it.inline_subschemas = true).into_generator();
    let mut responses =
        settings().for_serialize().with(|it| it.definitions_path = "/components/schemas".into()).into_generator();
    let mut paths = json!({});
    for endpoint in [cluster::endpoints(), workloads::endpoints(), seedbed::endpoints()].into_iter().flatten() {
        endpoint.describe(&mut paths, &mut requests, &mut responses);
    }
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Seedbed",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "LXD's REST API and Seedbed's own. Any member answers. /1.0/containers is /1.0/instances.",
        },
        "paths": paths,
        "security": [{"tls": []}],
        "components": {
            "schemas": responses.take_definitions(true),
            "responses": {"Error": endpoint::error()},
            "securitySchemes": {"tls": {"type": "mutualTLS", "description": "The unix socket needs no certificate."}},
        },
    })
}
