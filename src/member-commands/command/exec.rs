//! `seedbed exec`: runs a program in an instance, as if it ran here.

use std::collections::BTreeMap;

use clap::Args;
use serde_json::Value;

use crate::instance::{InProject, outcome};
use crate::session::{Session, failure};
use crate::terminal;
use seedbed_api::{InstanceExecPost, Operation, paths};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::variable;

/// The arguments of `seedbed exec`.
#[derive(Args, Debug)]
pub struct ExecArgs {
    /// The instance
    name: String,
    /// The program and its arguments; write -- before them
    #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true, value_name = "COMMAND")]
    command: Vec<String>,
    /// A variable for the program; may be given several times
    #[arg(long = "env", value_name = "NAME=VALUE", value_parser = variable)]
    environment: Vec<(String, String)>,
    /// The user ID
    #[arg(long, value_name = "UID", default_value_t = 0, hide_default_value = true)]
    user: u32,
    /// The group ID
    #[arg(long, value_name = "GID", default_value_t = 0, hide_default_value = true)]
    group: u32,
    /// The working directory
    #[arg(long, value_name = "DIR")]
    cwd: Option<String>,
    /// Always allocate a terminal
    #[arg(short = 't', long, conflicts_with = "no_terminal")]
    terminal: bool,
    /// Never allocate a terminal
    #[arg(short = 'T', long)]
    no_terminal: bool,
    #[command(flatten)]
    place: InProject,
}

/// Runs it. This command then ends with the exit code of the program.
///
/// # Errors
/// Why it cannot be run.
pub async fn run(args: &ExecArgs, session: &Session) -> Result<Exit, Failure> {
    let interactive = args.terminal || !args.no_terminal && terminal::is_interactive();
    let (width, height) = if interactive { terminal::size() } else { (0, 0) };
    let mut environment: BTreeMap<String, String> = args.environment.iter().cloned().collect();
    if let Some(term) = std::env::var_os("TERM").filter(|_| interactive) {
        environment.entry("TERM".to_owned()).or_insert(term.to_string_lossy().into_owned());
    }
    let post = InstanceExecPost {
        command: args.command.clone(),
        wait_for_websocket: true,
        interactive,
        environment,
        width,
        height,
        record_output: false,
        user: args.user,
        group: args.group,
        cwd: args.cwd.clone().unwrap_or_default(),
    };
    let begun: Operation =
        session.client.post(&args.place.one(&args.name, "/exec", &[]), &post).await.map_err(failure)?;
    let end = async { session.client.get(&format!("{}/wait", paths::operation(&begun.id))).await.map_err(failure) };
    let ended: Operation = if interactive {
        let _control_stays_open = terminal::interact(session, &begun, false).await?;
        end.await?
    } else {
        terminal::pipe(session, &begun, end).await?
    };
    let code = ended.metadata.as_ref().and_then(|metadata| metadata.get("return")).and_then(Value::as_i64);
    let failed = outcome(ended).err();
    if let Some(failed) = &failed {
        session.screen.fail(failed);
    }
    match (code, failed) {
        // After an outdated answer, `Done` would become "not converged", although the program has succeeded.
        (Some(0), None) if session.outdated().is_none() => Ok(Exit::Done),
        // The code is that of the program, and stands in no table of this one.
        (Some(code), _) => std::process::exit(i32::try_from(code).unwrap_or(1)),
        (None, _) => Ok(Exit::Failed),
    }
}
