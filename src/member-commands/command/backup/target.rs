//! `seedbed backup target`: the restic repositories that backups go to.

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use hyper::Method;
use seedbed_api::paths;
use seedbed_model::suggest;
use serde_json::json;

use super::stored::{report, work};
use crate::command::noun::{self, Named, ScopeArgs};
use crate::session::Session;
use seedbed_kinds::backup_target::BackupTarget;
use seedbed_terminal::failure::Failure;

/// The verbs.
#[derive(Subcommand, Debug)]
pub enum TargetVerb {
    /// List the backup targets
    #[command(visible_alias = "ls")]
    List,
    /// Show a backup target
    Show {
        /// Its name
        name: String,
    },
    /// Add a backup target; its repository is created unless it exists
    Add(AddTargetArgs),
    /// Check that the repository has all data of its backups, with restic check; backups wait meanwhile
    Check {
        /// Its name
        name: String,
    },
    /// Remove a backup target; its repository and its backups stay
    #[command(visible_alias = "rm")]
    Remove {
        /// Its name
        name: String,
    },
}

/// The arguments of `seedbed backup target add`.
#[derive(Args, Debug)]
pub struct AddTargetArgs {
    /// Its name
    name: String,
    /// The restic repository: a directory that every member has mounted, or an address such as s3:https://HOST/BUCKET
    repository: String,
    /// The file on every member with the password of the repository
    #[arg(long, value_name = "FILE")]
    password_file: String,
    /// A file on every member with environment variables for restic
    #[arg(long, value_name = "FILE")]
    environment_file: Option<String>,
    /// An extended option of restic; may be given several times
    #[arg(long, value_name = "KEY=VALUE")]
    option: Vec<String>,
    /// When the database of the cluster is backed up: a cron line, @daily (the default) or @never
    #[arg(long, value_name = "SCHEDULE")]
    database_schedule: Option<String>,
    /// Only restore from it, and neither write nor delete backups
    #[arg(long)]
    read_only: bool,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(verb: &TargetVerb, session: &Session) -> Result<(), Failure> {
    let place = || ScopeArgs { target: None, project: None };
    let named = |name: &String| Named { name: name.clone(), place: place() };
    match verb {
        TargetVerb::List => noun::list(&BackupTarget, &place(), session).await,
        TargetVerb::Show { name } => noun::show(&BackupTarget, &named(name), session).await,
        TargetVerb::Remove { name } => noun::delete(&BackupTarget, &named(name), session).await,
        TargetVerb::Check { name } => {
            let done =
                work(session, (Method::POST, paths::BACKUP_CHECK), &json!({ "from": name }), "Checking the repository")
                    .await?;
            report(&done, &format!("restic has found no errors in {name}"), session)
        }
        TargetVerb::Add(args) => {
            let mut body = json!({
                "name": args.name,
                "repository": args.repository,
                "password_file": args.password_file,
                "environment_file": args.environment_file,
                "options": BTreeMap::from_iter(noun::pairs(&args.option)?),
                "database_schedule": args.database_schedule,
            });
            if args.read_only {
                body["read_only"] = true.into();
            }
            session.change(Method::POST, &place().creation(&BackupTarget), &body, None).await?;
            session.screen.say(&format!(
                "Backup target {} added. To check it: {}",
                args.name,
                suggest!("backup status")
            ));
            Ok(())
        }
    }
}
