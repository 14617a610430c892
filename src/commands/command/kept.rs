//! `seedbed kept`: the data that was set aside by prunes, rebuilds, restores and failovers.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde_json::json;

use crate::consent::ask;
use crate::download::download;
use crate::session::{Session, failure};
use seedbed_api::paths;
use seedbed_api::replication::{KeptRestorePost, KeptStatus};
use seedbed_status::replicas;
use seedbed_target::{Capability, RestoredData};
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
    /// List the kept data
    #[command(visible_alias = "ls")]
    List,
    /// Write the kept root, or a kept volume, as a tar archive; not on LXD or Incus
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
    let target = session.target();
    match &args.verb {
        KeptVerb::List => {
            let all = target.kept_data().await.map_err(failure)?;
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
            let alternative = "export the object seedbed-kept-ID with the client of that server";
            session.require(Capability::ExportsKeptData, "kept export", alternative)?;
            let volume = paths::escape(volume.as_deref().unwrap_or_default());
            let path = format!("{}?id={}&volume={volume}", paths::KEPT, paths::escape(id));
            download(&path, file.as_deref(), session).await?;
        }
        KeptVerb::Restore { id, name } => {
            let request = KeptRestorePost { id: id.clone(), name: name.clone().unwrap_or_default() };
            let RestoredData { keys, warnings } = target.restore_kept(&request).await.map_err(failure)?;
            warnings.iter().for_each(|warning| session.screen.say(&format!("warning: {warning}")));
            session.screen.say(&format!("Kept data {id} restored into {}", keys.join(", ")));
        }
        KeptVerb::Delete { id, yes } => {
            if let Some(it) = target.kept_data().await.map_err(failure)?.into_iter().find(|it| it.id == *id) {
                session.screen.say(&loss(&it));
                ask(*yes, session)?;
            }
            target.delete_kept(id).await.map_err(failure)?;
            session.screen.say(&format!("Kept data {id} deleted"));
        }
    }
    Ok(Exit::Done)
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
