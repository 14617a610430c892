//! `seedbed kept`: the data that members have kept aside after failovers.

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
            let all = overview(session).await?.kept;
            let mut table = Table::new(["ID", "INSTANCE", "MEMBER", "STATE", "NEWER THAN", "SIZE", "VOLUMES"]);
            for it in &all {
                table.push([
                    &it.id,
                    &it.instance,
                    &it.member,
                    &it.state,
                    &it.replica_at,
                    &replicas::size(it),
                    &it.volumes.join(", "),
                ]);
            }
            session.screen.write_table(&table, &json!(all))?;
        }
        KeptVerb::Export { id, volume, file } => {
            let volume = paths::escape(volume.as_deref().unwrap_or_default());
            download(&format!("{}&volume={volume}", path(id)), file.as_deref(), session).await?;
        }
        KeptVerb::Delete { id, yes } => {
            if let Some(it) = overview(session).await?.kept.into_iter().find(|it| it.id == *id) {
                session.screen.say(&format!(
                    "This deletes the only copy of what {} wrote on {} after {}.",
                    it.instance, it.member, it.replica_at
                ));
                ask(*yes, session)?;
            }
            operate(session, (Method::DELETE, &path(id)), &Value::Null, "Deleting the kept data").await?;
            session.screen.say(&format!("Kept data {id} deleted"));
        }
    }
    Ok(Exit::Done)
}
