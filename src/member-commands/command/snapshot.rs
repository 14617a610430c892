//! `seedbed snapshot` and `restore`: the snapshots of an instance.

use clap::Args;
use hyper::Method;
use serde_json::{Value, json};

use super::database::restore::DatabaseRestore;
use crate::instance::{InProject, operate};
use crate::session::Session;
use seedbed_api::{NEVER, paths};
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed snapshot`.
#[derive(Args, Debug)]
pub struct SnapshotArgs {
    /// The instance
    name: String,
    /// The name of the snapshot; the cluster chooses one when it is left out
    snapshot: Option<String>,
    /// Delete it instead
    #[arg(long, requires = "snapshot")]
    delete: bool,
    /// Keep it until it is deleted, whatever `snapshots.expiry` says
    #[arg(long, conflicts_with = "delete")]
    no_expiry: bool,
    #[command(flatten)]
    place: InProject,
}

/// The arguments of `seedbed restore`.
#[derive(Args, Debug)]
pub struct RestoreArgs {
    /// The instance
    #[arg(required_unless_present = "database")]
    name: Option<String>,
    /// The snapshot to restore
    #[arg(required_unless_present = "database")]
    snapshot: Option<String>,
    /// Restore only the files, and keep the present configuration
    #[arg(long, conflicts_with = "database")]
    disk_only: bool,
    #[command(flatten)]
    whole: DatabaseRestore,
    #[command(flatten)]
    place: InProject,
}

/// Makes a snapshot, or deletes one.
///
/// # Errors
/// Why it cannot be made, and that there is none to delete.
pub async fn run(args: &SnapshotArgs, session: &Session) -> Result<Exit, Failure> {
    let SnapshotArgs { name, snapshot, delete, no_expiry, place } = args;
    let called = snapshot.as_deref().unwrap_or_default();
    if *delete {
        let path = place.one(name, &format!("/snapshots/{}", paths::escape(called)), &[]);
        operate(session, (Method::DELETE, &path), &Value::Null, &format!("Deleting {name}/{called}")).await?;
        session.screen.say(&format!("{name}/{called} is deleted"));
        return Ok(Exit::Done);
    }
    let path = place.one(name, "/snapshots", &[]);
    let body = json!({ "name": called, "expires_at": no_expiry.then_some(NEVER) });
    operate(session, (Method::POST, &path), &body, &format!("Creating a snapshot of {name}")).await?;
    let listed = session.fetch(&place.one(name, "/snapshots", &["recursion=1".to_owned()])).await;
    let newest = listed.ok().and_then(|(all, _)| Some(all.as_array()?.last()?["expires_at"].as_str()?.to_owned()));
    let expiry = newest.filter(|at| at != NEVER).map(|at| format!(", and expires at {at}")).unwrap_or_default();
    session
        .screen
        .say(&format!("Snapshot created{expiry}; to see all: {}", suggest!("info {} {}", name, place.option_words())));
    Ok(Exit::Done)
}

/// Brings back a snapshot, with the configuration of that time.
///
/// # Errors
/// When there is no such snapshot, and why it cannot come back.
pub async fn restore(args: &RestoreArgs, session: &Session) -> Result<Exit, Failure> {
    let RestoreArgs { name, snapshot, disk_only, whole, place } = args;
    if let Some(file) = &whole.database {
        return whole.run(file, session).await;
    }
    let (name, snapshot) = (name.as_deref().unwrap_or_default(), snapshot.as_deref().unwrap_or_default());
    let body = json!({ "restore": snapshot, "disk_only": disk_only });
    operate(session, (Method::PUT, &place.one(name, "", &[])), &body, &format!("Restoring {name}")).await?;
    session.screen.say(&format!("{}{name} is restored to {snapshot}", if *disk_only { "The root of " } else { "" }));
    Ok(Exit::Done)
}
