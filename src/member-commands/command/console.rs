//! `seedbed console`: the console of an instance.

use clap::Args;
use hyper::Method;

use crate::instance::InProject;
use crate::session::{Session, failure};
use crate::terminal;
use seedbed_api::{InstanceConsolePost, Operation};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed console`.
#[derive(Args, Debug)]
pub struct ConsoleArgs {
    /// The instance
    name: String,
    /// Print the console log instead of attaching
    #[arg(long)]
    show_log: bool,
    #[command(flatten)]
    place: InProject,
}

/// Attaches to it, or prints its log.
///
/// # Errors
/// When the instance does not run.
pub async fn run(args: &ConsoleArgs, session: &Session) -> Result<Exit, Failure> {
    let path = args.place.one(&args.name, "/console", &[]);
    if args.show_log {
        let log = session.client.send(Method::GET, &path, bytes::Bytes::new()).await.map_err(failure)?;
        session.screen.write_one(&String::from_utf8_lossy(&log.body))?;
        return Ok(Exit::Done);
    }
    let (width, height) = terminal::size();
    let post = InstanceConsolePost { width, height, kind: String::new() };
    let begun: Operation = session.client.post(&path, &post).await.map_err(failure)?;
    session.screen.say("To leave the console: Ctrl-A, then q");
    terminal::interact(session, &begun, true).await?;
    session.screen.say("");
    Ok(Exit::Done)
}
