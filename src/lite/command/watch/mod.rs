//! `seedbed watch PATH…`: applies a directory or a repository, and applies it again whenever it changes.
//!
//! A Seedbed cluster repairs drift by itself. On LXD and Incus this process does that, as their controller.

mod controller;
mod feed;
mod health;
mod log;
mod repair;
mod round;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use tokio::signal::unix::{SignalKind, signal};

use crate::apply::How;
use crate::apply::as_source::stored_source;
use crate::duration;
use crate::session::Session;
use controller::DriftHints;
use feed::SetFeed;
use round::{RoundOutcome, Watcher};
use seedbed_sync::Verdict;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::usage::Switch as _;

/// The shortest `--interval`.
const INTERVAL_MIN: Duration = Duration::from_millis(500);

/// The arguments of `seedbed watch`.
#[derive(Args, Debug)]
pub struct WatchArgs {
    /// Directories (every .yaml and .yml below) or files; together they are one desired state
    #[arg(required = true, value_name = "PATH")]
    paths: Vec<String>,
    #[command(flatten)]
    how: How,
    #[command(flatten)]
    layers: LayerArgs,
    #[command(flatten)]
    rollback: crate::apply::RollbackArgs,
    /// Apply nothing while a submodule or a linked directory is unread, or --ref names both a branch and a tag
    #[arg(long, switch(), default_value = "off")]
    strict: bool,
    /// Apply once and exit; the exit code is that of an apply
    #[arg(long)]
    once: bool,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
    /// Follow this git repository; each PATH is a path in it
    #[arg(long, value_name = "URL", value_parser = repository)]
    git: Option<String>,
    /// With --git: the branch or tag, if it is not the default one
    #[arg(long = "ref", value_name = "NAME", requires = "git")]
    reference: Option<String>,
    /// With --git: apply only commits that are signed by one of these allowed signers
    #[arg(long = "verify-signatures", visible_alias = "verify", value_name = "FILE", requires = "git")]
    verify: Option<PathBuf>,
    /// Serve /metrics and /healthz at this address, over plain HTTP
    #[arg(long, value_name = "ADDRESS:PORT", conflicts_with = "once")]
    listen: Option<SocketAddr>,
    /// How often to poll for changes: in the files, in the repository, and on an LXD or Incus
    #[arg(long, value_parser = duration::parse, default_value = "20s", value_name = "TIME")]
    interval: Duration,
    /// How long each apply waits for the members; the cluster continues after that
    #[arg(long, value_parser = duration::parse, default_value = "60s", value_name = "TIME")]
    timeout: Duration,
}

fn repository(url: &str) -> Result<String, &'static str> {
    seedbed_kinds::source::address::fault(url).map_or_else(|| Ok(url.to_owned()), Err)
}

impl WatchArgs {
    fn interval(&self) -> Duration {
        self.interval.max(INTERVAL_MIN)
    }
}

/// Watches until Ctrl-C or SIGTERM.
///
/// # Errors
/// When standard output cannot be written. Errors of a set or of the daemon are reported, and the apply is tried again.
pub async fn run(args: &WatchArgs, session: &Session) -> Result<Exit, Failure> {
    let mut watch = Watcher::new(args, session);
    let mut feed = SetFeed::new(args, &watch.named, session.screen)?;
    let _listener = match args.listen {
        Some(address) => Some(health::serve(address, &watch.health).await?),
        None => None,
    };
    let mut lease = None;
    let work = async {
        while let Err(failure) = follow_source(&mut watch, &mut feed).await {
            if args.once {
                return Err(failure);
            }
            watch.health.set_failed();
            watch.show_once(&failure);
            tokio::time::sleep(INTERVAL_MIN).await;
        }
        match session.lxd().filter(|_| !args.once && !args.dry_run) {
            Some(lxd) => controller::run(lxd, &mut lease, &mut watch, &mut feed).await,
            None => follow(&mut watch, &mut feed, None).await,
        }
    };
    let ended = tokio::select! {
        ended = work => ended,
        () = stop(session), if !args.once => Ok(None),
    };
    if let Some(lease) = lease {
        lease.release().await;
    }
    Ok(ended?.unwrap_or_else(|| {
        session
            .screen
            .say(&format!("\nYou have stopped watching; the cluster keeps what was applied.{}", feed.counts()));
        Exit::Done
    }))
}

/// Reads the settings of `--source`, and begins anew if they have changed.
async fn follow_source(watch: &mut Watcher<'_>, feed: &mut SetFeed) -> Result<(), Failure> {
    let source = stored_source(&watch.args.how, watch.session).await?;
    if source != watch.named.source {
        watch.named.source = source;
        *feed = SetFeed::new(watch.args, &watch.named, watch.session.screen)?;
    }
    Ok(())
}

/// Waits for a signal, and then for the step that an apply to an LXD or Incus has begun. A second signal ends that wait.
async fn stop(session: &Session) {
    stop_signal().await;
    if let Some(lxd) = session.lxd() {
        tokio::select! {
            () = lxd.interrupt() => {}
            () = stop_signal() => {}
        }
    }
}

async fn stop_signal() {
    let terminated = async { signal(SignalKind::terminate()).ok()?.recv().await };
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        Some(()) = terminated => {}
    }
}

/// Applies each set, and repairs after each hint. Returns the exit code of `--once`, or `None` when the user has interrupted.
async fn follow(
    watch: &mut Watcher<'_>,
    feed: &mut SetFeed,
    mut hints: Option<DriftHints<'_>>,
) -> Result<Option<Exit>, Failure> {
    let mut poll = tokio::time::interval(watch.args.interval());
    loop {
        let due = watch.rounds.due();
        let event = tokio::select! {
            biased;
            event = feed.next() => event,
            _ = poll.tick() => {
                if let Err(failure) = follow_source(watch, feed).await {
                    watch.show_once(&failure);
                }
                if watch.have_inputs_changed() {
                    feed.request_round();
                }
                continue;
            }
            Some(changes) = async { Some(hints.as_mut()?.next(due).await) } => {
                repair::run(watch, &changes).await?;
                continue;
            }
        };
        hints.iter_mut().for_each(DriftHints::catch_up);
        let outcome = watch.round(event, &feed.commit(), feed.loader()).await?;
        let is_refused = matches!(outcome, RoundOutcome::Round(Verdict::Bad, _) | RoundOutcome::NoSet(_));
        if is_refused && hints.is_some() && !watch.args.once && watch.rounds.in_force().is_none() {
            watch.line("drift is not repaired: this controller has applied no set yet; correct the manifests");
        }
        match outcome {
            RoundOutcome::Ended => return Ok(None),
            RoundOutcome::Round(_, exit) | RoundOutcome::NoSet(exit) if watch.args.once => return Ok(Some(exit)),
            // The repairs of a controller finish the set, with a backoff for each object.
            RoundOutcome::Round(..) if hints.is_some() && watch.rounds.is_unfinished() => feed.took(Verdict::Good),
            RoundOutcome::Round(verdict, _) => feed.took(verdict),
            RoundOutcome::NoSet(_) | RoundOutcome::Waits => {}
        }
    }
}
