//! The commands for manifests. They work on a Seedbed cluster, and with `--remote` on LXD and Incus.

mod adopt;
mod against;
pub(crate) mod apply;
mod confirm;
mod drift;
pub mod export;
mod history;
pub mod hold;
mod plan;
mod protect;
mod remotes;
mod rollback;
pub mod status;
mod validate;
mod watch;

use clap::Subcommand;

use crate::session::Session;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// One of these commands.
#[derive(Subcommand, Debug)]
pub enum ManifestVerb {
    /// Check manifests without any daemon
    Validate(validate::ValidateAgainstArgs),
    /// Show what an apply would change
    #[command(alias = "diff")]
    Plan(plan::PlanArgs),
    /// Bring the cluster to the state that manifests declare
    Apply(Box<apply::ApplyArgs>),
    /// Keep the changes of an apply with --confirm
    Confirm(confirm::ConfirmArgs),
    /// Show the changes of past applies
    History(history::HistoryArgs),
    /// Undo the last apply, or all applies after a revision
    Rollback(rollback::RollbackCommandArgs),
    /// Keep the cluster at the state that a directory declares, in the foreground
    Watch(watch::WatchArgs),
    /// Manage the names of other servers: Seedbed, LXD or Incus
    Remote(remotes::RemotesArgs),
    /// Hand objects over to a source
    Adopt(adopt::AdoptArgs),
    /// Protect objects from deletion
    Protect(protect::ProtectArgs),
    /// Show the status of every object on every member
    Status(status::StatusArgs),
    /// Show where the cluster differs from its manifests, or a member from the cluster
    Drift(drift::DriftArgs),
    /// Suspend sources and healing for an object for a time
    Hold(hold::HoldArgs),
    /// Print the stored state as a manifest
    Export(export::ExportArgs),
}

impl ManifestVerb {
    /// Runs it.
    ///
    /// # Errors
    /// Those of the command.
    pub async fn run(&self, session: &Session) -> Result<Exit, Failure> {
        let session = &session.detected().await?;
        // A controller joins no server: a commit could otherwise erase any remote of its machine.
        if let (Some(lxd), Self::Validate(_) | Self::Plan(_) | Self::Apply(_)) = (session.lxd(), self) {
            lxd.allow_forming(crate::remote::of_members());
        }
        match self {
            Self::Validate(args) => validate::run(args, session).await,
            Self::Plan(args) => plan::run(args, session).await,
            Self::Apply(args) => apply::run(args, session).await,
            Self::Confirm(args) => confirm::run(args, session).await,
            Self::History(args) => history::run(args, session).await,
            Self::Rollback(args) => rollback::run(args, session).await,
            Self::Watch(args) => watch::run(args, session).await,
            Self::Remote(args) => remotes::run(args, session).await,
            Self::Adopt(args) => adopt::run(args, session).await,
            Self::Protect(args) => protect::run(args, session).await,
            Self::Status(args) => status::run(args, session).await,
            Self::Drift(args) => drift::run(args, session).await,
            Self::Hold(args) => hold::run(args, session).await,
            Self::Export(args) => export::run(args, session).await,
        }
    }
}
