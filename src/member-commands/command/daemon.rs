//! `seedbed daemon`: runs a member in the foreground, for a service manager or a person.

use std::io::IsTerminal;

use clap::{Args, ValueEnum};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use super::check;
use crate::log_targets;
use crate::session::Session;
use seedbed_daemon as daemon;
use seedbed_daemon::{DaemonOptions, Failpoint, Failpoints, HostChoice, SourceReading};
use seedbed_membership::error::DaemonError;
use seedbed_model::{Level, with_causes};
use seedbed_service::Release;
use seedbed_service::TraceExporter;
use seedbed_service::telemetry::capture::LogCapture;
use seedbed_store::Timing;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed daemon`.
#[derive(Args, Debug)]
pub struct DaemonArgs {
    /// The machine to work on
    #[arg(long, value_enum, default_value_t = HostWord::Linux)]
    host: HostWord,
    /// The group that may use the socket besides root
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    /// What to log: a level, or levels by module as in info,seedbed::store=debug
    #[arg(long, value_name = "LEVELS", env = "SEEDBED_LOG", default_value = "info")]
    log: String,
    /// How to log
    #[arg(long, value_enum, default_value_t = LogForm::Text)]
    log_form: LogForm,
    /// Send traces of applies to this OpenTelemetry collector (OTLP over HTTP), as in `http://localhost:4318`
    #[arg(long, value_name = "URL", env = "SEEDBED_OTLP_ENDPOINT", hide_env_values = true)]
    otlp_endpoint: Option<String>,
    /// The user that parses the manifests of sources: one without files and privileges [default: seedbed-source
    /// where there is one, or nobody]
    #[arg(long, value_name = "USER")]
    source_user: Option<String>,
    /// Serve no clients until all members are upgraded, as LXD does; the member is BLOCKED meanwhile
    #[arg(long, env = "SEEDBED_BLOCK_UNTIL_UPGRADED", value_parser = clap::builder::FalseyValueParser::new())]
    block_until_upgraded: bool,
    /// For tests: the limit for the memory of parsing a set, in MiB
    #[arg(long, hide = true, value_name = "MIB", default_value_t = 768)]
    source_memory_mib: u64,
    /// For tests: ends the process at this instant, as kill -9 does
    #[arg(long, hide = true, value_name = "INSTANT")]
    crash_at: Option<Failpoint>,
    /// For the daemon that is about to restart: only print the version and the levels of this program
    #[arg(long, hide = true)]
    release: bool,
    /// Only show which features this machine supports, and what is missing
    #[arg(long)]
    check: bool,
    /// Only stop the containers of a stopped daemon in order, as for a halt of the machine; the next daemon starts them again
    #[arg(long, conflicts_with = "check")]
    stop_containers: bool,
}

/// The machine that a daemon works on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum HostWord {
    /// This one; needs root.
    Linux,
    /// A simulated one, for trying things out; needs no privileges.
    Fake,
}

/// How the log is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum LogForm {
    /// For people.
    Text,
    /// One JSON object a line.
    Json,
}

/// Runs the daemon until it is stopped.
///
/// # Errors
/// Why it cannot start.
pub async fn run(args: &DaemonArgs, session: &Session) -> Result<Exit, Failure> {
    if args.block_until_upgraded {
        let declared = Release::serving_from(Level::NEWEST).declare();
        declared
            .map_err(|_| Failure::usage("--block-until-upgraded cannot be used: this program sets its own levels"))?;
    }
    if args.release {
        return session.screen.write(&format!("{}\n", serde_json::json!(Release::running()))).map(|()| Exit::Done);
    }
    if args.check {
        return check::run(&session.state_dir, session.screen).await;
    }
    let host = match args.host {
        HostWord::Linux if !rustix::process::geteuid().is_root() => return Err(not_root()),
        HostWord::Linux => HostChoice::Linux,
        HostWord::Fake => HostChoice::Fake,
    };
    log(args)?;
    if args.stop_containers {
        return daemon::stop_containers(&session.state_dir).await.map(|()| Exit::Done).map_err(|error| match error {
            DaemonError::Busy(_) => failure_of(&error),
            _ => Failure::new(Exit::Failed, with_causes(&error)),
        });
    }
    let traces = args.otlp_endpoint.as_deref().filter(|url| !url.is_empty()).map(TraceExporter::new).transpose();
    let options = DaemonOptions {
        state_dir: session.state_dir.clone(),
        host,
        group: args.group.clone(),
        timing: Timing::default(),
        notify_socket: std::env::var_os("NOTIFY_SOCKET").map(|socket| socket.to_string_lossy().into_owned()),
        traces: traces.map_err(|why| Failure::usage(format!("--otlp-endpoint cannot be used: {why}")))?,
        sources: SourceReading::ChildProcess {
            user: args.source_user.clone(),
            memory_bytes: args.source_memory_mib.saturating_mul(1 << 20),
        },
        crash: Failpoints(args.crash_at),
    };
    daemon::run(options).await.map_err(|error| failure_of(&error))?;
    Ok(Exit::Done)
}

fn failure_of(error: &DaemonError) -> Failure {
    let failure = Failure::new(Exit::Failed, with_causes(error));
    if matches!(error, DaemonError::Stopped(_)) {
        return failure.hint("fix this; the daemon continues at its next start, by hand or by a service manager");
    }
    let failure = failure.untouched("No stored object was changed.");
    match error {
        DaemonError::Busy(_) => failure.exiting(Exit::Refused),
        DaemonError::StateDir { .. }
        | DaemonError::NoGroup(_)
        | DaemonError::NoUser(_)
        | DaemonError::Unreadable { .. }
        | DaemonError::Store(_)
        | DaemonError::Stopped(_)
        | DaemonError::Certificate { .. }
        | DaemonError::Api(_)
        | DaemonError::Client(_) => failure,
    }
}

fn not_root() -> Failure {
    Failure::new(Exit::Refused, "the daemon creates pools and bridges on this machine, which needs root")
        .hint("run it as root, or on a simulated machine: seedbed daemon --host fake --state-dir DIR")
}

fn log(args: &DaemonArgs) -> Result<(), Failure> {
    // openraft logs each failed attempt to reach a peer, and a clean stop as an error. The daemon logs these events
    // itself, once: a failure of Raft stops the store.
    let levels = format!("openraft=off,{}", log_targets::of_crates(&args.log));
    let filter = EnvFilter::builder().with_default_directive(LevelFilter::INFO.into()).parse(levels);
    let filter = filter.map_err(|cause| {
        Failure::usage(format!("`{}` are not valid log levels: {cause}", args.log))
            .hint("as in --log info,seedbed::store=debug")
    })?;
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    let set = match args.log_form {
        LogForm::Text => log.with_ansi(std::io::stderr().is_terminal()).finish().with(LogCapture).try_init(),
        LogForm::Json => log.json().finish().with(LogCapture).try_init(),
    };
    set.map_err(|cause| Failure::because("start the log", &cause))
}
