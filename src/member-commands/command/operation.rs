//! `seedbed operation`: what members are doing for clients, and what they did last.

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use crate::instance::InProjects;
use crate::session::{Session, failure};
use seedbed_api::{Operation, paths};
use seedbed_model::OrderBy as _;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The arguments of `seedbed operation`.
#[derive(Args, Debug)]
pub struct OperationArgs {
    #[command(subcommand)]
    verb: OperationVerb,
}

/// The commands of `seedbed operation`.
#[derive(Subcommand, Debug)]
enum OperationVerb {
    /// List the operations of all members
    #[command(visible_alias = "ls")]
    List(InProjects),
    /// Show one operation
    Show {
        /// Its id
        id: String,
    },
    /// Wait until an operation ends, and fail if it has failed
    Wait {
        /// Its id
        id: String,
    },
    /// Cancel an operation
    #[command(visible_alias = "delete")]
    Cancel {
        /// Its id
        id: String,
    },
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &OperationArgs, session: &Session) -> Result<Exit, Failure> {
    let path = |id: &str| paths::operation(&paths::escape(id));
    match &args.verb {
        OperationVerb::List(place) => list(place, session).await?,
        OperationVerb::Show { id } => session.screen.write_value(&session.fetch(&path(id)).await?.0)?,
        OperationVerb::Wait { id } => {
            session.screen.write_value(&json!(session.client.wait(&path(id)).await.map_err(failure)?))?
        }
        OperationVerb::Cancel { id } => {
            session.change(Method::DELETE, &path(id), &Value::Null, None).await?;
            session.screen.say(&format!("Operation {id} cancelled"));
        }
    }
    Ok(Exit::Done)
}

/// All operations, the oldest first.
///
/// # Errors
/// An error of the daemon.
pub async fn all(place: &InProjects, session: &Session) -> Result<Vec<Operation>, Failure> {
    let by_status: BTreeMap<String, Vec<Operation>> =
        session.client.get(&place.path(paths::OPERATIONS, "recursion=1")).await.map_err(failure)?;
    let mut all: Vec<Operation> = by_status.into_values().flatten().collect();
    all.order_by(|operation| operation.created_at.parse::<jiff::Timestamp>().ok());
    Ok(all)
}

async fn list(place: &InProjects, session: &Session) -> Result<(), Failure> {
    let all = all(place, session).await?;
    let mut table = Table::new(["ID", "DESCRIPTION", "STATUS", "CREATED", "LOCATION"]);
    for Operation { id, description, status, created_at, location, .. } in &all {
        table.push([id, description, &status.to_uppercase(), created_at, location]);
    }
    session.screen.write_table(&table, &json!(all))
}
