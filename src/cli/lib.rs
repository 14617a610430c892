//! The command line. Everything a person reads or types goes through here; no other layer prints.

mod apply;
mod arguments;
mod command;
mod duration;
mod editor;
mod follow;
mod instance;
mod log_targets;
mod remote;
mod sandbox;
mod session;
mod status_view;
mod terminal;
mod time_left;

use std::ffi::OsString;
use std::process::ExitCode;

pub use seedbed_terminal::exit::Exit;

use arguments::{CommandLine, Verb};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::process;
use session::Session;

/// Runs the program on the arguments of this process.
pub fn main() -> ExitCode {
    process::report_panics();
    let child = command::read_source::run_if_requested(std::env::args_os());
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
    let screen = global.output.screen(global.list);
    let session = match Session::open(&global.state_dir, global.remote.or_environment(), screen) {
        Ok(session) => session,
        Err(failure) => return screen.fail(&failure),
    };
    let ended = runtime(&invocation).and_then(|runtime| runtime.block_on(dispatch(invocation, &session)));
    match ended {
        Ok(_) if screen.list.is_some_and(|list| !list.is_used()) => {
            screen.fail(&Failure::usage("--columns, --sort and --filter are for lists, and this is none"))
        }
        Ok(exit) => session.ended(exit),
        Err(failure) => screen.fail(&failure),
    }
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
    let is_for_manifests = matches!(&invocation, CommandLine::Verb(verb) if verb.is_for_manifests());
    let session = &if is_for_manifests { session.detected().await? } else { session.clone() };
    let screen = session.screen;
    match invocation {
        CommandLine::Noun(kind, matches) => command::noun::run(kind, &matches, session).await,
        CommandLine::Volume(verb) => command::volume::run(&verb, session).await,
        CommandLine::Verb(verb) => match verb {
            Verb::Validate(args) => command::validate::run(&args, session).await,
            Verb::Plan(args) => command::plan::run(&args, session).await,
            Verb::Apply(args) => command::apply::run(&args, session).await,
            Verb::Confirm(args) => command::confirm::run(&args, session).await,
            Verb::History(args) => command::history::run(&args, session).await,
            Verb::Source(args) => command::source::run(&args, session).await,
            Verb::Watch(args) => command::watch::run(&args, session).await,
            Verb::Remote(args) => command::remotes::run(&args, session).await,
            Verb::Adopt(args) => command::adopt::run(&args, session).await,
            Verb::Protect(args) => command::protect::run(&args, session).await,
            Verb::Undelete(args) => command::undelete::run(&args, session).await,
            Verb::Explain(args) => seedbed_lite::explain::run(&args, screen),
            Verb::Status(args) => command::status::run(&args, session).await,
            Verb::Top => command::top::run(session).await,
            Verb::Logs(args) => command::logs::run(&args, session).await,
            Verb::Doctor => command::doctor::run(session).await,
            Verb::Drift(args) => command::drift::run(&args, session).await,
            Verb::Ui(args) => command::ui::run(&args, session).await,
            Verb::Hold(args) => command::hold::run(&args, session).await,
            Verb::Audit(args) => command::audit::run(&args, session).await,
            Verb::Monitor(args) => command::monitor::run(&args, session).await,
            Verb::Operation(args) => command::operation::run(&args, session).await,
            Verb::Warning(args) => command::warning::run(&args, session).await,
            Verb::Webhook(args) => command::webhook::run(&args, session).await,
            Verb::Export(args) => command::export::run(&args, session).await,
            Verb::Get(args) => command::get::run(args, session).await,
            Verb::Launch(args) => command::launch::run(&args, session).await,
            Verb::List(args) => command::list::run(&args, session).await,
            Verb::Info(args) => command::info::run(&args, session).await,
            Verb::Exec(args) => command::exec::run(&args, session).await,
            Verb::Console(args) => command::console::run(&args, session).await,
            Verb::File(args) => command::file::run(&args, session).await,
            Verb::Pull(verb) => command::file::run(&verb.into(), session).await,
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
            Verb::Publish(args) => command::publish::run(&args, session).await,
            Verb::Rename(args) => command::copy::rename(&args, session).await,
            Verb::Cluster(args) => command::cluster::run(&args, session).await,
            Verb::Config(args) => command::config::run(&args, session).await,
            Verb::Image(args) => command::image::run(&args, session).await,
            Verb::Init(args) => command::init::run(&args, session).await,
            Verb::Daemon(args) => command::daemon::run(&args, session).await,
            Verb::Waitready(args) => command::waitready::run(&args, session).await,
            Verb::Shutdown(args) => command::shutdown::run(&args, session).await,
            Verb::Sandbox(args) => sandbox::run(&args, screen).await,
            Verb::Schema(args) => seedbed_lite::schema::run(&args, screen),
            Verb::Completions(args) => command::completions::run(&args, screen),
            Verb::Man(args) => command::man::run(&args, screen),
        },
    }
}

// A daemon uses all cores. A command is done before a second thread would have started.
fn runtime(invocation: &CommandLine) -> Result<tokio::runtime::Runtime, Failure> {
    let mut builder = match invocation {
        CommandLine::Verb(Verb::Daemon(_)) => tokio::runtime::Builder::new_multi_thread(),
        CommandLine::Verb(_) | CommandLine::Noun(..) | CommandLine::Volume(_) => {
            tokio::runtime::Builder::new_current_thread()
        }
    };
    builder.enable_all().build().map_err(|cause| Failure::because("start the runtime", &cause))
}
