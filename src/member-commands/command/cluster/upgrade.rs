//! `seedbed cluster upgrade`: who runs what, and rolling restarts.

use std::time::{Duration, Instant};

use clap::{ArgGroup, Args};
use serde_json::json;

use crate::duration;
use crate::session::{Session, failure};
use seedbed_api::maintenance::{RestartStatus, UpgradePost, UpgradeStatus};
use seedbed_api::paths;
use seedbed_kinds::instance::EvacuationPolicy;
use seedbed_model::suggest;
use seedbed_status::upgrade::{downgrade_hint, rank, state};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Format, Screen, Table};

/// How often the progress is read.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long the daemon of this machine may be away for its own restart.
const RESTART_LIMIT: Duration = Duration::from_secs(120);
const LIVENESS_LAG: Duration = Duration::from_secs(3);

/// The arguments of `seedbed cluster upgrade`.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("restart").args(["members", "all"]).conflicts_with_all(["cancel", "finalize"])))]
pub struct UpgradeArgs {
    /// The members to restart, in this order
    members: Vec<String>,
    /// Restart all members, the leader last
    #[arg(long)]
    all: bool,
    /// Leave instances where they are: containers keep running while their daemon restarts
    #[arg(long, requires = "restart")]
    no_evacuate: bool,
    /// Evacuate all instances in this way, whatever their keys say
    #[arg(long, value_parser = EvacuationPolicy::MODES, requires = "restart", conflicts_with = "no_evacuate")]
    action: Option<String>,
    /// Even if the cluster has no quorum while a member restarts
    #[arg(long, requires = "restart")]
    force: bool,
    /// How long to watch; the cluster continues afterwards
    #[arg(long, value_parser = duration::parse, value_name = "TIME", requires = "restart")]
    timeout: Option<Duration>,
    /// Restart no further member, and restore the one that was evacuated
    #[arg(long, conflicts_with = "finalize")]
    cancel: bool,
    /// Raise the level now, with cluster.upgrade=manual; older versions cannot run afterwards
    #[arg(long)]
    finalize: bool,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, and why a rolling restart has not come to its end.
pub async fn run(args: &UpgradeArgs, session: &Session) -> Result<Exit, Failure> {
    let status: UpgradeStatus = if args.cancel {
        let status = session.client.delete(paths::UPGRADE).await.map_err(failure)?;
        session.screen.say("The rolling restart is cancelled. A member that it has evacuated is being restored.");
        status
    } else if args.finalize {
        session.client.post(paths::FINALIZE, &json!({})).await.map_err(failure)?
    } else if args.all || !args.members.is_empty() {
        let members = args.members.iter().map(|name| name.as_str().into()).collect();
        let mode = args.action.clone().unwrap_or_default();
        let post = UpgradePost { members, mode, no_evacuate: args.no_evacuate, force: args.force };
        let begun = session.client.post(paths::UPGRADE, &post).await.map_err(failure)?;
        follow(begun, args.timeout, session).await?
    } else {
        session.client.get(paths::UPGRADE).await.map_err(failure)?
    };
    show(&status, session).map(|()| Exit::Done)
}

/// Prints the progress until the end, also across the restart of the daemon that is asked.
async fn follow(
    mut status: UpgradeStatus,
    limit: Option<Duration>,
    session: &Session,
) -> Result<UpgradeStatus, Failure> {
    session.hush();
    let (begun, mut answered, mut last_line) = (Instant::now(), Instant::now(), String::new());
    let mut ended = None;
    loop {
        match &status.restart {
            Some(RestartStatus::Running(progress)) if *progress == last_line => {}
            Some(RestartStatus::Running(progress)) => {
                session.screen.say(progress);
                last_line.clone_from(progress);
            }
            Some(RestartStatus::Failed(error)) => {
                return Err(Failure::new(Exit::Failed, error.as_str())
                    .hint(format!("fix that and try again, or cancel: {}", suggest!("cluster upgrade --cancel"))));
            }
            Some(RestartStatus::Cancelled) => {
                return Err(Failure::new(Exit::Failed, "the rolling restart was cancelled"));
            }
            // The member that answers learns a little later than the leader that the last one is back.
            Some(RestartStatus::Done) | None
                if status.members.iter().any(|it| !it.online)
                    && ended.get_or_insert_with(Instant::now).elapsed() < LIVENESS_LAG => {}
            Some(RestartStatus::Done) | None => return Ok(status),
        }
        if ended.is_none() && limit.is_some_and(|limit| begun.elapsed() >= limit) {
            return Err(Failure::new(Exit::Timeout, "the rolling restart has not finished yet")
                .hint(format!("it continues; to see its progress: {}", suggest!("cluster upgrade"))));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        match session.client.get::<UpgradeStatus>(paths::UPGRADE).await {
            Ok(now) if session.outdated().is_none() => (status, answered) = (now, Instant::now()),
            Ok(_) | Err(_) if answered.elapsed() < RESTART_LIMIT => {}
            Ok(_) => {
                return Err(Failure::new(Exit::NotConverged, "this member has no leader")
                    .hint(format!("the rolling restart continues when it has one; see {}", suggest!("cluster list"))));
            }
            Err(error) => return Err(failure(error)),
        }
    }
}

fn show(status: &UpgradeStatus, session: &Session) -> Result<(), Failure> {
    let Some(newest) = status.members.iter().max_by_key(|member| rank(member)) else { return Ok(()) };
    let mut table = Table::new(["MEMBER", "RUNS", "LEVEL", "STATE"]);
    for member in &status.members {
        let state = format!("{}{}", if member.online { "" } else { "offline; " }, state(member, newest, status));
        table.push([member.name.to_string(), member.version.clone(), status.level.to_string(), state]);
    }
    if session.screen.format != Format::Table {
        return session.screen.write_table(&table, &json!(status));
    }
    Screen { format: Format::Compact, ..session.screen }.write_table(&table, &json!(status))?;
    match &status.restart {
        Some(RestartStatus::Running(progress)) => session.screen.say(&format!("Rolling restart: {progress}")),
        Some(RestartStatus::Failed(error)) => {
            session.screen.say(&format!("The last rolling restart has failed: {error}"))
        }
        Some(RestartStatus::Cancelled | RestartStatus::Done) | None => {}
    }
    if let Some(advice) = downgrade_hint(status).filter(|_| newest.level > status.level) {
        session.screen.say(&format!("A downgrade is possible until the level is raised ({advice})."));
    }
    Ok(())
}
