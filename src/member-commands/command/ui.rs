//! `seedbed ui`: prints a link to the web page.

use clap::Args;
use serde_json::{Value, json};

use crate::session::{Session, failure};
use seedbed_api::{UiLink, paths};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed ui`.
#[derive(Args, Debug)]
pub struct UiArgs {
    /// End all links and sessions of this member instead
    #[arg(long)]
    revoke: bool,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, as when it does not listen on the network.
pub async fn run(args: &UiArgs, session: &Session) -> Result<Exit, Failure> {
    let screen = &session.screen;
    if args.revoke {
        session.client.delete::<Value>(paths::UI_LINKS).await.map_err(failure)?;
        screen.say("All links and sessions of this member have ended.");
        return Ok(Exit::Done);
    }
    let link: UiLink = session.client.post(paths::UI_LINKS, &json!({})).await.map_err(failure)?;
    if screen.format.is_for_programs() {
        screen.write_value(&json!(link))?;
    } else {
        screen.write(&format!("{}\n", link.url))?;
        let minutes = link.expires_in_seconds / 60;
        screen.say(&format!("It works once, within {minutes} minutes. Whoever opens it acts in your name."));
        screen.say(&format!("If the browser asks about the certificate, its SHA-256 is {}", link.fingerprint));
    }
    Ok(Exit::Done)
}
