//! Decisions on the state, made again until their entry is in the log.

use std::future::Future;

use futures_util::future::BoxFuture;

use super::entry::{Changes, Submitted, entry, submit};
use super::host_check;
use crate::error::store_failed;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_model::{Key, Revision, Write};
use seedbed_plan::AcceptedLosses;

/// Concurrent writes may get in between; they do not do so more often than this in a row.
const ATTEMPTS_MAX: usize = 20;

/// A decision on one state, with the result for the caller.
pub enum Decision<T> {
    /// Commit this entry.
    Write(Write, T),
    /// Commit this entry, which may give up data.
    Losing(Write, AcceptedLosses, T),
    /// Write nothing: the result, or the refusal.
    Answer(Result<T, ApiError>),
}

impl<T> Decision<T> {
    /// Commits the entry when it has changes; otherwise nothing is written.
    pub fn of(decided: Result<(Write, T), ApiError>) -> Self {
        match decided {
            Ok((write, result)) if write.changes.is_empty() => Self::Answer(Ok(result)),
            Ok((write, result)) => Self::Write(write, result),
            Err(refusal) => Self::Answer(Err(refusal)),
        }
    }

    /// The same decision, with the losses that its entry may have.
    #[must_use]
    pub fn losing(self, losses: impl FnOnce(&T) -> AcceptedLosses) -> Self {
        match self {
            Self::Write(write, result) => Self::Losing(write, losses(&result), result),
            other => other,
        }
    }
}

/// How current the state must be for a decision that writes nothing. An entry may be decided on any state, because the
/// log checks its preconditions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// It holds everything that was acknowledged before the request.
    Linearizable,
    /// This member's replica as it is: the caller has made it current where that matters.
    Local,
}

/// A function from the state to a decision. Closures that wait for nothing are such functions.
pub trait Decide: Send {
    /// The result for the caller.
    type Output: Send;

    /// Decides on this member's replica as it is now.
    ///
    /// # Errors
    /// What would fail on any state, such as opening a port that is in use.
    fn decide(&mut self) -> impl Future<Output = Result<Decision<Self::Output>, ApiError>> + Send;
}

impl<F, T> Decide for F
where
    F: FnMut() -> Decision<T> + Send,
    T: Send,
{
    type Output = T;

    async fn decide(&mut self) -> Result<Decision<T>, ApiError> {
        Ok(self())
    }
}

/// Commits the entry of a decision. When an object that it relied on has changed, the log refuses the entry and the
/// decision is made again. Returns the revision, which is `None` when nothing was written, and the result of the last
/// decision.
///
/// # Errors
/// Those of the decision, of the store and of the members' hosts; 409 when other writes get in between every time.
pub async fn commit<D: Decide>(
    server: &ServerCore,
    consistency: Consistency,
    decision: &mut D,
) -> Result<(Option<Revision>, D::Output), ApiError> {
    let mut is_current = consistency == Consistency::Local;
    for _ in 0..ATTEMPTS_MAX {
        let (write, losses, result) = match decision.decide().await? {
            Decision::Write(write, result) => (write, AcceptedLosses::Nothing, result),
            Decision::Losing(write, losses, result) => (write, losses, result),
            Decision::Answer(answer) if is_current => return answer.map(|result| (None, result)),
            Decision::Answer(_) => {
                server.replica.store().read_index().await.map_err(store_failed)?;
                is_current = true;
                continue;
            }
        };
        // After a refusal, this member has applied the entry that got in between, and decides on the newer state.
        if let Submitted::Applied(revision) = check_and_submit(server, write, losses).await? {
            return Ok((Some(revision), result));
        }
    }
    Err(ApiError::conflict("every attempt conflicted with another write to the same objects; try again"))
}

/// The part of [`commit`] that is the same for all types of decisions.
fn check_and_submit(
    server: &ServerCore,
    write: Write,
    losses: AcceptedLosses,
) -> BoxFuture<'_, Result<Submitted, ApiError>> {
    Box::pin(async move {
        host_check::check(server, &write.changes).await?;
        submit(server, write, &losses).await
    })
}

/// Commits the changes that `decide` gives, in the name of `by`. `None` when there was nothing to change.
///
/// # Errors
/// See [`commit`].
pub async fn commit_changes(
    server: &ServerCore,
    by: &str,
    mut decide: impl FnMut() -> Result<Changes, ApiError> + Send,
) -> Result<Option<Revision>, ApiError> {
    commit_any_changes(server, by, AcceptedLosses::Nothing, &mut decide).await
}

/// [`commit_changes`] for changes that may give up data.
///
/// # Errors
/// The same.
pub async fn commit_losing(
    server: &ServerCore,
    by: &str,
    losses: AcceptedLosses,
    mut decide: impl FnMut() -> Result<Changes, ApiError> + Send,
) -> Result<Option<Revision>, ApiError> {
    commit_any_changes(server, by, losses, &mut decide).await
}

/// Not generic, so that the loop is compiled once for all callers.
fn commit_any_changes<'a>(
    server: &'a ServerCore,
    by: &'a str,
    losses: AcceptedLosses,
    decide: &'a mut (dyn FnMut() -> Result<Changes, ApiError> + Send),
) -> BoxFuture<'a, Result<Option<Revision>, ApiError>> {
    Box::pin(async move {
        let mut decision = || {
            Decision::of(decide().map(|changes| (entry(&server.replica, by, changes), ()))).losing(|()| losses.clone())
        };
        commit(server, Consistency::Linearizable, &mut decision).await.map(|(revision, ())| revision)
    })
}

/// Commits a decision about one object, and returns its key. No other object can lose its data by it.
///
/// Nearly every request ends here. The future is boxed, as those of the store and the client are, so that the compiler does not
/// build it and prove it `Send` again for each of them.
///
/// # Errors
/// Those of [`commit`], and that this member has lost touch with its cluster.
pub fn commit_object<'a>(
    server: &'a ServerCore,
    decision: &'a mut (dyn FnMut() -> Decision<Key> + Send),
) -> BoxFuture<'a, Result<Key, ApiError>> {
    Box::pin(async move {
        // On an outdated replica decisions would be wrong, and so would the hints of refusals.
        server.replica.require_current().await?;
        commit(server, Consistency::Linearizable, &mut Erased(decision)).await.map(|(_, key)| key)
    })
}

/// A decision whose type is the same for all callers.
struct Erased<'a>(&'a mut (dyn FnMut() -> Decision<Key> + Send));

impl Decide for Erased<'_> {
    type Output = Key;

    async fn decide(&mut self) -> Result<Decision<Key>, ApiError> {
        Ok((self.0)().losing(|key| AcceptedLosses::Requested(vec![key.clone()])))
    }
}
