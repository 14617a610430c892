//! `seedbed waitready`: waits until the daemon answers with current data.

use std::time::{Duration, Instant};

use clap::Args;

use crate::duration;
use crate::session::{Session, failure, header};
use crate::status_view::DisplayTime;
use seedbed_api::ServerInfo;
use seedbed_api::paths;
use seedbed_client::ClientError;
use seedbed_model::Outdated;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed waitready`.
#[derive(Args, Debug)]
pub struct WaitreadyArgs {
    /// How long to wait at most, in seconds or as in 500ms; no limit by default
    #[arg(short, long, value_parser = duration::parse, value_name = "TIME")]
    timeout: Option<Duration>,
}

/// Poll interval until a daemon that has started hears of a leader, which takes up to a second.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Poll interval until a daemon has started, which takes up to 50 ms.
pub const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Time limit of one request.
const REQUEST_LIMIT: Duration = Duration::from_secs(5);

/// Time limit for a daemon that has just started to hear of a leader. A daemon that has lost its leader is not waited
/// for: it reports that at once.
const CATCH_UP: Duration = Duration::from_secs(10);

/// Runs it.
///
/// # Errors
/// When the daemon is not ready in time: the last reason.
pub async fn run(args: &WaitreadyArgs, session: &Session) -> Result<Exit, Failure> {
    let start = Instant::now();
    session.hush();
    loop {
        let cause = match ping(session).await {
            Ok(()) => return catch_up(args, start, session).await,
            Err(cause) => cause,
        };
        if args.timeout.is_some_and(|limit| start.elapsed() >= limit) {
            return Err(failure(cause).exiting(Exit::Timeout));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Waits until the daemon has current data.
async fn catch_up(args: &WaitreadyArgs, start: Instant, session: &Session) -> Result<Exit, Failure> {
    let limit = args.timeout.map_or(CATCH_UP, |limit| limit.saturating_sub(start.elapsed()).min(CATCH_UP));
    let answered = Instant::now();
    let has_started = |outdated: Option<Outdated>| outdated.is_some_and(|outdated| outdated.as_of.is_none());
    while has_started(session.outdated()) && answered.elapsed() < limit {
        tokio::time::sleep(LEADER_POLL_INTERVAL).await;
        ping(session).await.map_err(failure)?;
    }
    if let Some(outdated) = session.outdated() {
        session.screen.say(&session.screen.talk.warning(&header(&outdated, &DisplayTime::here())));
    }
    Ok(Exit::Done)
}

/// Checks that the daemon answers.
///
/// # Errors
/// Why it does not answer.
pub async fn ping(session: &Session) -> Result<(), ClientError> {
    session.client.with_timeout(REQUEST_LIMIT).get::<ServerInfo>(paths::SERVER).await.map(|_| ())
}
