//! The options of every command, and the run of a command with them.

use std::path::PathBuf;

use clap::{ArgMatches, Args, FromArgMatches as _};
use tokio::runtime::Builder;

use crate::remote::RemoteArgs;
use crate::session::{Session, usual_state_dir};
use crate::site::{LocalSites, server};
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::SourceKind;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::options::OutputArgs;
use seedbed_terminal::process;
use seedbed_terminal::screen::ListOptions;

/// Options of every command.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Options of every command")]
pub struct Global {
    /// The state directory of the daemon to talk to (its socket is DIR/unix.socket) [env: SEEDBED_DIR] [default:
    /// /var/lib/seedbed]
    // A default, not clap's `env`: usage lines would show the variable as if the option had been typed.
    #[arg(long, global = true, value_name = "DIR", default_value_os_t = usual_state_dir(), hide_default_value = true)]
    pub state_dir: PathBuf,
    /// Another machine to talk to.
    #[command(flatten)]
    pub remote: RemoteArgs,
    /// Talk to the server of this site of .seedbed.yaml
    #[arg(long, global = true, value_name = "NAME")]
    site: Option<String>,
    /// How the output looks.
    #[command(flatten)]
    pub output: OutputArgs,
    /// The options of a list, if the command is one and has any.
    #[arg(skip)]
    pub list: Option<&'static ListOptions>,
}

impl Global {
    /// The options of a parsed command line.
    ///
    /// # Errors
    /// When the command line has no such options.
    pub fn of(matches: &ArgMatches) -> Result<Self, clap::Error> {
        // They last as long as the process, so that a `Screen` can be copied.
        let list = ListOptions::of(matches).map(|list| &*Box::leak(Box::new(list)));
        let given = Self::from_arg_matches(matches)?;
        Ok(Self { list, site: given.site.clone().filter(|_| !reads_site(matches)), ..given })
    }

    /// Runs a command on a runtime of this kind, shows its failure, and returns its exit code.
    pub fn run(self, mut runtime: Builder, command: impl AsyncFnOnce(&Session) -> Result<Exit, Failure>) -> Exit {
        let screen = self.output.screen(self.list);
        if let Some(server) = self.remote.server_options() {
            server.declare();
        }
        let session = match Session::open(&self.state_dir, self.remote.or_environment(), screen) {
            Ok(session) => session,
            Err(failure) => return screen.fail(&failure),
        };
        let runtime = match runtime.enable_all().build() {
            Ok(runtime) => runtime,
            Err(cause) => return screen.fail(&Failure::because("start the runtime", &cause)),
        };
        let session = match self.site.map(|name| runtime.block_on(of_site(name, &session))) {
            None => session,
            Some(Ok(of_site)) => of_site,
            Some(Err(failure)) => return screen.fail(&failure),
        };
        let exit = match runtime.block_on(command(&session)) {
            Ok(_) if screen.list.is_some_and(|list| !list.is_used()) => screen.fail(&Failure::usage(
                "--columns, --sort and --filter are for lists, and this command does not print one",
            )),
            Ok(exit) => session.ended(exit),
            Err(failure) => screen.fail(&failure),
        };
        process::finish(exit);
        exit
    }
}

/// Whether a command has a `--site` of its own, with which it also reads the files of that site.
fn reads_site(matches: &ArgMatches) -> bool {
    match matches.subcommand() {
        Some((SourceKind::KIND, verb)) => verb.subcommand_name() == Some("add"),
        Some((name, _)) => ["validate", "render", "plan", "apply", "drift", "watch"].contains(&name),
        None => false,
    }
}

/// The session with the server of a site.
async fn of_site(name: String, session: &Session) -> Result<Session, Failure> {
    let sites = LocalSites::open(&[], session.screen).await?;
    let mut session = server::session_for(sites.site(&name, session.screen)?, session)?;
    if let Some(server) = session.remote.server_options() {
        server.declare();
    }
    session.site = Some(name);
    Ok(session)
}
