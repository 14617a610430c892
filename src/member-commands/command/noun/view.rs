//! `list`, `show` and `info`.

use serde_json::Value;

use super::shape::table;
use super::{Named, ScopeArgs};
use crate::command::status;
use crate::session::Session;
use seedbed_kinds::Kind;
use seedbed_model::{Key, ProjectName};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Prints all objects of a kind; for programs, the array of LXD's API.
///
/// # Errors
/// An error of the daemon.
pub async fn list(kind: &dyn Kind, place: &ScopeArgs, session: &Session) -> Result<(), Failure> {
    let (objects, _) = session.fetch(&place.recursed(kind)).await?;
    let rows = objects.as_array().map(Vec::as_slice).unwrap_or_default();
    session.screen.write_table(&table(kind, rows), &objects)
}

/// Prints one object in the form of LXD's API.
///
/// # Errors
/// An error of the daemon.
pub async fn show(kind: &dyn Kind, named: &Named, session: &Session) -> Result<(), Failure> {
    let (object, _): (Value, _) = session.fetch(&named.place.object(kind, &named.name)).await?;
    session.screen.write_value(&object)
}

/// Prints the status of one object on every member.
///
/// # Errors
/// An error of the daemon.
pub async fn info(kind: &dyn Kind, named: &Named, session: &Session) -> Result<Exit, Failure> {
    // A missing object gives the same error as with the other verbs.
    session.fetch(&named.place.object(kind, &named.name)).await?;
    let project = named.place.project.as_deref().map(ProjectName::from).unwrap_or_default();
    status::once(&[Key::in_project(kind.words().kind, &project, &named.name)], session).await
}
