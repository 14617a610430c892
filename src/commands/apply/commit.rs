//! Commits a plan, waits until all members have applied it, and reports the result.

use std::time::{Duration, Instant};

use serde_json::json;

use super::interruption::interruptible;
use super::invocation::Invocation;
use super::plan::{plan, show};
use super::refusal::refused;
use super::{not_in_force, trial};
use crate::duration;
use crate::follow::{Ended, Followed, Goal, follow};
use crate::session::Session;
use crate::status_view::{DisplayTime, RenderStatus as _, StatusView, rfc3339};
use seedbed_api::{ApplyReply, ApplyRequest};
use seedbed_kinds::instance::service::AFTER;
use seedbed_model::{Key, Revision, ShellWords, Timestamp, millis, suggest};
use seedbed_plan::Plan;
use seedbed_target::Capability;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;

/// The result of an apply.
#[derive(Debug)]
pub struct Done {
    /// The plan that was carried out; empty when there was nothing to change.
    pub plan: Plan,
    /// The entry of the log; `None` when nothing was written.
    pub revision: Option<Revision>,
    /// The deadline of the confirmation.
    pub confirm_until: Option<Timestamp>,
    /// The last status that was seen.
    pub followed: Followed,
}

/// Shows the plan, commits it and reports, without asking.
///
/// # Errors
/// See [`commit`].
pub async fn execute(invocation: &Invocation, limit: Duration, session: &Session) -> Result<Exit, Failure> {
    let plan = plan(invocation, session).await?;
    show(&plan, &invocation.title, session.screen)?;
    report(&commit(plan, invocation, limit, session).await?, session)
}

/// Commits a plan, and waits until all members have applied it.
///
/// # Errors
/// A stale plan, or an error of the daemon.
pub async fn commit(plan: Plan, invocation: &Invocation, limit: Duration, session: &Session) -> Result<Done, Failure> {
    let begun = Instant::now();
    let sent = if plan.is_empty() { None } else { Some(send(&plan, invocation, session).await?) };
    if sent.is_none() {
        session.target().tidy(&invocation.request()).await.map_err(crate::session::failure)?;
    }
    let works_in_background = session.can(Capability::WorksInBackground);
    let revision = sent.as_ref().and_then(|reply| reply.revision);
    let confirm_until = sent.and_then(|reply| reply.confirm_until);
    if let Some(revision) = revision
        && invocation.rollback.is_some()
        && works_in_background
        && !plan.only_retries()
    {
        trial::passed(revision, session).await?;
    }
    // Without a new entry, the wait is for earlier applies of the same objects.
    let declared = invocation.desired.objects.iter().filter(|(key, _)| !plan.left_out.contains(key));
    let keys: Vec<Key> = match revision {
        // An unchanged instance may have waited for one of the changes.
        Some(_) => {
            let mut keys = plan.reached();
            let ordered = declared.filter(|(key, it)| it.spec.0.contains_key(AFTER) && !keys.contains(key));
            keys.extend(ordered.map(|(key, _)| key.clone()).collect::<Vec<Key>>());
            keys
        }
        None => declared.map(|(key, _)| key.clone()).collect(),
    };
    let goal = Goal { keys: &keys, revision: revision.unwrap_or_default(), limit };
    let mut followed = follow(&goal, session).await?;
    // The work of this client, and that of a trial, is done by now.
    if !works_in_background || invocation.rollback.is_some() {
        followed.elapsed = begun.elapsed();
    }
    Ok(Done { plan, revision, confirm_until, followed })
}

async fn send(plan: &Plan, invocation: &Invocation, session: &Session) -> Result<ApplyReply, Failure> {
    let request = ApplyRequest {
        desired: invocation.desired.clone(),
        expect: Some(plan.digest.clone()),
        merge: invocation.is_merge,
        selection: invocation.selection.clone(),
        back_to: invocation.back_to,
        sync_policy: invocation.sync_policy.clone(),
        confirm_ms: invocation.confirm.map(millis),
        trial: invocation.rollback,
        reason: invocation.reason.clone(),
        ..ApplyRequest::default()
    };
    let committed = session.target().commit(&request);
    let reply = match session.can(Capability::WorksInBackground) {
        true => committed.await,
        false => interruptible(committed, session).await?,
    };
    reply.map_err(|error| refused(error, &invocation.sources))
}

/// Reports the result, and how to watch an apply that is not finished.
///
/// # Errors
/// When standard output cannot be written.
pub fn report(done: &Done, session: &Session) -> Result<Exit, Failure> {
    let screen = session.screen;
    let Done { plan, revision, confirm_until, followed: Followed { ended, view, elapsed } } = done;
    let exit = exit_of(*ended);
    let remark = not_in_force::remark(plan, session);
    if screen.format.is_for_programs() {
        let mut value = json!({
            "format_version": 1,
            "plan": plan,
            "revision": revision,
            "elapsed_ms": millis(*elapsed),
            "status": view.json(&DisplayTime::here()),
        });
        not_in_force::add_to(&mut value, plan, session);
        if let Some(until) = confirm_until {
            value["confirm_until"] = json!(rfc3339(*until));
        }
        screen.write_value(&value)?;
    } else if exit != Exit::Done {
        screen.write(&view.open().render(screen.data, &DisplayTime::here()))?;
    }
    match (exit, revision, remark) {
        (Exit::Done, None, None) => {}
        (Exit::Done, None, Some(remark)) => screen.say(&format!("No object was changed, and {remark}.")),
        (Exit::Done, Some(revision), Some(remark)) => {
            screen.say(&format!("Applied in {} at revision {revision}, but {remark}.", duration::show(*elapsed)));
        }
        (Exit::Done, Some(revision), None) => {
            screen.say(&format!("Converged in {} at revision {revision}.", duration::show(*elapsed)));
        }
        _ => screen.say(&unfinished(view, *ended, exit)),
    }
    Ok(if exit == Exit::Done && not_in_force::skips_objects(plan, session) { Exit::NotConverged } else { exit })
}

/// Waits for objects that somebody else has applied, and reports those that have not converged.
///
/// # Errors
/// An error of the daemon.
pub async fn wait_for(goal: &Goal<'_>, session: &Session) -> Result<Exit, Failure> {
    // Only a member can lag behind the revision.
    if session.can(Capability::WorksInBackground) {
        let before = Revision(goal.revision.0.saturating_sub(1));
        session.target().wait(goal.keys, before, goal.limit).await.map_err(crate::session::failure)?;
    }
    // Without a revision, what has converged already is not listed.
    let Followed { ended, view, .. } = follow(&Goal { revision: Revision::default(), ..*goal }, session).await?;
    let exit = exit_of(ended);
    if exit != Exit::Done {
        session.screen.write(&view.open().render(session.screen.data, &DisplayTime::here()))?;
        session.screen.say(&unfinished(&view, ended, exit));
    }
    Ok(exit)
}

fn exit_of(ended: Ended) -> Exit {
    match ended {
        Ended::Converged => Exit::Done,
        Ended::Blocked | Ended::Interrupted => Exit::NotConverged,
        Ended::TimedOut => Exit::Timeout,
    }
}

fn unfinished(view: &StatusView, ended: Ended, exit: Exit) -> String {
    let all = view.rows.len();
    let open = all - view.converged();
    let wait = if open == 1 { "waits" } else { "wait" };
    let why = match ended {
        Ended::Converged | Ended::Blocked => "",
        Ended::TimedOut => "Timed out; the cluster continues by itself. ",
        Ended::Interrupted => "\nYou have stopped watching; the cluster continues by itself. ",
    };
    let keys: Vec<String> =
        view.rows.iter().filter(|row| !row.is_converged).take(3).map(|row| row.key.to_string()).collect();
    let keys = if open <= 3 { ShellWords::each(keys) } else { ShellWords::default() };
    let objects = plural(all, "object");
    format!(
        "{why}{} of {objects} converged, {open} {wait} (exit {}). Watch it: {}",
        view.converged(),
        exit.code(),
        suggest!("status {} --watch", keys)
    )
}
