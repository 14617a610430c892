//! `seedbed confirm`: confirms an apply with `--confirm`, or rolls it back. `apply` asks for the same at a terminal.

use std::io::{BufRead, IsTerminal};
use std::time::{Duration, Instant};

use bytes::Bytes;
use clap::Args;
use hyper::Method;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::time::interval;

use crate::apply::wait_for;
use crate::duration;
use crate::follow::Goal;
use crate::session::{Session, failure};
use crate::status_view::Skew;
use seedbed_api::{ConfirmState, LeftApply, PendingApply, paths};
use seedbed_kinds::records::confirmation::{CONFIRM_MS_MAX, CONFIRM_MS_MIN};
use seedbed_model::{Key, Revision, Timestamp, suggest};
use seedbed_plan::effective::is_instance;
use seedbed_target::{SecretsInPlan, TargetErrorKind};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// How long a terminal waits for the end of a rollback. The cluster rolls back without it.
const ROLLBACK_LIMIT: Duration = Duration::from_secs(30);
const INSTANCES_LIMIT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Objects that are being removed are not reported as left before this time.
const REMOVAL_LIMIT: Duration = Duration::from_secs(5);

/// The arguments of `seedbed confirm`.
#[derive(Args, Debug)]
pub struct ConfirmArgs {
    /// Only show the apply that waits for its confirmation
    #[arg(long, group = "what")]
    status: bool,
    /// Roll it back now instead
    #[arg(long, group = "what")]
    revert: bool,
    /// Hide the report on objects that could not be rolled back
    #[arg(long, group = "what")]
    dismiss: bool,
}

/// Parses the time limit of a confirmation.
///
/// # Errors
/// Why the text is no valid limit.
pub fn limit(text: &str) -> Result<Duration, String> {
    let limit = duration::parse(text)?;
    let (least, most) = (Duration::from_millis(CONFIRM_MS_MIN), Duration::from_millis(CONFIRM_MS_MAX));
    if (least..=most).contains(&limit) { Ok(limit) } else { Err("it must be between 1s and 1h".to_owned()) }
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &ConfirmArgs, session: &Session) -> Result<Exit, Failure> {
    if args.status {
        status(session).await?;
    } else if args.dismiss {
        session.client.send(Method::DELETE, paths::CONFIRM, Bytes::new()).await.map_err(failure)?;
        session.screen.say("Objects that could not be rolled back are no longer shown.");
    } else if args.revert {
        let earlier = state(session).await?.left;
        let pending: PendingApply =
            session.client.post(&format!("{}/revert", paths::CONFIRM), &json!({})).await.map_err(failure)?;
        session.screen.say(&format!("{} is being rolled back.", capital(&described(&pending))));
        return Ok(rolled_back(session, earlier.as_ref()).await);
    } else {
        let pending: PendingApply = session.client.post(paths::CONFIRM, &json!({})).await.map_err(failure)?;
        if session.screen.format.is_for_programs() {
            session.screen.write_value(&json!({"format_version": 1, "confirmed": pending}))?;
        }
        session.screen.say(&format!("Confirmed: {} stays.", described(&pending)));
    }
    Ok(Exit::Done)
}

async fn state(session: &Session) -> Result<ConfirmState, Failure> {
    session.client.get(paths::CONFIRM).await.map_err(failure)
}

async fn status(session: &Session) -> Result<(), Failure> {
    let state = state(session).await?;
    let screen = session.screen;
    if screen.format.is_for_programs() {
        return screen.write_value(&json!({
            "format_version": 1, "pending": state.pending, "left": state.left, "taken_back": state.taken_back,
        }));
    }
    let skew = session.skew().await;
    let mut text = match (&state.pending, state.taken_back) {
        (Some(pending), _) => waits(pending, skew),
        (None, Some(revision)) => {
            format!("No apply waits for its confirmation. The last one was rolled back at revision {revision}.\n")
        }
        (None, None) => "No apply waits for its confirmation.\n".to_owned(),
    };
    text.push_str(&state.left.as_ref().map(|rest| left(rest, skew)).unwrap_or_default());
    screen.write(&text)
}

fn waits(pending: &PendingApply, skew: Skew) -> String {
    let from = if pending.from.is_empty() { String::new() } else { format!(" from {}", pending.from) };
    let back = match pending.back_to {
        Some(revision) => format!("revision {revision}"),
        None => "the state before it".to_owned(),
    };
    format!(
        "{}{from} at revision {} waits for its confirmation until {}.\nOtherwise it is rolled back to {back}. To \
         keep it: {}. To roll it back now: {}\n",
        capital(&described(pending)),
        pending.revision,
        when(&pending.until, skew),
        suggest!("confirm"),
        suggest!("confirm --revert")
    )
}

fn left(left: &LeftApply, skew: Skew) -> String {
    let mut text = format!("Not rolled back at {}:\n", when(&left.at, skew));
    for object in &left.objects {
        text.push_str(&format!("  {}  {}\n", object.key, object.why));
    }
    format!("{text}To hide this: {}\n", suggest!("confirm --dismiss"))
}

fn described(pending: &PendingApply) -> String {
    let named: Vec<String> = pending.objects.iter().map(Key::to_string).collect();
    let by: String = if pending.by.len() == 64 { pending.by.chars().take(12).collect() } else { pending.by.clone() };
    format!("the apply by {by} ({}: {})", pending.summary, named.join(", "))
}

fn capital(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().collect::<String>() + letters.as_str())
}

fn when(text: &str, skew: Skew) -> String {
    let at = text.parse::<jiff::Timestamp>().ok();
    at.map_or_else(|| text.to_owned(), |at| skew.display_time().when(Timestamp(at.as_millisecond())))
}

/// Asks for the confirmation of a committed apply at a terminal. Elsewhere it says how to confirm.
///
/// # Errors
/// An error of the daemon.
pub async fn ask(until: Timestamp, is_asking: bool, exit: Exit, session: &Session) -> Result<Exit, Failure> {
    let screen = session.screen;
    let skew = session.skew().await;
    let clock = skew.display_time().when(until);
    let is_terminal = std::io::stdin().is_terminal() && screen.is_live;
    if !is_asking || !is_terminal || screen.is_quiet || screen.format.is_for_programs() {
        screen.say(&format!("It is rolled back at {clock} unless you confirm it: {}", suggest!("confirm")));
        return Ok(exit);
    }
    match wait(until, skew, session).await {
        UserAnswer::Yes => {
            // The apply may have cut a network that the older connection needs.
            let fresh = Session::open(&session.state_dir, session.remote.clone(), screen)?.client;
            let _: PendingApply = fresh.post(paths::CONFIRM, &json!({})).await.map_err(failure)?;
            screen.say("Confirmed: it stays.");
            Ok(exit)
        }
        // The apply was not kept, so even a clean rollback is no success.
        UserAnswer::Late => Ok(rolled_back(session, None).await.max(Exit::Timeout)),
        UserAnswer::Left => {
            screen.say(&format!(
                "\nIt is rolled back at {clock} unless you confirm it: {}. To roll it back now: {}",
                suggest!("confirm"),
                suggest!("confirm --revert")
            ));
            Ok(Exit::NotConverged)
        }
    }
}

/// The answer of the user.
enum UserAnswer {
    /// To keep the apply.
    Yes,
    /// None before the deadline.
    Late,
    /// The user has stopped waiting.
    Left,
}

async fn wait(until: Timestamp, skew: Skew, session: &Session) -> UserAnswer {
    let (sender, mut lines) = mpsc::channel(1);
    // The program does not wait for this thread when it ends, so missing input cannot hold it up.
    std::thread::spawn(move || {
        let mut line = String::new();
        let read = std::io::stdin().lock().read_line(&mut line).unwrap_or(0);
        let _ = sender.blocking_send(read > 0);
    });
    let mut tick = interval(Duration::from_secs(1));
    loop {
        tokio::select! {
            line = lines.recv() => return if line == Some(true) { UserAnswer::Yes } else { UserAnswer::Left },
            _ = tokio::signal::ctrl_c() => return UserAnswer::Left,
            _ = tick.tick() => {
                let seconds = skew.display_time().until_ms(until).div_ceil(1000);
                if seconds == 0 {
                    session.screen.print_talk("\n");
                    return UserAnswer::Late;
                }
                session.screen.print_over(&format!("Press Enter to keep it; it is rolled back in {seconds} s "));
            }
        }
    }
}

/// Waits for the end of a rollback, and reports it without what an `earlier` one has left.
async fn rolled_back(session: &Session, earlier: Option<&LeftApply>) -> Exit {
    let mut back_since = None;
    let ended = tokio::time::timeout(ROLLBACK_LIMIT, async {
        loop {
            // The member may be changing its port, or the cluster may be electing a leader.
            if let Ok(ConfirmState { pending: None, left, taken_back }) = state(session).await {
                let left = left.filter(|left| earlier.is_none_or(|it| it.at != left.at));
                if left.is_none() || back_since.get_or_insert_with(Instant::now).elapsed() > REMOVAL_LIMIT {
                    return (left, taken_back);
                }
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    });
    match ended.await {
        Ok((rest, revision)) => {
            let exit = wait_for_instances(revision, session).await.unwrap_or_else(|error| {
                let cause = error.message;
                session
                    .screen
                    .say(&format!("The state of its instances is unknown: {cause}. To see it: {}", suggest!("status")));
                Exit::NotConverged
            });
            let at = revision.map_or_else(String::new, |revision| format!(" at revision {revision}"));
            session.screen.say(&format!("Rolled back{at}."));
            if let Some(rest) = rest {
                session.screen.print_talk(&left(&rest, session.skew().await));
                return Exit::NotConverged;
            }
            exit
        }
        Err(_) => {
            session.screen.say(&format!(
                "It is not rolled back yet; the cluster keeps trying. To see its state: {}",
                suggest!("confirm --status")
            ));
            Exit::Timeout
        }
    }
}

/// Waits for the instances that a rollback has changed, which may have to restart.
async fn wait_for_instances(revision: Option<Revision>, session: &Session) -> Result<Exit, Failure> {
    let Some(revision) = revision else { return Ok(Exit::Done) };
    let apply = match session.target().past_apply(revision, SecretsInPlan::Masked).await {
        // A rollback without changes has no record.
        Err(error) if matches!(error.kind, TargetErrorKind::Refused(_)) => return Ok(Exit::Done),
        answer => answer.map_err(failure)?,
    };
    let keys = Vec::from_iter(apply.changes.into_iter().flatten().map(|change| change.key).filter(is_instance));
    if keys.is_empty() {
        return Ok(Exit::Done);
    }
    wait_for(&Goal { keys: &keys, revision, limit: INSTANCES_LIMIT }, session).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_limit_is_between_a_second_and_an_hour() {
        assert_eq!(limit("60s"), Ok(Duration::from_secs(60)));
        assert_eq!(limit("1s"), Ok(Duration::from_secs(1)));
        assert_eq!(limit("1h"), Ok(Duration::from_secs(3600)));
        for wrong in ["0s", "500ms", "2h"] {
            assert_eq!(limit(wrong), Err("it must be between 1s and 1h".to_owned()), "{wrong}");
        }
    }
}
