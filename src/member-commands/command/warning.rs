//! `seedbed warning`: what lasts and needs an administrator.

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::json;

use crate::session::{Session, failure};
use seedbed_api::{Warning, WarningPut, WarningStatus, paths};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The arguments of `seedbed warning`.
#[derive(Args, Debug)]
pub struct WarningArgs {
    #[command(subcommand)]
    verb: WarningVerb,
}

/// The commands of `seedbed warning`.
#[derive(Subcommand, Debug)]
enum WarningVerb {
    /// List the unacknowledged warnings
    #[command(visible_alias = "ls")]
    List {
        /// Include acknowledged warnings
        #[arg(long)]
        all: bool,
    },
    /// Acknowledge a warning; it is shown again when its cause returns
    #[command(visible_alias = "ack")]
    Acknowledge {
        /// Its UUID
        uuid: String,
    },
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &WarningArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        WarningVerb::List { all } => {
            let mut warnings: Vec<Warning> =
                session.client.get(&format!("{}?recursion=1", paths::WARNINGS)).await.map_err(failure)?;
            warnings.retain(|warning| *all || warning.status == WarningStatus::New);
            let mut table = Table::new(["UUID", "SEVERITY", "OBJECT", "LOCATION", "MESSAGE"]);
            for Warning { uuid, severity, entity_url, location, last_message, .. } in &warnings {
                table.push([uuid, severity, entity_url, location, last_message]);
            }
            session.screen.write_table(&table, &json!(warnings))?;
        }
        WarningVerb::Acknowledge { uuid } => {
            let path = format!("{}/{}", paths::WARNINGS, paths::escape(uuid));
            session
                .change(Method::PUT, &path, &json!(WarningPut { status: WarningStatus::Acknowledged }), None)
                .await?;
        }
    }
    Ok(Exit::Done)
}
