//! The report of drift: what this member's replica says, and what each member finds on its host.

use super::drift::{DriftScope, LIMIT, add_edits, add_host_drift, add_missing, add_pending, inspect_host};
use crate::blocking;
use crate::error::store_failed;
use crate::objects::path::ObjectPath;
use crate::peers::fanout;
use crate::server::ServerCore;
use seedbed_api::{ApiError, DRIFT_FORMAT, DriftReport, DriftRequest, HostFinding, internal, paths};
use seedbed_kinds::project::Project;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{Resource as _, effective_key};
use seedbed_model::{CollectMap as _, Desired, Key, MemberName, ProjectName};
use seedbed_store::AuditQuery;

/// Makes the report.
///
/// # Errors
/// When the source does not exist, and without a leader.
pub async fn report(server: &ServerCore, request: &DriftRequest) -> Result<DriftReport, ApiError> {
    server.replica.store().read_index().await.map_err(store_failed)?;
    check_source(server, request)?;
    let only = request.desired.as_ref().filter(|it| it.objects.len() == 1).and_then(|it| it.objects.keys().next());
    let path = format!("{}?key={}", internal::DRIFT, paths::escape(&only.map(Key::to_string).unwrap_or_default()));
    let hosts = fanout::get(server, &path, LIMIT, inspect_host(server, only)).await?;
    with_hosts(server, request, hosts)
}

/// The report of the state that this member has. It asks no other member.
///
/// # Errors
/// When the source does not exist.
pub fn without_hosts(server: &ServerCore, request: &DriftRequest) -> Result<DriftReport, ApiError> {
    check_source(server, request)?;
    blocking::block_in_place(|| with_hosts(server, request, Vec::new()))
}

fn check_source(server: &ServerCore, request: &DriftRequest) -> Result<(), ApiError> {
    if let Some(name) = &request.source {
        ObjectPath::new(&SourceKind, ProjectName::default(), name).object(&server.replica.store())?;
    }
    Ok(())
}

/// A project without a feature declares the objects of the default project.
fn with_effective_keys(server: &ServerCore, desired: &Desired) -> Result<Desired, ApiError> {
    let projects = server.replica.store().list(Project::KIND).map_err(store_failed)?;
    let features = |name: &ProjectName| {
        projects.iter().find(|project| project.key.name == name.as_str()).map(|project| project.spec.config())
    };
    let objects = desired.objects.iter().map(|(key, declared)| (effective_key(key, features), declared.clone()));
    Ok(Desired { objects: objects.collect_map() })
}

fn with_hosts(
    server: &ServerCore,
    request: &DriftRequest,
    hosts: Vec<(MemberName, Result<Vec<HostFinding>, String>)>,
) -> Result<DriftReport, ApiError> {
    let desired = request.desired.as_ref().map(|desired| with_effective_keys(server, desired)).transpose()?;
    let scope = DriftScope { request: &DriftRequest { desired, source: request.source.clone() } };
    let state = scope.read(&server.replica.store()).map_err(store_failed)?;
    let history = server.replica.store().audit(&AuditQuery::default()).map_err(store_failed)?;
    let mut report =
        DriftReport { format_version: DRIFT_FORMAT.to_owned(), revision: state.revision, ..DriftReport::default() };
    add_edits(server, &state, &scope, &history, &mut report);
    add_missing(&state, &scope, &history, &mut report);
    add_host_drift(&state, &scope, hosts, &mut report);
    add_pending(&state, &scope, &mut report);
    report.drift.sort_by_cached_key(|item| (item.key.clone(), item.field.to_string()));
    Ok(report)
}
