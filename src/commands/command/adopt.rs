//! `seedbed adopt KEY…`: hands objects over to a source, or releases them.

use clap::Args;

use crate::session::{Session, failure};
use seedbed_api::ManageRequest;
use seedbed_model::Key;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed adopt`.
#[derive(Args, Debug)]
pub struct AdoptArgs {
    /// The objects, as in storage-pool/data or profile/PROJECT:NAME
    #[arg(required = true, value_name = "KEY")]
    keys: Vec<Key>,
    /// The source that owns them from now on, whoever owned them before
    #[arg(long, value_name = "NAME", required_unless_present = "release")]
    source: Option<String>,
    /// Release them: no source owns them from now on
    #[arg(long, conflicts_with = "source")]
    release: bool,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &AdoptArgs, session: &Session) -> Result<Exit, Failure> {
    let source = args.source.clone().unwrap_or_default();
    let request = ManageRequest { keys: args.keys.clone(), source: Some(source.clone()), ..ManageRequest::default() };
    session.target().manage(&request).await.map_err(failure)?;
    for key in &args.keys {
        match args.release {
            true => session.screen.say(&format!("{key} no longer belongs to a source")),
            false => session.screen.say(&format!("{key} belongs to the source {source} now")),
        }
    }
    if !args.release {
        session.screen.say(&format!("With --prune, {source} deletes each of its objects that it does not declare"));
    }
    Ok(Exit::Done)
}
