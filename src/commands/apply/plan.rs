//! Requests plans, and renders them for people.

use std::time::{Duration, Instant};

use super::invocation::Invocation;
use super::not_in_force;
use super::refusal::refused;
use super::trial::rollback_warnings;
use crate::duration;
use crate::session::Session;
use seedbed_model::Code;
use seedbed_plan::{Plan, RenderOptions, Style};
use seedbed_target::TargetError;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Palette, Screen};

/// The pause before a member that is offline is looked for again.
const MEMBER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Plans an apply, and fails if something blocks it.
///
/// # Errors
/// An error of the daemon.
pub async fn plan(invocation: &Invocation, session: &Session) -> Result<Plan, Failure> {
    let plan = whole(invocation, session).await?;
    let Some(failure) = barred(&plan, invocation) else { return Ok(plan) };
    show(&plan, &invocation.title, session.screen)?;
    Err(failure)
}

/// Requests a plan, blocked changes included.
///
/// # Errors
/// An error of the daemon.
pub async fn whole(invocation: &Invocation, session: &Session) -> Result<Plan, Failure> {
    let begun = Instant::now();
    let mut has_reported = false;
    loop {
        match invocation.plan(true, session).await {
            Err(TargetError { message, findings, .. })
                if findings.iter().any(|it| it.code == Code::MemberStateUnknown)
                    && begun.elapsed() < invocation.member_timeout =>
            {
                if !std::mem::replace(&mut has_reported, true) {
                    session
                        .screen
                        .say(&format!("Waiting up to {}: {message}", duration::show(invocation.member_timeout)));
                }
                tokio::time::sleep(MEMBER_POLL_INTERVAL).await;
            }
            Err(error) => return Err(refused(error, &invocation.sources)),
            Ok(mut plan) => {
                plan.notes.extend_from_slice(&invocation.reference_notes);
                plan.notes.extend_from_slice(&invocation.not_in_force);
                plan.notes.extend(rollback_warnings(&plan, invocation));
                if invocation.rollback.or(invocation.confirm).is_some()
                    && plan.notes.iter().any(|it| it.code == Code::ApplyTooLarge)
                {
                    plan.notes.retain(|it| it.code != Code::ApplyTooLarge);
                    let text = "this apply needs several log entries, and --rollback and --confirm allow one";
                    plan.barred.push(Code::ApplyTooLarge.error(text).helping("apply a part with --only"));
                }
                return Ok(plan);
            }
        }
    }
}

/// Waits for the member that an applied plan has left objects out for. Returns the plan of the rest, unless the time is over first.
///
/// # Errors
/// An error of the daemon, or a blocked change.
pub async fn rest_after(applied: &Plan, invocation: &Invocation, session: &Session) -> Result<Option<Plan>, Failure> {
    let Some(note) = not_in_force::awaited_member(applied, session) else { return Ok(None) };
    let (begun, limit) = (Instant::now(), invocation.member_timeout);
    session.screen.say(&format!("Waiting up to {}: {}", duration::show(limit), note.message));
    while begun.elapsed() < limit {
        tokio::time::sleep(MEMBER_POLL_INTERVAL).await;
        let rest = invocation.plan(true, session).await;
        if rest.is_ok_and(|rest| not_in_force::awaited_member(&rest, session).is_none()) {
            return plan(invocation, session).await.map(Some);
        }
    }
    Ok(None)
}

/// The failure for a plan with blocked changes.
pub fn barred(plan: &Plan, invocation: &Invocation) -> Option<Failure> {
    if plan.barred.is_empty() {
        return None;
    }
    let mut error = TargetError::barred(plan.barred.clone());
    if let Some(revision) = invocation.back_to {
        error.message = format!("cannot roll back to revision {revision}: nothing was changed");
    }
    Some(refused(invocation.located(error), &invocation.sources))
}

/// Prints a plan with its legend, unless the output is for programs.
///
/// # Errors
/// When standard output cannot be written.
pub fn show(plan: &Plan, title: &str, screen: Screen) -> Result<(), Failure> {
    if screen.format.is_for_programs() {
        return Ok(());
    }
    screen.write(&text(plan, title, screen))?;
    if let Some(legend) = plan.legend() {
        screen.say(&screen.talk.dim(&legend));
    }
    Ok(())
}

/// Renders a plan for people.
pub fn text(plan: &Plan, title: &str, screen: Screen) -> String {
    let paint = |meaning: Style, text: &str| painted(screen.data, meaning, text);
    plan.render(&RenderOptions { title, width: screen.width, paint: &paint })
}

fn painted(palette: Palette, meaning: Style, text: &str) -> String {
    match meaning {
        Style::Added => palette.good(text),
        Style::Changed | Style::Unknown => palette.warning(text),
        Style::Removed | Style::Blocked => palette.error(text),
        Style::Strong => palette.strong(text),
        Style::Dim => palette.dim(text),
    }
}
