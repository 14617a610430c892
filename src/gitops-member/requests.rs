//! Sources: their status, and the requests to sync and to suspend them.

use seedbed_api::ApiError;
use seedbed_gitops::push_hook;
use seedbed_kinds::records::trial::TrialVerdict;
use seedbed_kinds::source::access::HOOK_SECRET;
use seedbed_kinds::source::commits::CommitSummary;
use seedbed_kinds::source::manual_apply::ManualApply;
use seedbed_kinds::source::{ADMITTED_COMMIT, SourceKind, SourceSpec, SourceState, SourceStatus};
use seedbed_model::{Change, MemberName, Object, ProjectName, Timestamp, suggest};
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::{Changes, commit_changes};
use seedbed_service::error::store_failed;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records;
use seedbed_service::plans::trial;
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;
use seedbed_store::Store;
use seedbed_target::TriedSet;

pub fn find(store: &Store, name: &str) -> Result<Object, ApiError> {
    ObjectPath::new(&SourceKind, ProjectName::default(), name).object(store)
}

/// The stored status of a source; the default before the first read.
pub fn source_status(store: &Store, name: &str) -> Result<SourceStatus, ApiError> {
    match store.get(&SourceStatus::key(name)).map_err(store_failed)? {
        Some(object) => records::typed(&object),
        None => Ok(SourceStatus::default()),
    }
}

/// The last commit that has passed the gate of a source, in its status record; empty for none.
pub fn admitted_commit(record: Option<&Object>) -> &str {
    record.map_or("", |record| record.spec.text(ADMITTED_COMMIT))
}

/// The status of a source as clients see it, which depends on the liveness of its reader: see [`SourceStatus::seen`].
pub fn source_status_now(replica: &Replica, source: &Object) -> Result<SourceStatus, ApiError> {
    let spec: SourceSpec = records::typed(source)?;
    let members = replica.members()?.into_iter().map(|member| MemberName(member.key.name)).collect::<Vec<_>>();
    let heard = replica.liveness().members;
    Ok(source_status(&replica.store(), &source.key.name)?.seen(&spec, &members, &heard))
}

/// Changes the status of a source, and returns the stored one. Nothing is written when nothing changes.
///
/// # Errors
/// When the cluster takes no writes.
pub async fn set_source_status(
    server: &ServerCore,
    name: &str,
    by: &str,
    edit: impl Fn(SourceStatus) -> SourceStatus + Send + Sync,
) -> Result<SourceStatus, ApiError> {
    set_status_and_commit(server, (name, by), RoundFacts::default(), edit).await
}

/// What the reader of a source stores beside its status.
#[derive(Clone, Copy, Default)]
pub struct RoundFacts<'a> {
    /// The commit that was read last.
    pub read: Option<&'a CommitSummary>,
    /// The set of the last trial.
    pub tried: Option<&'a TriedSet>,
    /// The manual apply that was stored when the last round began. A round cannot have replaced a later one.
    pub manual_before: Option<&'a ManualApply>,
    /// The last commit that has passed the gate, or an empty text; `None` keeps the stored one.
    pub admitted: Option<&'a str>,
}

impl RoundFacts<'_> {
    /// Whether the round that has led from `before` to `after` has replaced the declarations of a manual apply.
    fn supersedes(&self, manual: &ManualApply, before: &SourceStatus, after: &SourceStatus) -> bool {
        let is_synced = after.state == SourceState::Ready && after.handled > before.handled;
        self.manual_before == Some(manual) && (after.last_success != before.last_success || is_synced)
    }
}

/// [`set_source_status`] for the reader of the source.
pub async fn set_status_and_commit(
    server: &ServerCore,
    (name, by): (&str, &str),
    round: RoundFacts<'_>,
    edit: impl Fn(SourceStatus) -> SourceStatus + Send + Sync,
) -> Result<SourceStatus, ApiError> {
    let key = SourceStatus::key(name);
    let mut stored = SourceStatus::default();
    commit_changes(server, by, || {
        let object = server.replica.store().get(&key).map_err(store_failed)?;
        let (before, expect) = match &object {
            Some(object) => (records::typed(object)?, records::unchanged(object)),
            None => (SourceStatus::default(), records::absent(&key)),
        };
        let edited = edit(before.clone());
        let manual = object.as_ref().and_then(|object| ManualApply::stored(&object.spec));
        let manual = manual.filter(|manual| !round.supersedes(manual, &before, &edited));
        stored = manual.iter().fold(edited, |status, manual| manual.qualify(name, status));
        let earlier = object.as_ref().map(|object| CommitSummary::stored(&object.spec)).unwrap_or_default();
        let commits = CommitSummary::kept(earlier.clone(), round.read, &stored.commit);
        let tried_before = object.as_ref().and_then(|object| TriedSet::stored(&object.spec));
        let tried = round.tried.or(tried_before.as_ref());
        let admitted_before = admitted_commit(object.as_ref());
        let admitted = round.admitted.unwrap_or(admitted_before);
        let has_same_facts = commits == earlier && tried == tried_before.as_ref() && admitted == admitted_before;
        if object.is_some() && stored == before && has_same_facts {
            return Ok(Changes::default());
        }
        let mut spec = records::spec_of(&stored)?;
        CommitSummary::store(&commits, &mut spec);
        manual.into_iter().for_each(|it| it.store(&mut spec));
        tried.into_iter().for_each(|it| it.store(&mut spec));
        if !admitted.is_empty() {
            spec.0.insert(ADMITTED_COMMIT.to_owned(), admitted.into());
        }
        Ok((vec![expect], vec![records::record(key.clone(), spec)]))
    })
    .await?;
    Ok(stored)
}

/// Requests a sync now, and returns the status that has its number.
///
/// # Errors
/// 404.
pub async fn request_sync(server: &ServerCore, caller: &Caller, name: &str) -> Result<SourceStatus, ApiError> {
    if find(&server.replica.store(), name).is_err() {
        // The source may have been added through another member just now.
        server.replica.store().read_index().await.map_err(store_failed)?;
        find(&server.replica.store(), name)?;
    }
    set_source_status(server, name, &caller.audit(), with_request).await
}

/// Forgets that the newest set was rolled back, and requests a sync. Returns the status that has its number.
///
/// # Errors
/// 404; 409 unless the last trial was rolled back.
pub async fn retry(server: &ServerCore, caller: &Caller, name: &str) -> Result<SourceStatus, ApiError> {
    commit_changes(server, &caller.audit(), || {
        find(&server.replica.store(), name)?;
        let failed = trial::last(&server.replica, name)?
            .filter(|(_, it)| matches!(it.verdict, Some(TrialVerdict::RolledBack { .. })));
        let (record, _) = failed.ok_or_else(|| {
            ApiError::conflict(format!(
                "source {name} has no set that was rolled back; to read it again: {}",
                suggest!("source sync {}", name)
            ))
        })?;
        Ok((vec![records::unchanged(&record)], vec![Change::Forget { key: record.key }]))
    })
    .await?;
    request_sync(server, caller, name).await
}

/// Requests a sync for the push hook of a git server.
///
/// # Errors
/// 403 without a proof of the secret, whether or not the source exists; 429 after too many of these.
pub async fn pushed(server: &ServerCore, name: &str, headers: &hyper::HeaderMap, body: &[u8]) -> Result<(), ApiError> {
    server.strangers.count_attempt()?;
    let config = find(&server.replica.store(), name).map(|source| source.spec.config()).unwrap_or_default();
    if !config.value(HOOK_SECRET).is_some_and(|secret| push_hook::is_proven(secret, headers, body)) {
        return Err(ApiError::forbidden_because("the message does not prove the `hook.secret` of this source"));
    }
    server.strangers.attempt_succeeded();
    set_source_status(server, name, &format!("hook:{name}"), with_request).await.map(drop)
}

/// The status with the request for another round.
pub fn with_request(status: SourceStatus) -> SourceStatus {
    SourceStatus { requested: status.requested + 1, ..status }
}

/// Suspends a source until a time.
///
/// # Errors
/// 400 when that has passed, 404.
pub async fn suspend(server: &ServerCore, caller: &Caller, name: &str, until: Timestamp) -> Result<(), ApiError> {
    if until <= server.replica.now() {
        return Err(ApiError::bad_request("a source cannot be suspended until a time in the past"));
    }
    change(server, caller, name, |spec| spec.suspended_until = Some(until)).await
}

/// Ends the suspension of a source.
///
/// # Errors
/// 404.
pub async fn resume(server: &ServerCore, caller: &Caller, name: &str) -> Result<(), ApiError> {
    change(server, caller, name, |spec| spec.suspended_until = None).await
}

async fn change(
    server: &ServerCore,
    caller: &Caller,
    name: &str,
    edit: impl Fn(&mut SourceSpec) + Send + Sync,
) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || {
        let object = find(&server.replica.store(), name)?;
        let mut spec: SourceSpec = records::typed(&object)?;
        edit(&mut spec);
        let put = records::revised(
            &object,
            records::revalidated(&object, records::spec_of(&spec)?)?,
            object.member_configs(),
        );
        Ok((vec![records::unchanged(&object)], vec![put]))
    })
    .await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_round_that_began_after_a_manual_apply_supersedes_it() {
        let [first, second] = [1, 2].map(|at| ManualApply { by: "unix:0".to_owned(), at: Timestamp(at) });
        let before = SourceStatus::default();
        let synced = SourceStatus { state: SourceState::Ready, handled: 1, ..before.clone() };
        let round = |manual_before| RoundFacts { manual_before, ..RoundFacts::default() };
        assert!(round(Some(&second)).supersedes(&second, &before, &synced));
        assert!(!round(Some(&second)).supersedes(&second, &before, &before));
        assert!(!round(Some(&first)).supersedes(&second, &before, &synced));
        assert!(!round(None).supersedes(&second, &before, &synced));
    }
}
