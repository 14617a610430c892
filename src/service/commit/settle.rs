//! Waiting until members have done what was committed.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::time::{Instant, timeout_at};

use super::progress::{Progress, progress, progress_with};
use crate::error::store_failed;
use seedbed_api::ApiError;
use seedbed_kinds::follow_up::{FollowUp, InstanceTurn};
use seedbed_model::{CollectMap as _, Condition, Key, Object, ReadSet, ReasonCode, Revision};
use seedbed_reconcile::inherited::lacks_inherited;
use seedbed_store::{ChangesSince, Store, StoreError};

/// Up to this number, reading the objects is faster than reading all changes since the last read.
const FEW: usize = 8;

/// Waits until every member has made these objects, or has reported that it cannot.
///
/// # Errors
/// What members have reported; 504 when `limit` is over first. The objects are stored all the same.
pub async fn settle(store: &Store, keys: &[Key], limit: Duration) -> Result<(), ApiError> {
    wait(store, keys, limit, |object| outcome_of(object.map(progress))).await
}

/// [`settle`] for a caller that may cancel the change. The error does not announce a retry.
pub async fn settle_attempt(store: &Store, keys: &[Key], limit: Duration) -> Result<(), ApiError> {
    wait(store, keys, limit, |object| outcome_of(object.map(|it| progress_with(it, Condition::cause)))).await
}

fn outcome_of(progress: Option<Progress>) -> Option<Result<(), ApiError>> {
    match progress {
        None | Some(Progress::Done) => Some(Ok(())),
        Some(Progress::Failed(text)) => Some(Err(ApiError::failed(text))),
        Some(Progress::Running) => None,
    }
}

/// [`settle`] for the objects of an apply: also for their follow-ups, their health, and for what they inherit.
///
/// # Errors
/// See [`settle`].
pub async fn settle_applied(store: &Store, keys: &[Key], limit: Duration) -> Result<(), ApiError> {
    let is_open = |object: &Object| FollowUp::is_open(&object.spec) || lacks_inherited(store, object);
    wait(store, keys, limit, |object| match object.map(|object| (progress(object), object)) {
        Some((Progress::Failed(text), _)) => Some(Err(ApiError::failed(text))),
        Some((Progress::Done, object)) => match object.assigned().find(|(_, it)| it.lacks_health()) {
            Some((member, it))
                if it.condition.reason == ReasonCode::Unhealthy && !InstanceTurn::waits(&object.spec) =>
            {
                Some(Err(ApiError::failed(format!("{} on {member}: {}", object.key, it.condition.message))))
            }
            unhealthy => (unhealthy.is_none() && !is_open(object)).then_some(Ok(())),
        },
        None => Some(Ok(())),
        Some((Progress::Running, _)) => None,
    })
    .await
}

/// Waits until `outcome` is known for each of these objects. It is given the object as it is, or `None` when it is
/// gone.
///
/// # Errors
/// Those outcomes that are errors; 504 when `limit` is over first.
pub fn wait<'a>(
    store: &'a Store,
    keys: &'a [Key],
    limit: Duration,
    outcome: impl Fn(Option<&Object>) -> Option<Result<(), ApiError>> + Send + 'a,
) -> BoxFuture<'a, Result<(), ApiError>> {
    wait_for_all(store, keys, limit, Box::new(outcome))
}

type OutcomeCheck<'a> = Box<dyn Fn(Option<&Object>) -> Option<Result<(), ApiError>> + Send + 'a>;

/// Not generic, so that the loop is compiled once for all callers.
fn wait_for_all<'a>(
    store: &'a Store,
    keys: &'a [Key],
    limit: Duration,
    outcome: OutcomeCheck<'a>,
) -> BoxFuture<'a, Result<(), ApiError>> {
    Box::pin(async move {
        let kinds: BTreeSet<&str> = keys.iter().map(|key| key.kind.as_str()).collect();
        let mut changes = store.changes(&kinds.into_iter().collect::<Vec<_>>());
        let (mut waiting, deadline): (BTreeSet<Key>, _) = (keys.iter().cloned().collect(), Instant::now() + limit);
        let (mut seen, mut errors) = (None, Vec::new());
        loop {
            changes.mark_seen();
            let changed = read_changes(store, &waiting, seen).map_err(store_failed)?;
            seen = Some(changed.revision);
            for (key, object) in &changed.objects {
                if waiting.contains(key)
                    && let Some(outcome) = outcome(object.as_ref())
                {
                    waiting.remove(key);
                    errors.extend(outcome.err());
                }
            }
            if waiting.is_empty() {
                return all(errors);
            }
            match timeout_at(deadline, changes.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return Err(ApiError::unavailable("the daemon is shutting down")),
                Err(_) => {
                    let names: Vec<String> = waiting.iter().map(Key::to_string).collect();
                    let (names, s) = (names.join(", "), limit.as_secs());
                    let text = format!("stored, but not on every member yet after {s} s: {names}");
                    return Err(ApiError::new(504, text));
                }
            }
        }
    })
}

/// The waited objects at first, then those of them that have changed since the last read.
///
/// # Errors
/// When the replica cannot be read.
pub fn read_changes(
    store: &Store,
    waiting: &BTreeSet<Key>,
    seen: Option<Revision>,
) -> Result<ChangesSince, StoreError> {
    if let Some(after) = seen.filter(|_| waiting.len() > FEW)
        && let Some(since) = store.changes_among(after, &|key| waiting.contains(key))?
    {
        return Ok(since);
    }
    let mut state = store.part(&|_| ReadSet { keys: waiting.clone(), ..ReadSet::default() })?;
    let objects = waiting.iter().map(|key| (key.clone(), state.objects.remove(key))).collect_map();
    Ok(ChangesSince { revision: state.revision, objects })
}

/// The objects of these kinds that have changed since `seen`; or all of them, which the flag says.
///
/// # Errors
/// When the replica cannot be read.
pub fn read_kinds(store: &Store, kinds: &[&str], seen: Option<Revision>) -> Result<(ChangesSince, bool), StoreError> {
    if let Some(after) = seen
        && let Some(since) = store.changes_among(after, &|key| kinds.contains(&key.kind.as_str()))?
    {
        return Ok((since, false));
    }
    let state =
        store.part(&|_| ReadSet { kinds: kinds.iter().map(|kind| (*kind).into()).collect(), ..ReadSet::default() })?;
    let objects = state.objects.into_iter().map(|(key, object)| (key, Some(object))).collect_map();
    Ok((ChangesSince { revision: state.revision, objects }, true))
}

/// One error as it is, several as one.
fn all(mut errors: Vec<ApiError>) -> Result<(), ApiError> {
    match errors.len() {
        0 => Ok(()),
        1 => Err(errors.remove(0)),
        _ => {
            let texts: Vec<String> = errors.into_iter().map(|error| error.message).collect();
            Err(ApiError::failed(texts.join("; ")))
        }
    }
}
