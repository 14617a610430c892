//! `source sync` and `source retry`: request a round, and wait for its result.

use super::show;
use crate::follow::Goal;
use crate::session::{Session, failure};
use crate::{apply, duration};
use clap::Args;

use seedbed_gitops::convergence::awaited_objects;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::source::{Reason, ReasonDetail, SourceState, SourceStatus};
use seedbed_model::{HintReader, suggest};
use seedbed_target::{Capability, RoundRequest, StoredSource};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use std::time::{Duration, Instant};

const USUAL_LIMIT: Duration = Duration::from_secs(60);

/// The arguments of both.
#[derive(Args, Debug)]
pub struct SyncArgs {
    /// The name of the source
    name: String,
    /// How long to wait; by default 60s, and on trial until the verdict
    #[arg(long, value_parser = duration::parse, value_name = "TIME")]
    timeout: Option<Duration>,
}

/// Waits until the members have made the objects of a source, and the instances that have its profiles.
async fn converge(name: &str, status: &SourceStatus, limit: Duration, session: &Session) -> Result<Exit, Failure> {
    let all = session.target().read(&[]).await.map_err(failure)?.objects;
    let keys = awaited_objects(name, all);
    if keys.is_empty() {
        return Ok(Exit::Done);
    }
    apply::wait_for(&Goal { keys: &keys, revision: status.applied, limit }, session).await
}

/// Whether the trial of a source is open, and has not passed its deadline.
async fn is_on_trial(source: &StoredSource, session: &Session) -> Result<bool, Failure> {
    if has_controller(source, session) {
        return Ok(source.status.reason == Reason::Progressing);
    }
    let records = session.target().read(&[Trial::key(&source.name)]).await.map_err(failure)?.objects;
    let time = session.skew().await.display_time();
    Ok(records
        .iter()
        .filter_map(|it| it.spec.read().ok())
        .any(|it: Trial| it.verdict.is_none() && !time.is_past(it.until)))
}

/// Refuses to wait for a source that nobody reads.
fn check_reader(source: &StoredSource, session: &Session) -> Result<(), Failure> {
    let StoredSource { name, status, .. } = source;
    if status.reason != Reason::ReaderLost {
        return Ok(());
    }
    let reader = if has_controller(source, session) { "nobody" } else { "no member" };
    Err(Failure::new(
        Exit::NotConverged,
        format!(
            "{reader} reads source {name}: {}",
            seedbed_status::source_message(name, &status.message, &HintReader::current())
        ),
    )
    .hint(format!("its objects stay; to remove the source: {}", suggest!("source remove {}", name))))
}

fn has_controller(source: &StoredSource, session: &Session) -> bool {
    !session.can(Capability::StoresSources) || source.spec.is_read_by_client()
}

async fn is_suspended(source: &StoredSource, session: &Session) -> bool {
    let now = session.skew().await.display_time().after(Duration::ZERO);
    source.spec.suspended_until.is_some_and(|until| until > now)
}

/// Waits until the controller of a source has seen its suspension. The server cannot refuse its writes, as a cluster does for
/// its own readers.
pub async fn await_suspension(name: &str, session: &Session) -> Result<(), Failure> {
    let start = Instant::now();
    loop {
        let source = session.target().source(name).await.map_err(failure)?;
        let has_stopped = matches!(source.status.reason, Reason::Suspended | Reason::ReaderLost);
        if has_stopped || !has_controller(&source, session) {
            return Ok(());
        }
        if start.elapsed() >= USUAL_LIMIT {
            let limit = USUAL_LIMIT.as_secs();
            let message = format!("the controller of source {name} has not finished its round within {limit} s");
            return Err(Failure::new(Exit::Timeout, message)
                .detail("the suspension is stored, and begins after that round")
                .hint(format!("to see when it has begun: {}", suggest!("source show {}", name))));
        }
        tokio::time::sleep(session.target().source_poll_interval()).await;
    }
}

/// Sends the request, and waits.
pub async fn run(
    request: RoundRequest,
    SyncArgs { name, timeout }: &SyncArgs,
    session: &Session,
) -> Result<Exit, Failure> {
    let (mut start, limit) = (Instant::now(), timeout.unwrap_or(USUAL_LIMIT));
    check_reader(&session.target().source(name).await.map_err(failure)?, session)?;
    let round = session.target().request_round(name, request).await.map_err(failure)?;
    loop {
        let source = session.target().source(name).await.map_err(failure)?;
        let status = &source.status;
        // A revision on trial has no result yet.
        if status.handled >= round
            && (status.reason != Reason::Progressing || status.has_detail(ReasonDetail::AwaitsGate))
        {
            session.screen.say(&format!(
                "Source {name}: {:?}: {}",
                status.state,
                seedbed_status::source_message(name, &status.message, &HintReader::current())
            ));
            status.findings.iter().flat_map(show::finding_lines).for_each(|line| session.screen.say(&line));
            return Ok(match status.state {
                SourceState::Ready => converge(name, status, limit.saturating_sub(start.elapsed()), session).await?,
                SourceState::Stalled => Exit::Failed,
                SourceState::Reconciling => Exit::NotConverged,
                SourceState::Suspended => Exit::Refused,
            });
        }
        check_reader(&source, session)?;
        // The status still says so for a moment after a resume.
        if status.reason == Reason::Suspended && is_suspended(&source, session).await {
            return Err(Failure::new(Exit::Refused, format!("source {name} is suspended"))
                .hint(format!("end it first: {}", suggest!("source resume {}", name))));
        }
        if timeout.is_none() && start.elapsed() >= limit / 2 && is_on_trial(&source, session).await? {
            start = Instant::now();
        }
        if start.elapsed() >= limit {
            return Err(Failure::new(Exit::Timeout, format!("source {name} was not read and applied in time"))
                .detail(format!("its state is {:?}: {}", status.state, status.message))
                .hint(format!("it continues; to see its status: {}", suggest!("source show {}", name))));
        }
        tokio::time::sleep(session.target().source_poll_interval()).await;
    }
}
