//! `seedbed undelete KEY…`: cancels the deletion of objects.

use clap::Args;
use hyper::Method;
use serde_json::json;

use crate::session::Session;
use seedbed_api::{UndeleteRequest, paths};
use seedbed_model::Key;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed undelete`.
#[derive(Args, Debug)]
pub struct UndeleteArgs {
    /// The objects, as in storage-pool/data or network/PROJECT:NAME
    #[arg(required = true, value_name = "KEY")]
    keys: Vec<Key>,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &UndeleteArgs, session: &Session) -> Result<Exit, Failure> {
    let body = json!(UndeleteRequest { keys: args.keys.clone() });
    session.change(Method::POST, paths::UNDELETE, &body, None).await?;
    for key in &args.keys {
        session.screen.say(&format!("{key} stays; members that had removed it already create it again"));
    }
    Ok(Exit::Done)
}
