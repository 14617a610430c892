//! The page's way to the API: through the router, in the name of the visitor.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, Bytes, to_bytes};
use axum::http::{Method, Request};
use futures_util::future::BoxFuture;
use serde_json::Value;
use tower::ServiceExt as _;

use seedbed_api::{ApiError, Envelope, ObjectsReply, paths};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::network::Network;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_model::{Config, Key, Management, Object, Outdated, PlacementPolicy, decode};
use seedbed_service::access::caller::Caller;
use seedbed_service::access::scope::AccessScope;
use seedbed_service::blocking;
use seedbed_service::error::store_failed;
use seedbed_service::objects::listing::stored_objects;
use seedbed_service::server::ServerCore;
use seedbed_ui::Backend;

/// The kinds that restricted visitors see in their projects. The API lets them read these, too.
const OF_TENANTS: [&str; 4] = [Instance::KIND, Network::KIND, Profile::KIND, StorageVolume::KIND];

/// The API of this member, for one caller.
pub struct RouterBackend {
    pub server: Arc<ServerCore>,
    pub api: Router,
    pub caller: Caller,
}

impl RouterBackend {
    /// Whether the request has succeeded, and the body of the response.
    async fn send(&self, method: Method, path: String, body: Value) -> Result<(bool, Bytes), ApiError> {
        let body = if body.is_null() { Body::empty() } else { Body::from(body.to_string()) };
        let request = Request::builder().method(method).uri(path).extension(self.caller.clone()).body(body);
        let response = self.api.clone().oneshot(request.map_err(failed)?).await.unwrap_or_else(|never| match never {});
        Ok((response.status().is_success(), to_bytes(response.into_body(), usize::MAX).await.map_err(failed)?))
    }
}

impl Backend for RouterBackend {
    fn call(&self, method: Method, path: String, body: Value) -> BoxFuture<'_, Result<Value, ApiError>> {
        Box::pin(async move { metadata(&self.send(method, path, body).await?.1) })
    }

    fn read(&self, path: String) -> BoxFuture<'_, Result<Vec<u8>, ApiError>> {
        Box::pin(async move {
            match self.send(Method::GET, path, Value::Null).await? {
                (true, bytes) => Ok(bytes.into()),
                (false, error) => metadata(&error).map(|_| Vec::new()),
            }
        })
    }

    fn objects(&self, keys: Vec<Key>) -> BoxFuture<'_, Result<ObjectsReply, ApiError>> {
        Box::pin(async move {
            let (scope, keys) = (self.caller.scope(), keys.into_iter().collect::<BTreeSet<Key>>());
            // Any read makes the API check the caller and the state of this member, and catch up with the leader.
            let probe = if scope.is_restricted() { "/1.0/projects" } else { paths::CLUSTER };
            self.call(Method::GET, probe.to_owned(), Value::Null).await?;
            blocking::block_in_place(|| readable(&self.server, scope, keys))
        })
    }
}

fn metadata(body: &[u8]) -> Result<Value, ApiError> {
    let envelope: Envelope<Value> = serde_json::from_slice(body).map_err(failed)?;
    let metadata = envelope.metadata.unwrap_or_default();
    if envelope.error_code == 0 {
        return Ok(metadata);
    }
    let findings = decode::value(&metadata["findings"]).unwrap_or_default();
    Err(ApiError::new(envelope.error_code, envelope.error).with_findings(findings))
}

fn failed(cause: impl std::fmt::Display) -> ApiError {
    ApiError::failed(format!("cannot ask the API of this member: {cause}"))
}

/// What a scope may see of the objects with these keys, or of all. A field of the reply that is not named here is withheld.
fn readable(server: &ServerCore, scope: &AccessScope, mut keys: BTreeSet<Key>) -> Result<ObjectsReply, ApiError> {
    if !scope.is_restricted() {
        return stored_objects(server, &keys);
    }
    if keys.is_empty() {
        for kind in OF_TENANTS {
            keys.extend(server.replica.store().keys(kind, None).map_err(store_failed)?);
        }
    }
    keys.retain(|key| OF_TENANTS.contains(&key.kind.as_str()) && scope.includes(key.project.as_str()));
    let outdated = server.replica.outdated().map(|outdated| outdated_for(scope, outdated));
    // No keys would stand for all objects.
    let reply = if keys.is_empty() { ObjectsReply::default() } else { stored_objects(server, &keys)? };
    let ObjectsReply { revision, mut objects, mut liveness, .. } = reply;
    objects.iter_mut().for_each(redact);
    liveness.retain(|member, _| objects.iter().any(|object| object.placements.contains_key(member)));
    Ok(ObjectsReply { revision, objects, liveness, outdated, ..ObjectsReply::default() })
}

/// Removes what the API only tells administrators: how an object is managed, and what describes the machines.
fn redact(object: &mut Object) {
    object.applied = None;
    object.management = Management::default();
    if object.placement_policy == PlacementPolicy::Everywhere {
        object.spec.set_config(&Config::default());
        for placement in object.placements.values_mut() {
            placement.config = Config::default();
            placement.condition.message.clear();
        }
    }
}

/// Only administrators are told who votes.
pub fn outdated_for(scope: &AccessScope, outdated: Outdated) -> Outdated {
    if scope.is_restricted() { Outdated { voters: Vec::new(), ..outdated } } else { outdated }
}
