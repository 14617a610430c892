//! The copy of a volume or a container in this cluster, once its files are sent.

use hyper::Method;
use serde_json::{Value, json};

use super::backups::BACKUP_LIFETIME;
use super::origin::{call, find, is_stopped};
use super::workload::MigratedWorkload;
use crate::apply::{self, How, Invocation};
use crate::follow::{Ended, Goal, follow};
use crate::session::{Session, failure};
use seedbed_client::ClientError;
use seedbed_model::{Declared, Desired, Revision, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Whether this cluster has an object of its name.
pub async fn exists(workload: &MigratedWorkload, session: &Session) -> Result<bool, Failure> {
    Ok(find(&session.client, &workload.path("")).await.map_err(failure)?.is_some())
}

/// Waits until the files are unpacked, and applies the declaration: an import leaves out the hardware addresses.
pub async fn declare(workload: &MigratedWorkload, declared: Declared, session: &Session) -> Result<(), Failure> {
    let mut session = session.clone();
    session.screen.is_quiet = true;
    let keys = [workload.key.clone()];
    let unpacked =
        follow(&Goal { keys: &keys, revision: Revision::default(), limit: BACKUP_LIFETIME }, &session).await?;
    let unready =
        || Failure::new(Exit::NotConverged, "it is not ready").hint(suggest!("status {}", keys[0]).to_string());
    // An import that fails is taken back, and the apply would create the object empty.
    if unpacked.ended != Ended::Converged || !exists(workload, &session).await? {
        return Err(unready());
    }
    let desired = Desired { objects: [(workload.key.clone(), declared)].into() };
    let invocation = Invocation::new(desired, Vec::new(), &[], &How { merge: true, ..How::default() });
    let plan = apply::plan(&invocation, &session).await?;
    let done = apply::commit(plan, &invocation, BACKUP_LIFETIME, &session).await?;
    if done.followed.ended == Ended::Converged { Ok(()) } else { Err(unready()) }
}

/// Starts a container unless it runs.
pub async fn start(container: &MigratedWorkload, session: &Session) -> Result<(), ClientError> {
    let (client, path) = (&session.client, container.path("/state"));
    if !is_stopped(&client.get::<Value>(&path).await?) {
        return Ok(());
    }
    call(client, Method::PUT, &path, &json!({"action": "start"})).await
}

/// Takes back a start that has failed, which its member may otherwise try again.
pub async fn keep_off(container: &MigratedWorkload, session: &Session) -> Result<(), ClientError> {
    let (client, path) = (&session.client, container.path("/state"));
    match call(client, Method::PUT, &path, &json!({"action": "stop", "force": true})).await {
        Err(error) if error.status() == Some(400) && is_stopped(&client.get::<Value>(&path).await?) => Ok(()),
        stopped => stopped,
    }
}

/// Deletes it, and returns whether it was there.
pub async fn delete(workload: &MigratedWorkload, session: &Session) -> Result<bool, ClientError> {
    match call(&session.client, Method::DELETE, &workload.path(""), &Value::Null).await {
        Err(error) if error.status() == Some(404) => Ok(false),
        deleted => deleted.map(|()| true),
    }
}
