//! `seedbed kept`: the data that members have set aside after failovers, prunes, rebuilds and restores.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use super::backup::stored::download;
use super::database::consent::ask;
use super::failover::overview;
use crate::instance::operate;
use crate::session::Session;
use seedbed_api::paths;
use seedbed_api::replication::{KeptRestorePost, KeptStatus};
use seedbed_status::replicas;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The arguments of `seedbed kept`.
#[derive(Args, Debug)]
pub struct KeptArgs {
    #[command(subcommand)]
    verb: KeptVerb,
}

#[derive(Subcommand, Debug)]
enum KeptVerb {
    /// List the data that members have kept aside
    #[command(visible_alias = "ls")]
    List,
    /// Write the kept root, or a kept volume, as a tar archive
    Export {
        /// The id, as `seedbed kept list` shows it
        id: String,
        /// This volume instead of the root
        #[arg(long, value_name = "POOL/NAME")]
        volume: Option<String>,
        /// The file to write, which must not exist; without it, standard output
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// Bring kept data back. The files that it replaces are kept in turn
    Restore {
        /// The id, as `seedbed kept list` shows it
        id: String,
        /// Create a stopped copy with this name instead
        #[arg(long = "as", value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        name: Option<String>,
    },
    /// Delete kept data
    Delete {
        /// The id, as `seedbed kept list` shows it
        id: String,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// Runs it.
///
/// # Errors
/// An error of the daemon or of the file, or no confirmation.
pub async fn run(args: &KeptArgs, session: &Session) -> Result<Exit, Failure> {
    let path = |id: &str| format!("{}?id={}", paths::KEPT, paths::escape(id));
    match &args.verb {
        KeptVerb::List => {
            let all = all(session).await?;
            let mut table =
                Table::new(["ID", "INSTANCE", "MEMBER", "STATE", "NEWER THAN", "SIZE", "VOLUMES", "CAUSE", "UNTIL"]);
            for it in &all {
                table.push([
                    &it.id,
                    &it.instance,
                    &it.member,
                    &it.state,
                    &it.replica_at,
                    &replicas::size(it),
                    &it.volumes.join(", "),
                    &it.cause,
                    &replicas::until(it).to_owned(),
                ]);
            }
            session.screen.write_table(&table, &json!(all))?;
        }
        KeptVerb::Export { id, volume, file } => {
            let volume = paths::escape(volume.as_deref().unwrap_or_default());
            download(&format!("{}&volume={volume}", path(id)), file.as_deref(), session).await?;
        }
        KeptVerb::Restore { id, name } => {
            let post = KeptRestorePost { id: id.clone(), name: name.clone().unwrap_or_default() };
            let done =
                json!(operate(session, (Method::POST, paths::KEPT), &json!(post), "Restoring the kept data").await?);
            let keys = done["metadata"]["restored"].as_array().into_iter().flatten().filter_map(Value::as_str);
            session.screen.say(&format!("Kept data {id} restored into {}", keys.collect::<Vec<_>>().join(", ")));
        }
        KeptVerb::Delete { id, yes } => {
            if let Some(it) = all(session).await?.into_iter().find(|it| it.id == *id) {
                session.screen.say(&loss(&it));
                ask(*yes, session)?;
            }
            operate(session, (Method::DELETE, &path(id)), &Value::Null, "Deleting the kept data").await?;
            session.screen.say(&format!("Kept data {id} deleted"));
        }
    }
    Ok(Exit::Done)
}

async fn all(session: &Session) -> Result<Vec<KeptStatus>, Failure> {
    overview(session).await.map(|it| [it.kept, it.retired].concat())
}

/// What the deletion of kept data gives up.
fn loss(KeptStatus { instance, member, replica_at, cause, retired_at, held, .. }: &KeptStatus) -> String {
    let rollback = if *held { " The apply can still be rolled back, and would not get them back." } else { "" };
    match retired_at {
        Some(at) => {
            format!("This deletes the files that {instance} had on {member} when it was {cause} at {at}.{rollback}")
        }
        None => format!("This deletes the only copy of what {instance} wrote on {member} after {replica_at}."),
    }
}
