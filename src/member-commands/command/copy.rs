//! `seedbed copy`, `move` and `rename`: other instances, other places and other names.

use clap::Args;
use hyper::Method;
use serde_json::{Value, json};

use crate::instance::{InProject, operate};
use crate::session::Session;
use seedbed_api::{InstanceSource, SourceType, paths};
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed copy`.
#[derive(Args, Debug)]
pub struct CopyArgs {
    /// The instance, or one of its snapshots: c1/before
    from: String,
    /// The name of the copy
    to: String,
    /// Leave its snapshots out
    #[arg(long)]
    instance_only: bool,
    /// The member of the copy; that of the instance by default
    #[arg(long, value_name = "MEMBER")]
    target: Option<String>,
    /// The storage pool of the copy; that of the instance by default
    #[arg(long, short, value_name = "POOL")]
    storage: Option<String>,
    /// Update the files and snapshots of an existing copy
    #[arg(long)]
    refresh: bool,
    #[command(flatten)]
    place: InProject,
}

/// The arguments of `seedbed move`.
#[derive(Args, Debug)]
pub struct MoveArgs {
    /// The instance, which must be stopped unless you add --restart
    name: String,
    /// Move a running instance: it is shut down, on btrfs and ZFS only for the last changes, and started on the new member
    #[arg(long, conflicts_with_all = ["storage", "target_project"])]
    restart: bool,
    /// Its new member, or @GROUP for any member of a group
    #[arg(long, value_name = "MEMBER", required_unless_present_any = ["storage", "target_project"])]
    target: Option<String>,
    /// Its new storage pool
    #[arg(long, short, value_name = "POOL")]
    storage: Option<String>,
    /// Its new project
    #[arg(long, value_name = "PROJECT")]
    target_project: Option<String>,
    #[command(flatten)]
    place: InProject,
}

/// The arguments of `seedbed rename`.
#[derive(Args, Debug)]
pub struct RenameArgs {
    /// The instance, which must be stopped, or one of its snapshots: c1/before
    from: String,
    /// The new name; for a snapshot, without the name of its instance
    to: String,
    #[command(flatten)]
    place: InProject,
}

/// Copies it. The copy does not run.
///
/// # Errors
/// Why it cannot be copied.
pub async fn run(args: &CopyArgs, session: &Session) -> Result<Exit, Failure> {
    let CopyArgs { from, to, instance_only, target, storage, refresh, place } = args;
    let (kind, source) = (SourceType::Copy, from.clone());
    let source =
        InstanceSource { kind, source, instance_only: *instance_only, refresh: *refresh, ..InstanceSource::default() };
    let mut body = json!({ "name": to, "source": source });
    if let Some(pool) = storage {
        body["devices"] = root_in(pool, &path_of(from, place), session).await?;
    }
    let query = Vec::from_iter(target.iter().map(|target| format!("target={}", paths::escape(target))));
    operate(session, (Method::POST, &place.all(&query)), &body, &format!("Copying {from}")).await?;
    session
        .screen
        .say(&format!("{to} is a copy of {from}; to start it: {}", suggest!("start {} {}", to, place.option_words())));
    Ok(Exit::Done)
}

/// Renames it.
///
/// # Errors
/// When the name is taken, and when the instance runs.
pub async fn rename(args: &RenameArgs, session: &Session) -> Result<Exit, Failure> {
    let RenameArgs { from, to, place } = args;
    let path = path_of(from, place);
    operate(session, (Method::POST, &path), &json!({ "name": to }), &format!("Renaming {from}")).await?;
    session.screen.say(&format!("{from} is now called {to}"));
    Ok(Exit::Done)
}

/// Moves it to another member, pool or project.
///
/// # Errors
/// When it runs, and when the member cannot take it.
pub async fn relocate(args: &MoveArgs, session: &Session) -> Result<Exit, Failure> {
    let MoveArgs { name, restart, target, storage, target_project, place } = args;
    let mut query = Vec::from_iter(target.iter().map(|target| format!("target={}", paths::escape(target))));
    query.extend(restart.then(|| "restart=true".to_owned()));
    let body = json!({ "migration": true, "pool": storage, "project": target_project });
    operate(session, (Method::POST, &place.one(name, "", &query)), &body, &format!("Moving {name}")).await?;
    let place = InProject { project: target_project.clone().or_else(|| place.project.clone()) };
    let (shown, _) = session.fetch(&place.one(name, "", &[])).await?;
    let member = shown["location"].as_str().filter(|member| *member != "none").unwrap_or("this server");
    let start = format!("; to start it: {}", suggest!("start {} {}", name, place.option_words()));
    session.screen.say(&format!("{name} is on {member}{}", if shown["status"] == "Stopped" { &start } else { "" }));
    Ok(Exit::Done)
}

/// The path of an instance or of a snapshot.
fn path_of(name: &str, place: &InProject) -> String {
    match name.split_once('/') {
        Some((name, snapshot)) => place.one(name, &format!("/snapshots/{}", paths::escape(snapshot)), &[]),
        None => place.one(name, "", &[]),
    }
}

/// The root disk of what is at `path`, in another pool.
async fn root_in(pool: &str, path: &str, session: &Session) -> Result<Value, Failure> {
    let (shown, _) = session.fetch(path).await?;
    let mut devices = shown["expanded_devices"].as_object().cloned().unwrap_or_default();
    devices.retain(|_, device| device["type"] == "disk" && device["path"] == "/");
    devices.values_mut().for_each(|root| root["pool"] = json!(pool));
    Ok(Value::Object(devices))
}
