//! Ownership of stored objects.

use super::access::caller::Caller;
use super::commit::commit_changes;
use super::error::store_failed;
use super::objects::records;
use super::replica::Replica;
use super::server::ServerCore;
use seedbed_api::{ApiError, ManageRequest};
use seedbed_kinds::directives::prunes_strictly;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{Change, Expect, Key, Management, Object, Phase};
use seedbed_plan as plan;

/// The precondition that the new owner, a source, still exists.
pub fn expected_source(replica: &Replica, request: &ManageRequest) -> Result<Vec<Expect>, ApiError> {
    let Some(name) = request.source.as_ref().filter(|name| !name.is_empty()) else { return Ok(Vec::new()) };
    let source = replica.store().get(&SourceKind::key(name)).map_err(store_failed)?;
    let source = source.ok_or_else(|| ApiError::not_found(format!("There is no source {name}")))?;
    Ok(vec![records::unchanged(&source).referring()])
}

pub fn find(replica: &Replica, key: &Key) -> Result<Object, ApiError> {
    let is_declared = kinds::of(key).is_some_and(|kind| !kind.words().section.is_empty());
    let object = replica.store().get(key).map_err(store_failed)?.filter(|_| is_declared);
    let object = object.ok_or_else(|| ApiError::not_found(format!("There is no {key}")))?;
    if object.phase == Phase::Deleting {
        return Err(ApiError::conflict(format!("{key} is being removed")));
    }
    Ok(object)
}

pub fn management_after(object: &Object, request: &ManageRequest) -> Management {
    let now = object.management.clone();
    let source = match &request.source {
        Some(name) => Some(name.clone()).filter(|name| !name.is_empty()),
        None => now.source.clone(),
    };
    // The new owner may not declare it, and would prune it at once.
    let may_delete = now.may_delete && (source == now.source || !prunes_strictly(object.applied.as_ref()));
    Management { source, may_delete, protect: request.protect.unwrap_or(now.protect), ..now }
}

/// Changes the owner or the protection of objects.
///
/// # Errors
/// 400 for a request that asks nothing, 404 for a missing object or source, 409 for an object that is being removed.
pub async fn manage(server: &ServerCore, caller: &Caller, request: &ManageRequest) -> Result<(), ApiError> {
    if request.keys.is_empty() || (request.source.is_none() && request.protect.is_none()) {
        return Err(ApiError::bad_request("the request names no object, or no change"));
    }
    commit_changes(server, &caller.audit(), || {
        let mut expect = expected_source(&server.replica, request)?;
        let mut changes = Vec::new();
        for key in &request.keys {
            let object = find(&server.replica, key)?;
            let management = management_after(&object, request);
            if management != object.management {
                expect.push(records::unchanged(&object));
                changes.push(Change::Put(plan::with_management(&object, management)));
            }
        }
        Ok((expect, changes))
    })
    .await?;
    Ok(())
}
