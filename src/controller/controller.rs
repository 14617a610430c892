//! The life of one loop: it begins, holds the lease unless it runs once, and stops. Of all processes that watch one source,
//! only the holder of its lease acts.

use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::sleep;

use super::WatchArgs;
use super::board::SourceBoard;
use super::drift_hints::DriftHints;
use super::host::{WatchEnd, WatchHost};
use super::log::WatchLog;
use super::seat::{ClaimOutcome, ControllerSeat};
use super::subject::WatchSubject;
use seedbed_commands::session::{Session, failure};
use seedbed_commands::site::server;
use seedbed_gitops::round::{HostAbilities, LoopHost as _, LoopSettings, SyncLoop};
use seedbed_kinds::source::forge;
use seedbed_model::{HintReader, suggest};
use seedbed_target::Capability;
use seedbed_target::TargetError;
use seedbed_target::controller::ControllerOrders;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;

/// How often a controller that waits asks for the lease.
const CLAIM_INTERVAL: Duration = Duration::from_secs(2);
/// The pause before a server that has not answered is asked again for the source.
const PREPARATION_PAUSE: Duration = Duration::from_millis(500);

type WatchLoop<'a> = SyncLoop<WatchHost<'a>>;

/// Follows a subject until Ctrl-C or SIGTERM, or with `--once` for one round.
pub async fn run(args: &WatchArgs, subject: &WatchSubject, board: &SourceBoard) -> Result<Exit, Failure> {
    let session = &tokio::select! {
        session = subject.connect() => session?,
        () = stop_signal(), if !args.once => return Ok(Exit::Done),
    };
    board.set_server(session);
    let is_controller = !args.once && !args.dry_run;
    // Only a controller knows the commit that was applied last, and is the only one that reports on it.
    if !is_controller && forge::is_configured(&subject.spec) {
        return Err(Failure::usage("commit statuses need a controller").hint("leave out --once and --dry-run"));
    }
    let mut spec = subject.spec.clone();
    spec.heal = Some(is_controller);
    let settings = LoopSettings {
        name: subject.name.clone(),
        generation: Default::default(),
        spec,
        interval: args.interval(),
        abilities: HostAbilities {
            tracks_drift: false,
            awaits_verdicts: true,
            target_decides_keys: session.can(Capability::DecidesKeys),
        },
    };
    let mut rounds = SyncLoop::new(WatchHost::new(args, subject, session, board)?, settings);
    let mut seat = ControllerSeat::new(subject, session);

    let work = async {
        prepare(&mut rounds.host).await?;
        if args.once && !args.dry_run {
            check_not_suspended(&rounds.host).await?;
            server::check_no_controller(&subject.name, session).await?;
        }
        if is_controller { control(&mut rounds, &mut seat).await } else { follow(&mut rounds).await }
    };
    let ended = tokio::select! {
        ended = work => ended,
        () = stop(session), if !args.once => Ok(WatchEnd::Interrupted),
    };
    let last_report = rounds.host.reports.borrow().clone();
    seat.leave(last_report).await;
    if let WatchEnd::Finished(exit) = ended? {
        return Ok(exit);
    }
    let counts = rounds.counters().map(|counters| {
        let reads = plural(usize::try_from(counters.reads).unwrap_or(usize::MAX), "read");
        format!(" {reads}, {} unchanged, {} loaded.", counters.unchanged, counters.loads)
    });
    let what = if args.all_sites { format!(" {}", subject.name) } else { String::new() };
    let counts = counts.unwrap_or_default();
    session.screen.say(&format!("\nYou have stopped watching{what}; the server keeps what was applied.{counts}"));
    Ok(Exit::Done)
}

/// Reads the source from the server, and waits for a server that does not answer.
async fn prepare(host: &mut WatchHost<'_>) -> Result<(), Failure> {
    while let Err(failure) = host.read_source().await {
        if host.args.once {
            return Err(failure);
        }
        host.board.set_failed();
        host.show_once(&failure);
        sleep(PREPARATION_PAUSE).await;
    }
    host.clock.set(host.session.target()).await;
    Ok(())
}

/// A timer that runs `--once` would otherwise undo a rollback.
async fn check_not_suspended(host: &WatchHost<'_>) -> Result<(), Failure> {
    let name = &host.subject.name;
    let until = host.session.target().suspended_until(name).await.map_err(failure)?;
    if until.is_none_or(|until| until <= host.now()) {
        return Ok(());
    }
    Err(Failure::new(Exit::Refused, format!("the source {name} is suspended"))
        .untouched("Nothing was changed.")
        .hint(format!("after a rollback, revert the files first; then: {}", suggest!("source resume {}", name))))
}

/// Runs the loop, and begins it anew whenever its settings change.
async fn follow(rounds: &mut WatchLoop<'_>) -> Result<WatchEnd, Failure> {
    loop {
        let ControllerOrders { generation, suspended_until, .. } = rounds.host.begin();
        rounds.settings.generation = generation;
        rounds.settings.spec.suspended_until = suspended_until;
        if suspended_until.is_some() {
            rounds.host.clock.set(rounds.host.session.target()).await;
        }
        rounds.run().await;
        if let Some(ended) = rounds.host.ended.take() {
            return ended;
        }
    }
}

/// Runs the loop whenever this process has the lease.
async fn control(rounds: &mut WatchLoop<'_>, seat: &mut ControllerSeat<'_>) -> Result<WatchEnd, Failure> {
    loop {
        let (orders, receiver) = watch::channel(lead(&mut rounds.host, seat).await?);
        let host = &mut rounds.host;
        host.board.set_active(true);
        let hints = DriftHints::open(host.session, &host.subject.name, host.args.interval()).await;
        host.take_control(receiver, hints);
        let reports = host.reports.clone();
        let health = host.health.clone();
        let log = WatchLog::new(host.subject, host.args);
        let board = host.board;
        let tell = |news: &str| {
            log.line(news);
            board.tell_chat(news);
        };
        let target = host.session.target();
        let lost = tokio::select! {
            biased;
            lost = seat.keep(&orders, reports.subscribe()) => lost,
            never = health.run(target, &reports, tell) => match never {},
            // The messages of a round are stored for all who read the status, each with their own `--remote`.
            ended = HintReader::default().within(Box::pin(follow(rounds))) => return ended,
        };
        rounds.host.board.set_active(false);
        rounds.host.log.line(&format!("no longer the controller: {lost}"));
    }
}

/// Waits until this process has the lease.
async fn lead(host: &mut WatchHost<'_>, seat: &mut ControllerSeat<'_>) -> Result<ControllerOrders, Failure> {
    let source = &host.subject.name;
    let mut named = None;
    loop {
        let claim = seat.claim().await;
        host.board.set_answered(claim.is_ok());
        match claim {
            Ok(ClaimOutcome::Won(orders)) => {
                let server = host.session.target().name();
                host.log.line(&format!("now the controller of the source {source} on {server}"));
                return Ok(*orders);
            }
            Ok(ClaimOutcome::HeldBy(holder)) if named.as_ref() != Some(&holder) => {
                host.log.line(&format!(
                    "standing by: {holder} is the controller of the source {source}; this one takes over when that ends"
                ));
                named = Some(holder);
            }
            Ok(ClaimOutcome::HeldBy(_)) => {}
            Err(error) => report_claim(host, error).await?,
        }
        tokio::select! {
            () = sleep(CLAIM_INTERVAL) => {}
            // The git server may have reached this process in place of the active one.
            () = host.board.pushes.notified() => {
                if let Err(failure) = seat.request_round().await {
                    host.show_once(&failure);
                }
            }
        }
    }
}

/// Fails if a Seedbed cluster has removed the source, or reads it by itself: a controller must not work against that.
async fn report_claim(host: &mut WatchHost<'_>, error: TargetError) -> Result<(), Failure> {
    if host.session.can(Capability::StoresSources)
        && let Ok(stored) = server::stored_source(&host.subject.name, host.session).await
        && !stored.as_ref().is_some_and(|spec| spec.is_read_by_client())
    {
        let hint = if stored.is_some() { "it needs no controller" } else { "to add it again, restart this controller" };
        return Err(failure(error).hint(hint));
    }
    host.show_once(&failure(error));
    Ok(())
}

/// Waits for a signal, and then for the step that an apply has begun. A second signal ends that wait.
async fn stop(session: &Session) {
    stop_signal().await;
    tokio::select! {
        () = session.target().interrupt() => {}
        () = stop_signal() => {}
    }
}

pub async fn stop_signal() {
    let terminated = async { signal(SignalKind::terminate()).ok()?.recv().await };
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        Some(()) = terminated => {}
    }
}
