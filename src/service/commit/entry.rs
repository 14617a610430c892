//! Log entries: how they are stamped and submitted.

use futures_util::future::BoxFuture;

use crate::error::store_failed;
use crate::peers::request_origin;
use crate::replica::Replica;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_model::{Change, Command, Expect, FailedPrecondition, Reply, Revision, Write};
use seedbed_plan::requests::Stamp;
use seedbed_plan::{AcceptedLosses, receiving_members};
use seedbed_reconcile::loss_check;

/// The preconditions and the changes of an entry. All of the changes are applied, or none.
pub type Changes = (Vec<Expect>, Vec<Change>);

/// The outcome of a submission.
pub enum Submitted {
    /// It was applied as this revision.
    Applied(Revision),
    /// These preconditions did not hold, and nothing was changed.
    Refused(Vec<FailedPrecondition>),
}

/// The id, the time and the author of a new entry.
pub fn stamp(replica: &Replica, by: &str) -> Stamp {
    Stamp { request: uuid::Uuid::new_v4().to_string(), at: replica.now(), by: by.to_owned() }
}

/// A new entry in the name of `by`.
pub fn entry(replica: &Replica, by: &str, (expect, changes): Changes) -> Write {
    let Stamp { request, at, by } = stamp(replica, by);
    Write { request, at, by, origin: request_origin::now(), expect, changes }
}

/// Submits an entry once.
///
/// # Errors
/// When the cluster takes no writes, when a project forbids the entry, and when it would break an instance.
pub fn submit<'a>(
    server: &'a ServerCore,
    mut write: Write,
    losses: &'a AcceptedLosses,
) -> BoxFuture<'a, Result<Submitted, ApiError>> {
    Box::pin(async move {
        super::level_check::admit(&server.replica, &write)?;
        super::ciphertext_check::admit(&server.replica.store(), &write)?;
        server.marks.mark_copies(&server.replica.node(), &mut write).map_err(store_failed)?;
        loss_check::admit(&server.replica.store(), &mut write, losses)
            .map_err(store_failed)?
            .map_err(ApiError::conflict)?;
        write
            .expect
            .extend(receiving_members(&write.changes, &|key| server.replica.store().get(key)).map_err(store_failed)?);
        super::instance_check::admit(&server.replica.store(), &mut write)?;
        let _turn = server.admission.admit(&server.replica.store(), &mut write).await?;
        let command = request_origin::with_origin(Command::Write(write));
        match server.replica.store().submit(command).await.map_err(store_failed)? {
            Reply::Applied { revision } => Ok(Submitted::Applied(revision)),
            Reply::Refused { faults } => Ok(Submitted::Refused(faults)),
            Reply::Nothing => Err(ApiError::failed("the log did not accept the command")),
        }
    })
}

/// Submits changes once, for loops that read the state again by themselves.
///
/// # Errors
/// 409 when something has changed since it was read, and those of [`submit`].
pub async fn commit_once(server: &ServerCore, by: &str, changes: Changes) -> Result<Revision, ApiError> {
    commit_once_losing(server, by, changes, &AcceptedLosses::Nothing).await
}

/// [`commit_once`] for changes that may give up data.
///
/// # Errors
/// The same.
pub async fn commit_once_losing(
    server: &ServerCore,
    by: &str,
    changes: Changes,
    losses: &AcceptedLosses,
) -> Result<Revision, ApiError> {
    match submit(server, entry(&server.replica, by, changes), losses).await? {
        Submitted::Applied(revision) => Ok(revision),
        Submitted::Refused(faults) => {
            let changed: Vec<String> = faults.iter().map(|fault| fault.expected.key.to_string()).collect();
            Err(ApiError::conflict(format!(
                "changed by another write in the meantime: {}; try again",
                changed.join(", ")
            )))
        }
    }
}
