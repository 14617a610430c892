//! `seedbed shutdown`: stops the daemon of this machine, and waits for its end.

use std::time::{Duration, Instant};

use clap::Args;
use hyper::Method;
use serde_json::Value;

use super::waitready::POLL_INTERVAL;
use crate::duration;
use crate::session::{Session, socket};
use seedbed_api::internal;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed shutdown`.
#[derive(Args, Debug)]
pub struct ShutdownArgs {
    /// Stop even if the other members lose their quorum
    #[arg(long)]
    force: bool,
    /// How long to wait for the daemon to exit, in seconds or as in 500ms
    #[arg(short, long, value_parser = duration::parse, value_name = "TIME", default_value = "60")]
    timeout: Duration,
}

/// Runs it.
///
/// # Errors
/// When the cluster needs this member for its quorum, and when the daemon does not end in time.
pub async fn run(args: &ShutdownArgs, session: &Session) -> Result<Exit, Failure> {
    // With a session of its own, an outdated replica does not change the exit code: nothing is read from it.
    let session = Session::new(&session.state_dir, session.screen);
    session.hush();
    // A service manager may start the next daemon at once, which has a newer socket.
    let made = || socket(&session.state_dir).metadata().and_then(|it| it.modified()).ok();
    let before = made();
    let path = format!("{}{}", internal::SHUTDOWN, if args.force { "?force=1" } else { "" });
    session.change(Method::PUT, &path, &Value::Null, None).await?;
    let start = Instant::now();
    while made() == before {
        if start.elapsed() > args.timeout {
            return Err(Failure::new(Exit::Timeout, "the daemon is still stopping").hint("see its log"));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    session.screen.say("The daemon has stopped. Its instances keep running.");
    Ok(Exit::Done)
}
