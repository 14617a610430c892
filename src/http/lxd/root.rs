//! `/1.0`: the server and its configuration.

use axum::Extension;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::Method;
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value, json};

use crate::server::forwarding;
use crate::server::query::RequestQuery;
use crate::server::requests::CollectionRequest;
use crate::server::response::ApiResponse;
use seedbed_api::{ApiError, Environment, ServerInfo, ServerPut, paths};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::program;
use seedbed_model::{CollectMap as _, Config, Key};
use seedbed_service::cluster::configuration::configuration;
use seedbed_service::cluster::configure;
use seedbed_service::cluster::listen::listen_keys;
use seedbed_service::error::store_failed;
use seedbed_service::extensions::EXTENSIONS;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse};

/// `GET /`: the versions of the API.
pub async fn versions() -> Result<ApiResponse, ApiError> {
    ApiResponse::of(&[paths::SERVER])
}

/// `GET /1.0`. Callers that are not trusted only see the public part, and restricted ones no configuration.
pub async fn show(
    (State(server), Extension(caller), query): CollectionRequest,
    request: Request,
) -> Result<Response, ApiError> {
    if !caller.is_trusted() {
        return Ok(ApiResponse::of(&info("untrusted"))?.into_response());
    }
    if caller.scope().is_restricted() {
        let (config, environment) = (Some(Map::new()), Some(environment(&server, &query)?));
        let mut answer = json!(ServerInfo { config, environment, ..info("trusted") });
        if server.trust.is_planner(&caller) {
            answer["auth_certificate_type"] = kinds::certificate::PLAN_TYPE.into();
        }
        return Ok(ApiResponse::of(&answer)?.into_response());
    }
    let me = server.replica.node().name.clone();
    let target = query.target().unwrap_or_else(|| me.clone());
    if target != me {
        return forwarding::to_member(&server, &target, &caller, request).await;
    }
    let config = shown(&configuration(&server.replica, &me)?);
    let mut answer = info("trusted");
    answer.environment = Some(environment(&server, &query)?);
    answer.config = Some(config.clone());
    // `Environment` is a public struct, which cannot get a field without breaking its users.
    let mut answer = serde_json::json!(answer);
    answer["environment"]["server_commit"] = program::commit().unwrap_or_default().into();
    for key in config.keys().filter(|key| is_secret(key) && is_of_incus(request.headers())) {
        answer["config"][key] = "true".into();
    }
    Ok(ApiResponse::of(&answer)?.tagged(&config).into_response())
}

/// The client of Incus reads only texts in a configuration. It gets the text `true` for a secret, and sends that back.
fn is_of_incus(headers: &axum::http::HeaderMap) -> bool {
    headers.get("user-agent").is_some_and(|agent| agent.as_bytes().starts_with(b"Incus "))
}

/// `PUT /1.0` unsets the keys that are missing from the body. `PATCH /1.0` keeps them.
pub async fn replace(
    (State(server), Extension(caller), query): CollectionRequest,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let (head, body) = forwarding::read(request).await?;
    let mut given: ServerPut = parse(&body)?;
    let hidden = given.config.iter_mut().filter(|(key, value)| is_secret(key) && *value == "true");
    hidden.filter(|_| is_of_incus(&head.headers)).for_each(|(_, value)| *value = true.into());
    let me = server.replica.node().name.clone();
    let member = query.target().unwrap_or_else(|| me.clone());
    let is_patch = head.method == Method::PATCH;
    let edit = |now: &Config| {
        check_match(&head.headers, &shown(now))?;
        let named = texts(&given.config, now)?;
        let mut new = if is_patch { now.overlaid(&named) } else { named };
        new.retain(|_, value| !value.is_empty());
        Ok(new)
    };
    if member != me && server.replica.liveness().is_reachable(&member) {
        let now = configuration(&server.replica, &member)?;
        // That member opens its port before the address is stored.
        if edit(&now).is_ok_and(|new| listen_keys(&new) != listen_keys(&now)) {
            let request = Request::from_parts(head, Body::from(body));
            return forwarding::to_member(&server, &member, &caller, request).await;
        }
    }
    configure::set(&server, &caller, &member, &edit).await?;
    Ok(ApiResponse::done()?.into_response())
}

fn info(auth: &str) -> ServerInfo {
    ServerInfo {
        config: None,
        api_extensions: EXTENSIONS.announced.iter().map(|name| (*name).to_owned()).collect(),
        key_extensions: EXTENSIONS.keys.iter().map(|name| (*name).to_owned()).collect(),
        api_status: "stable".to_owned(),
        api_version: "1.0".to_owned(),
        auth: auth.to_owned(),
        public: false,
        auth_methods: vec!["tls".to_owned()],
        environment: None,
    }
}

fn environment(server: &ServerCore, query: &RequestQuery) -> Result<Environment, ApiError> {
    let node = server.replica.node();
    let listening = configuration(&server.replica, &node.name)?.value("core.https_address").map(str::to_owned);
    let mut drivers: Vec<String> = node
        .store
        .list(StoragePool::KIND)
        .map_err(store_failed)?
        .iter()
        .map(|pool| pool.spec.text("driver").to_owned())
        .collect();
    drivers.sort();
    drivers.dedup();
    Ok(Environment {
        addresses: listening.into_iter().collect(),
        certificate: server.credentials.presented().certificate.clone(),
        certificate_fingerprint: server.credentials.fingerprint()?,
        project: query.project().0,
        server_clustered: server.replica.is_clustered()?,
        server_name: node.name.0.clone(),
        storage: drivers.join(" | "),
        ..server.environment.clone()
    })
}

/// The configuration for clients. Secret values are `true`.
fn shown(config: &Config) -> Map<String, Value> {
    let show = |(key, value): (&String, &String)| {
        let value = if is_secret(key) { json!(true) } else { json!(value) };
        (key.clone(), value)
    };
    config.iter().map(show).collect_map()
}

fn is_secret(key: &str) -> bool {
    kinds::is_secret(Key::server().kind.as_str(), key)
}

/// Converts values to text. Null unsets a key, as an empty text does. `true` for a secret key keeps its value, because
/// that is how clients see it.
fn texts(config: &Map<String, Value>, now: &Config) -> Result<Config, ApiError> {
    let mut texts = Config::default();
    for (key, value) in config {
        let text = match value {
            Value::Bool(true) if is_secret(key) => now.value(key).unwrap_or_default(),
            Value::String(text) => text,
            Value::Null => "",
            Value::Bool(_) => return Err(invalid_type(key, "bool")),
            Value::Number(_) => return Err(invalid_type(key, "float64")),
            Value::Array(_) => return Err(invalid_type(key, "slice")),
            Value::Object(_) => return Err(invalid_type(key, "map")),
        };
        texts.insert(key.clone(), text.to_owned());
    }
    Ok(texts)
}

/// The error for a value of another type, with LXD's message.
fn invalid_type(key: &str, found: &str) -> ApiError {
    ApiError::bad_request(format!("cannot set '{key}': invalid type {found}"))
}
