//! The join that LXD's `lxd init --preseed` makes of a file without `server_address`: it first creates the file's
//! pools, networks and profiles on the standalone server, and then asks to join. These objects stand for the join file.

use std::cmp::Reverse;
use std::sync::Arc;

use serde_json::json;

use super::part::FormationRequest;
use super::{apply, join, part, preflight};
use seedbed_api::{ApiError, ClusterSection};
use seedbed_kinds::{self as kinds, Scope};
use seedbed_model::{Desired, Key, OrderBy as _};
use seedbed_plan as plan;
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::{change, records};
use seedbed_service::{ServerCore, store_failed};

/// The objects of a standalone server as a join file declares them. `None` when it has none, or when one of them holds
/// data, as instances, volumes and images do, or a secret.
pub fn objects(server: &ServerCore) -> Result<Option<Desired>, ApiError> {
    let state = server.replica.store().state().map_err(store_failed)?;
    let own = join::own_objects(&state);
    let has_no_data = |key: &Key| kinds::of(key).is_some_and(|kind| !kind.placement_policy().is_chosen());
    if server.replica.is_clustered()? || own.is_empty() || !own.iter().all(has_no_data) {
        return Ok(None);
    }
    let plan::ExportedManifest { mut desired, secrets, .. } = plan::export(&state);
    desired.objects.retain(|key, _| own.contains(key) || is_default_profile(key));
    // Secrets could be neither compared nor restored.
    if secrets.keys().any(|key| desired.objects.contains_key(key)) {
        return Ok(None);
    }
    // An export spells out defaults, which would differ from the keys that the cluster leaves unset.
    for (key, declared) in &mut desired.objects {
        let stored = state.get(key).map(|object| object.spec.config()).unwrap_or_default();
        let mut config = declared.spec.config();
        config.retain(|name, _| stored.contains_key(name));
        if declared.spec.0.contains_key("config") {
            declared.spec.set_config(&config);
        }
    }
    Ok(Some(desired))
}

/// Whether the object comes and goes with its project, and so can only be emptied.
fn is_default_profile(key: &Key) -> bool {
    kinds::of(key).is_some_and(|kind| kind.scope() != Scope::Cluster && kind.is_permanent(key))
}

/// Fails unless the cluster accepts the credential and has all objects of `desired` with the same settings.
pub async fn check(server: &ServerCore, section: &ClusterSection, mut desired: Desired) -> Result<(), ApiError> {
    let part = part::read(server, section, &desired)?;
    let FormationRequest::Join(endpoints) = &part.formation else {
        return Err(ApiError::bad_request("the request names no cluster to join"));
    };
    part.write_into(&mut desired);
    let (_, _, preview) = join::preview(server, &part, endpoints, desired).await?;
    let findings = preview.preflight.findings;
    if findings.is_empty() {
        return Ok(());
    }
    // LXD's clients show only the message.
    let reasons: Vec<String> = findings.iter().map(|finding| finding.message.clone()).collect();
    let refusal = preflight::refusal(findings);
    Err(ApiError { message: format!("{}: {}", refusal.message, reasons.join("; ")), ..refusal })
}

/// Deletes the objects, so that the cluster's can be created in their place.
pub async fn remove(server: &ServerCore, objects: &Desired) -> Result<(), ApiError> {
    let caller = Caller::Member(server.replica.node().name.clone());
    let mut keys: Vec<&Key> = objects.objects.keys().collect();
    // Kinds are registered after those that they use.
    keys.order_by(|key| Reverse(kinds::all().iter().position(|kind| kind.words().kind == key.kind.as_str())));
    for key in keys {
        let Some(path) = ObjectPath::of(key) else { continue };
        if is_default_profile(key) {
            let empty = records::spec_of(&json!({"config": {}, "devices": {}}))?;
            change::begin_update(server, &caller, &path, &empty, |_| Ok(empty.clone())).await?;
        } else {
            change::delete(server, &caller, &path).await?;
        }
    }
    Ok(())
}

/// Creates the objects again after a join that has failed, and returns the error of that join.
pub async fn restore(server: &Arc<ServerCore>, objects: Desired, by: &str, error: ApiError) -> ApiError {
    let is_standalone = server.undecided.borrow().is_none() && matches!(server.replica.is_clustered(), Ok(false));
    if !is_standalone {
        return error;
    }
    match apply::apply(server, objects, by, None).await {
        Ok(_) => error,
        Err(cause) => {
            let message = format!(
                "{}; its empty pools, networks and profiles could not be created again: {}; run the preseed again",
                error.message, cause.message
            );
            ApiError { message, ..error }
        }
    }
}
