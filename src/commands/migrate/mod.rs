//! `seedbed migrate --from REMOTE`: brings an LXD or Incus over.
//!
//! | step | module |
//! |---|---|
//! | read the source | `origin` |
//! | make manifests for this cluster of its export | `draft`, `addresses` |
//! | take out what this cluster refuses | `sift` |
//! | write them, and keep track of what is copied | `directory` |
//! | find what is to be copied, and what keeps it back | `queue`, `workload`, `refusals`, `holds` |
//! | apply all but instances and volumes | `apply` |
//! | copy | `copier`: `images`, and `backups`, which pass through `archive` and `scan` and become `copies` |
//! | start again what was stopped in vain | `copier`, `originals` |
//!
//! The first three steps belong to the first run. Later runs follow the manifests, which the user may have edited.

mod addresses;
mod archive;
mod backups;
mod copier;
mod copies;
mod directory;
mod draft;
mod holds;
mod ids;
mod images;
mod meter;
mod origin;
mod originals;
mod queue;
mod refusals;
mod report;
mod scan;
mod sift;
mod signals;
mod workload;

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::apply::{self, How, Invocation};
use crate::command::apply::is_wanted;
use crate::duration;
use crate::session::Session;
use copier::Copier;
use directory::MigrationDirectory;
use draft::{Arrival, is_workload};
use origin::SourceServer;
use queue::{CopyQueue, RunningPolicy};
use refusals::FutureCluster;
use report::MigrationReport;
use seedbed_model::Desired;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::{LayerArgs, variable};
use signals::EndSignals;

/// The arguments of `seedbed migrate`.
#[derive(Args, Debug)]
pub struct MigrateArgs {
    /// The LXD or Incus, named as for --remote: lxd, incus, a remote of their clients or of seedbed, or a socket
    #[arg(long, value_name = "REMOTE")]
    from: String,
    /// Where the manifests and the progress are written; a run with the same directory resumes
    #[arg(value_name = "DIR", default_value = "migration")]
    dir: PathBuf,
    /// Only write the manifests, and show what would be copied and what cannot be migrated
    #[arg(long)]
    dry_run: bool,
    /// Stop running containers on the source before they are copied; they stay stopped there unless the copy fails
    #[arg(long)]
    stop: bool,
    /// Start the copies of the containers that --stop has stopped
    #[arg(long, requires = "stop")]
    start: bool,
    /// Copy running containers without stopping them: files that change meanwhile may be inconsistent
    #[arg(long)]
    live: bool,
    /// Copy the objects of the source's member OLD to the member NEW, in the first run; may be given several times
    #[arg(long, value_name = "OLD=NEW", value_parser = variable)]
    member: Vec<(String, String)>,
    /// How long a container may take to stop, and the members to create pools and networks
    #[arg(long, value_parser = duration::parse, default_value = "120s", value_name = "TIME")]
    timeout: Duration,
    /// Do not ask, even at a terminal
    #[arg(short, long)]
    yes: bool,
}

/// Runs it.
///
/// # Errors
/// When a server cannot be read, the directory cannot be used, or the manifests are refused.
pub async fn run(args: &MigrateArgs, session: &Session) -> Result<Exit, Failure> {
    if let Some(lxd) = session.detected().await?.lxd() {
        let text = format!("--remote names the Seedbed cluster to migrate to, and this is {}", lxd.info.display_name());
        return Err(Failure::usage(text).hint("name the LXD or Incus with --from"));
    }
    let origin = SourceServer::read(&args.from, session).await?;
    let arrival = Arrival::read(&args.member, &origin, session).await?;
    let mut directory = MigrationDirectory::open(&args.dir, &origin)?;
    if directory.is_new() {
        let mut draft = draft::of(&origin, &arrival);
        addresses::keep(&mut draft.desired, &origin, &arrival).await?;
        sift::sift(&mut draft, &origin, session).await?;
        directory.write_draft(draft, &arrival)?;
    } else if !args.member.is_empty() && arrival.places != directory.progress.places {
        let text = format!("--member differs from the run that has written {}", args.dir.display());
        return Err(Failure::usage(text).hint("leave it out, and name other members in the manifests"));
    }
    let paths = [args.dir.display().to_string()];
    let input = session.read_manifests(&paths, &LayerArgs::default())?;
    let declared = origin.with_secrets(apply::resolved(input.loaded.desired, session).await?);
    let site = declared.objects.clone().into_iter().filter(|(key, _)| !is_workload(key)).collect();
    let how = How { merge: true, ..How::default() };
    let site = Invocation::new(Desired { objects: site }, input.sources, &paths, &how);
    let site = Invocation { reason: format!("migration from {}", origin.snapshot.info.display_name()), ..site };

    let mut report = MigrationReport::new(&directory.progress, &declared, &origin);
    let policy = RunningPolicy { stop: args.stop.then_some(args.timeout), start: args.start, live: args.live };
    let cluster = FutureCluster { declared: &declared, held: &arrival.held };
    let queue = CopyQueue::read((&origin, cluster), &directory.progress, policy, session).await?;
    queue.announce(&mut report);
    report.show_ahead(session.screen)?;
    let plan = apply::plan(&site, session).await?;
    apply::show(&plan, &site.title, session.screen)?;
    if !queue.errors.is_empty() {
        let failed = Failure::new(Exit::Failed, "this cluster would refuse the volumes and containers");
        let failed = queue.errors.iter().fold(failed, |failed, error| failed.detail(error.message.clone()));
        return Err(failed.untouched("Nothing was changed.").hint(format!("correct the manifests in {}", paths[0])));
    }
    if args.dry_run {
        session.screen.say(&format!("The manifests are in {}. Nothing was applied or copied.", paths[0]));
        return report.finish_dry_run(session.screen);
    }
    if !args.yes && !is_wanted() {
        session.screen.say("Nothing was changed.");
        return Ok(Exit::Refused);
    }
    let done = apply::commit(plan, &site, args.timeout, session).await?;
    if done.followed.ended != crate::follow::Ended::Converged {
        apply::report(&done, session)?;
        return Err(Failure::new(Exit::NotConverged, "the pools, networks and profiles are not ready")
            .untouched("Nothing was copied.")
            .hint(format!("correct the manifests in {}, and run the same command again", paths[0])));
    }
    if is_interrupted(Copier::new((&origin, session), queue, &mut directory, &mut report)).await? {
        let failure = report.with_originals(Failure::new(Exit::NotConverged, "the migration was interrupted"));
        return Err(failure.hint("run the same command again to resume it"));
    }
    report.finish(session.screen)
}

/// Copies until a signal comes. The originals are then started again, unless a second signal ends that too.
async fn is_interrupted(mut copier: Copier<'_>) -> Result<bool, Failure> {
    let mut signals = EndSignals::catch().map_err(|cause| Failure::because("catch signals", &cause))?;
    tokio::select! {
        biased;
        () = signals.next() => {}
        () = copier.copy_all() => return Ok(false),
    }
    tokio::select! {
        () = signals.next() => Err(Failure::new(Exit::NotConverged, "the migration was interrupted twice")
            .detail("containers that it has stopped may still be stopped on the source")
            .hint("run the same command again to resume it, or start them there")),
        () = copier.clean_up(true) => Ok(true),
    }
}
