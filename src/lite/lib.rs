//! The commands that both programs have. `seedbed-lite` has only these, and needs no daemon for them.

use clap::Subcommand;

use seedbed_commands::command::{
    adopt, apply, confirm, drift, export, history, hold, kept, plan, protect, remotes, rollback, source, status,
    validate,
};
use seedbed_commands::render;
use seedbed_commands::session::Session;
use seedbed_commands::site::{LocalSites, server};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// One of these commands.
#[derive(Subcommand, Debug)]
pub enum ManifestVerb {
    /// Check manifests without any daemon
    Validate(validate::ValidateAgainstArgs),
    /// Print manifests as they will be applied, without any daemon
    Render(Box<render::RenderArgs>),
    /// Show what an apply would change
    #[command(alias = "diff")]
    Plan(Box<plan::PlanArgs>),
    /// Bring the cluster to the state that manifests declare
    Apply(Box<apply::ApplyArgs>),
    /// Keep the changes of an apply with --confirm
    Confirm(confirm::ConfirmArgs),
    /// Show the changes of past applies
    History(history::HistoryArgs),
    /// Undo the last apply, or all applies after a revision
    Rollback(rollback::RollbackCommandArgs),
    /// Apply a directory, a repository or its sites after each change, in the foreground
    Watch(Box<seedbed_controller::WatchArgs>),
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
    /// List, restore and delete the data that was set aside
    Kept(kept::KeptArgs),
    /// Print the stored state as a manifest
    Export(export::ExportArgs),
    /// Manage the directories and repositories that a cluster or a controller follows
    Source(source::SourceArgs),
}

impl ManifestVerb {
    /// Runs it.
    ///
    /// # Errors
    /// Those of the command.
    pub async fn run(mut self, session: &Session) -> Result<Exit, Failure> {
        self.resolve_site(session.screen).await?;
        let Some((name, paths)) = self.site_on_its_server() else { return self.run_on(session).await };
        let sites = LocalSites::open(paths, session.screen).await?;
        let session = server::session_for(sites.site(name, session.screen)?, session)?;
        if let Some(server) = session.remote.server_options() {
            server.declare();
        }
        self.run_on(&session).await.map(|exit| session.ended(exit))
    }

    /// A path within a site means that site.
    async fn resolve_site(&mut self, screen: Screen) -> Result<(), Failure> {
        match self {
            Self::Validate(args) => args.resolve_site(screen).await,
            Self::Render(args) => args.resolve_site(screen).await,
            Self::Plan(args) => args.resolve_site(screen).await?,
            Self::Apply(args) => args.resolve_site(screen).await?,
            Self::Drift(args) => args.resolve_site(screen).await?,
            Self::Watch(args) => args.resolve_site(screen).await?,
            _ => {}
        }
        Ok(())
    }

    /// The site whose server the command talks to, and its paths. `watch` finds the servers of its sites itself.
    fn site_on_its_server(&self) -> Option<(&str, &[String])> {
        match self {
            Self::Plan(args) => args.site_on_its_server(),
            Self::Apply(args) => Some((args.site.as_deref()?, &args.paths)),
            Self::Drift(args) => Some((args.site.as_deref()?, &args.paths)),
            _ => None,
        }
    }

    async fn run_on(&self, session: &Session) -> Result<Exit, Failure> {
        let session = &if matches!(self, Self::Render(_)) { session.clone() } else { session.detected().await? };
        // A controller joins no server: a commit could otherwise erase any remote of its machine.
        if matches!(self, Self::Validate(_) | Self::Plan(_) | Self::Apply(_)) {
            session.allow_forming();
        }
        match self {
            Self::Validate(args) => validate::run(args, session).await,
            Self::Render(args) => render::run(args, session.screen).await,
            Self::Plan(args) => plan::run(args, session).await,
            Self::Apply(args) => apply::run(args, session).await,
            Self::Confirm(args) => confirm::run(args, session).await,
            Self::History(args) => history::run(args, session).await,
            Self::Rollback(args) => rollback::run(args, session).await,
            Self::Watch(args) => seedbed_controller::run(args, session).await,
            Self::Remote(args) => remotes::run(args, session).await,
            Self::Adopt(args) => adopt::run(args, session).await,
            Self::Protect(args) => protect::run(args, session).await,
            Self::Status(args) => status::run(args, session).await,
            Self::Drift(args) => drift::run(args, session).await,
            Self::Hold(args) => hold::run(args, session).await,
            Self::Kept(args) => kept::run(args, session).await,
            Self::Export(args) => export::run(args, session).await,
            Self::Source(args) => source::run(args, session).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hints_know_the_commands_of_the_small_program() {
        let program = ManifestVerb::augment_subcommands(clap::Command::new("seedbed-lite"));
        let mut commands: Vec<&str> = program.get_subcommands().map(clap::Command::get_name).collect();
        commands.extend(["explain", "schema"]);
        assert_eq!(commands, seedbed_model::LITE_COMMANDS);
    }
}
