//! `seedbed watch`: runs the loop of `seedbed_gitops::round` in this process, for some paths or for sites.
//!
//! It is a *controller*: it repairs drift, holds a lease on the server, and stores its status there.

mod admission;
mod applying;
mod board;
mod clock;
mod controller;
mod copy_dir;
mod drift_hints;
mod health;
mod host;
mod listener;
mod log;
mod lookout;
mod metrics;
mod origin;
mod page;
mod repair;
mod reporting;
mod seat;
mod subject;
mod survey;
mod suspension;
mod webhook;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::time::{sleep, timeout};

use board::{BoardList, SourceBoard};
use controller::stop_signal;
use listener::ListenerSettings;
use log::WatchLog;
use seedbed_commands::apply::How;
use seedbed_commands::command::source::access::RepositoryAccess;
use seedbed_commands::command::source::statuses::CommitStatusArgs;
use seedbed_commands::duration;
use seedbed_commands::session::Session;
use seedbed_commands::site;
use seedbed_commands::site::of_paths::NamedPaths;
use seedbed_kinds::source::access::HOOK_SECRET;
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::Screen;
use subject::{FoundSubjects, WatchSubject};
use webhook::{WatchWebhookArgs, WebhookSender};

/// The shortest `--interval`.
const INTERVAL_MIN: Duration = Duration::from_millis(500);
/// The pause before a site whose server cannot be used is tried again.
const RESTART_PAUSE: Duration = Duration::from_secs(2);

/// The arguments of `seedbed watch`.
#[derive(Args, Debug)]
pub struct WatchArgs {
    /// Directories (every .yaml and .yml below) or files; together they are one desired state
    #[arg(required_unless_present_any = ["site", "all_sites"], value_name = "PATH")]
    paths: Vec<String>,
    /// Follow this site of .seedbed.yaml; PATH is then the directory of that file, and may be left out
    #[arg(long, value_name = "NAME", conflicts_with_all = site::DECLARED_OPTIONS, conflicts_with_all = site::DECLARED_RULES)]
    site: Option<String>,
    /// Follow every site of .seedbed.yaml, also those that are added later, each on its own server
    #[arg(long, conflicts_with = "site", conflicts_with_all = site::DECLARED_OPTIONS, conflicts_with_all = site::DECLARED_RULES)]
    all_sites: bool,
    /// With --all-sites: each commit has to succeed on these sites, in this order, before any other site gets it
    #[arg(long, value_name = "SITE,…", value_delimiter = ',', requires = "all_sites", requires = "status")]
    promote: Vec<String>,
    #[command(flatten)]
    how: How,
    #[command(flatten)]
    layers: LayerArgs,
    #[command(flatten)]
    rollback: seedbed_commands::apply::RollbackArgs,
    /// Apply only at these times, in UTC, as in 'sat,sun 02:00-04:00'; may be given several times
    #[arg(long = "window", value_name = "WINDOW")]
    windows: Vec<String>,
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
    #[arg(long = "verify-signatures", value_name = "FILE", requires = "git")]
    verify: Option<PathBuf>,
    /// With --git: commits may read secrets as file:/… below this directory
    #[arg(long, value_name = "DIR", default_value = "/etc/seedbed/secrets", value_parser = absolute, requires = "git")]
    secrets_dir: PathBuf,
    /// With --git: commits may read the secret env:NAME; may be given several times
    #[arg(long, value_name = "NAME", requires = "git")]
    allow_env: Vec<String>,
    /// Serve /metrics and /healthz at this address, over plain HTTP
    #[arg(long, value_name = "ADDRESS:PORT", conflicts_with = "once")]
    listen: Option<SocketAddr>,
    /// With --listen: also serve a read-only page of the sites at /, which needs no login and shows no values
    #[arg(long, requires = "listen")]
    page: bool,
    /// How often to poll for changes: in the files, in the repository, and on the server of a controller
    #[arg(long, value_parser = duration::parse, default_value = "20s", value_name = "TIME")]
    interval: Duration,
    /// How long each apply waits for the members; the cluster continues after that
    #[arg(long, value_parser = duration::parse, default_value = "60s", value_name = "TIME")]
    timeout: Duration,
    #[command(flatten)]
    webhook: WatchWebhookArgs,
    #[command(flatten)]
    access: RepositoryAccess,
    #[command(flatten)]
    statuses: CommitStatusArgs,
}

fn repository(url: &str) -> Result<String, &'static str> {
    seedbed_kinds::source::address::fault(url).map_or_else(|| Ok(url.to_owned()), Err)
}

fn absolute(path: &str) -> std::io::Result<PathBuf> {
    std::path::absolute(path)
}

impl WatchArgs {
    /// Replaces paths within a site by that site.
    ///
    /// # Errors
    /// When they are part of several sites, or the options contradict the site.
    pub async fn resolve_site(&mut self, screen: Screen) -> Result<(), Failure> {
        // The paths in a repository are checked with each commit.
        if self.git.is_some() || self.all_sites {
            return Ok(());
        }
        let has_own_options = !self.layers.is_empty() || self.how.has_rules_of_site();
        let named = NamedPaths { paths: &mut self.paths, site: &mut self.site, has_own_options };
        named.resolve_for_server(self.how.source.as_deref(), screen).await
    }

    fn interval(&self) -> Duration {
        self.interval.max(INTERVAL_MIN)
    }

    fn has_sites(&self) -> bool {
        self.site.is_some() || self.all_sites
    }
}

/// Watches until Ctrl-C or SIGTERM.
///
/// # Errors
/// When standard output cannot be written. Errors of a set or of the daemon are reported, and the apply is tried again.
pub async fn run(args: &WatchArgs, session: &Session) -> Result<Exit, Failure> {
    let spec = origin::spec_of(args)?;
    let hook_secret = spec.config.value(HOOK_SECRET).map(str::to_owned);
    if hook_secret.is_some() && args.listen.is_none() {
        return Err(Failure::usage("--hook-secret-file needs --listen, where the git server calls /hook"));
    }
    if args.all_sites && args.statuses.is_of_one_site() {
        return Err(Failure::usage("--status-context is for one site")
            .hint(format!("run a controller for that site alone: {}", suggest!("watch --site NAME"))));
    }
    let webhook = WebhookSender::start(&args.webhook, session.screen)?;
    let FoundSubjects { first, mut finder } = tokio::select! {
        subjects = subject::find(args, &spec, session) => subjects?,
        () = stop_signal(), if !args.once => return Ok(Exit::Done),
    };
    let boards = Arc::new(BoardList::default());
    let start = |subject: WatchSubject| {
        let board = boards.add(SourceBoard::new(&subject, webhook.clone()));
        subject.reader().within(Box::pin(async move {
            tokio::select! {
                ended = follow(args, &subject, &board) => ended,
                never = survey::run(&subject, &board) => match never {},
            }
        }))
    };
    let mut loops: FuturesUnordered<_> = first.into_iter().map(start).collect();
    let _listener = match args.listen {
        Some(address) => {
            let settings = ListenerSettings { boards: Arc::clone(&boards), has_page: args.page, hook_secret };
            Some(listener::serve(address, settings).await?)
        }
        None => None,
    };

    let mut ends = Vec::new();
    while !loops.is_empty() {
        let new_subjects = async {
            let finder = finder.as_mut()?;
            let _either_is_a_reason_to_look = timeout(args.interval(), boards.pushes.notified()).await;
            Some(finder.new_subjects(args).await)
        };
        tokio::select! {
            biased;
            ended = loops.next() => ends.extend(ended),
            Some(subjects) = new_subjects, if ends.is_empty() => for subject in subjects {
                WatchLog::new(&subject, args).line("following this new site");
                loops.push(start(subject));
            },
        }
    }
    if let Some(webhook) = &webhook {
        webhook.drain().await;
    }
    let exits = ends.into_iter().collect::<Result<Vec<Exit>, Failure>>()?;
    Ok(Exit::worst(exits))
}

/// Follows one subject. One of several never ends the process, except with `--once`.
async fn follow(args: &WatchArgs, subject: &WatchSubject, board: &SourceBoard) -> Result<Exit, Failure> {
    let mut log = WatchLog::new(subject, args);
    loop {
        let failure = match controller::run(args, subject, board).await {
            Err(failure) if args.all_sites => failure,
            ended => return ended,
        };
        board.set_unreachable();
        let exit = failure.exit;
        log.show_once(&failure);
        if args.once || subject.session.screen.is_unread() {
            return Ok(exit);
        }
        tokio::select! {
            () = sleep(RESTART_PAUSE) => {}
            () = stop_signal() => return Ok(Exit::Done),
        }
    }
}
