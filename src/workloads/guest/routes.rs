//! The paths of the guest API. Unlike in the main API, responses have no envelope, and errors are plain text.

use std::sync::Arc;

use axum::Json;
use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use percent_encoding::percent_decode_str;
use serde_json::json;

use super::{Guest, error, events};
use seedbed_host::GuestData;

const CONFIG: &str = "/1.0/config/";

/// Answers one request of a container.
pub(super) fn respond(request: Request, guest: Guest) -> Response {
    if request.method() != Method::GET {
        return error(StatusCode::METHOD_NOT_ALLOWED, &format!("method \"{}\" not allowed", request.method()));
    }
    let data = Arc::clone(&guest.data.borrow());
    match request.uri().path() {
        "/" => Json(["/1.0"]).into_response(),
        "/1.0" => {
            let location = &data.location;
            Json(json!({"api_version": "1.0", "instance_type": "container", "location": location, "state": "Started"}))
                .into_response()
        }
        "/1.0/config" => Json(Vec::from_iter(data.config.keys().map(|key| format!("{CONFIG}{key}")))).into_response(),
        "/1.0/devices" => Json(&data.devices).into_response(),
        "/1.0/events" => events::subscribe(request, guest),
        "/1.0/meta-data" => raw(meta_data(&data)),
        path => match path.strip_prefix(CONFIG) {
            Some(key) => config_value(&data, &percent_decode_str(key).decode_utf8_lossy()),
            None => error(StatusCode::NOT_FOUND, "404 page not found"),
        },
    }
}

fn raw(text: String) -> Response {
    ([(CONTENT_TYPE, "application/octet-stream")], text).into_response()
}

fn config_value(data: &GuestData, key: &str) -> Response {
    match data.config.get(key) {
        Some(value) => raw(value.clone()),
        None if GuestData::shows(key) => error(StatusCode::NOT_FOUND, "not found"),
        None => error(StatusCode::FORBIDDEN, "not authorized"),
    }
}

/// The document of cloud-init. The name is quoted where YAML would read it as something else than text.
fn meta_data(GuestData { instance_id, hostname, config, .. }: &GuestData) -> String {
    let is_word = ["true", "false", "yes", "no", "on", "off", "null"].contains(&hostname.to_lowercase().as_str());
    let hostname = if is_word { format!("\"{hostname}\"") } else { hostname.clone() };
    let more = config.get("user.meta-data").map_or("", String::as_str);
    format!("#cloud-config\ninstance-id: {instance_id}\nlocal-hostname: {hostname}\n{more}")
}
