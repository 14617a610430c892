//! The command line. Everything a person reads or types goes through here; no other layer prints.

mod arguments;
mod backup_format;
mod command;
mod editor;
mod help;
mod instance;
mod log_targets;
mod sandbox;
mod terminal;
mod without_effect;

use std::ffi::OsString;
use std::process::ExitCode;

pub use seedbed_terminal::exit::Exit;

use arguments::{CommandLine, Verb};
use seedbed_commands::{apply, duration, session, status_view, time_left};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::process;
use session::Session;

/// Runs the program on the arguments of this process.
pub fn main() -> ExitCode {
    process::report_panics();
    let child = command::read_source::run_if_requested(std::env::args_os());
    let child = child.or_else(|| command::lease_guard::run_if_requested(std::env::args_os()));
    match child.or_else(|| command::proxy_device::run_if_requested(std::env::args_os())) {
        Some(exit) => exit.into(),
        None => run(std::env::args_os()).into(),
    }
}

/// Runs one command line.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> Exit {
    let (global, invocation) = match arguments::parse(arguments) {
        Ok(parsed) => parsed,
        Err(refusal) => return process::refuse(&refusal),
    };
    global.run(runtime(&invocation), async |session| {
        let is_for_lxd_too = matches!(invocation, CommandLine::Verb(Verb::Manifests(_)));
        match dispatch(invocation, session).await {
            Err(failure) if !is_for_lxd_too => Err(session.explain_other_product(failure).await),
            ended => ended,
        }
    })
}

/// Checks that this program accepts a command line.
///
/// # Errors
/// The usage error that the user would see.
pub fn parses(arguments: impl IntoIterator<Item = String>) -> Result<(), String> {
    match arguments::parse(arguments.into_iter().map(OsString::from)) {
        Ok(_) => Ok(()),
        Err(refusal) => Err(refusal.to_string()),
    }
}

async fn dispatch(invocation: CommandLine, session: &Session) -> Result<Exit, Failure> {
    let screen = session.screen;
    match invocation {
        CommandLine::Noun(kind, matches) => command::noun::run(kind, &matches, session).await,
        CommandLine::Volume(verb) => command::volume::run(&verb, session).await,
        CommandLine::Verb(verb) => match verb {
            Verb::Manifests(verb) => verb.run(session).await,
            Verb::Undelete(args) => command::undelete::run(&args, session).await,
            Verb::Explain(args) => seedbed_commands::explain::run(&args, screen),
            Verb::Top => command::top::run(session).await,
            Verb::Logs(args) => command::logs::run(&args, session).await,
            Verb::Doctor => command::doctor::run(session).await,
            Verb::Ui(args) => command::ui::run(&args, session).await,
            Verb::Audit(args) => command::audit::run(&args, session).await,
            Verb::Monitor(args) => command::monitor::run(&args, session).await,
            Verb::Operation(args) => command::operation::run(&args, session).await,
            Verb::Warning(args) => command::warning::run(&args, session).await,
            Verb::Webhook(args) => command::webhook::run(&args, session).await,
            Verb::Get(args) => command::get::run(args, session).await,
            Verb::Launch(args) => command::launch::run(&args, session).await,
            Verb::List(args) => command::list::run(&args, session).await,
            Verb::Info(args) => command::info::run(&args, session).await,
            Verb::Exec(args) => command::exec::run(&args, session).await,
            Verb::Console(args) => command::console::run(&args, session).await,
            Verb::File(args) => command::file::run(&args, session).await,
            Verb::Start(args) => command::power::start(&args, session).await,
            Verb::Stop(args) => command::power::stop(&args, session).await,
            Verb::Restart(args) => command::power::restart(&args, session).await,
            Verb::Pause(args) => command::power::pause(&args, session).await,
            Verb::Delete(args) => command::power::delete(&args, session).await,
            Verb::Template(verb) => command::template::run(&verb, session).await,
            Verb::Rebuild(args) => command::rebuild::run(&args, session).await,
            Verb::Snapshot(args) => command::snapshot::run(&args, session).await,
            Verb::Restore(args) => command::snapshot::restore(&args, session).await,
            Verb::Copy(args) => command::copy::run(&args, session).await,
            Verb::Move(args) => command::copy::relocate(&args, session).await,
            Verb::Backup(args) => command::backup::run(&args, session).await,
            Verb::Failover(args) => command::failover::run(&args, session).await,
            Verb::Publish(args) => command::publish::run(&args, session).await,
            Verb::Migrate(args) => seedbed_commands::migrate::run(&args, session).await,
            Verb::Rename(args) => command::copy::rename(&args, session).await,
            Verb::Cluster(args) => command::cluster::run(&args, session).await,
            Verb::Config(args) => command::config::run(&args, session).await,
            Verb::Image(args) => command::image::run(&args, session).await,
            Verb::Init(args) => command::init::run(&args, session).await,
            Verb::Daemon(args) => command::daemon::run(&args, session).await,
            Verb::Waitready(args) => command::waitready::run(&args, session).await,
            Verb::Shutdown(args) => command::shutdown::run(&args, session).await,
            Verb::Sandbox(args) => sandbox::run(&args, screen).await,
            Verb::Schema(args) => seedbed_commands::schema::run(&args, screen),
            Verb::Completions(args) => command::completions::run(&args, screen),
            Verb::Man(args) => command::man::run(&args, screen),
        },
    }
}

// A daemon uses all cores. A command is done before a second thread would have started.
fn runtime(invocation: &CommandLine) -> tokio::runtime::Builder {
    match invocation {
        CommandLine::Verb(Verb::Daemon(_)) => tokio::runtime::Builder::new_multi_thread(),
        CommandLine::Verb(_) | CommandLine::Noun(..) | CommandLine::Volume(_) => {
            tokio::runtime::Builder::new_current_thread()
        }
    }
}
