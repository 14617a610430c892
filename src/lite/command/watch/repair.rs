//! One repair of a controller, and its report.

use serde_json::json;
use tokio::time::Instant;

use super::round::Watcher;
use crate::apply;
use crate::session::failure_in;
use crate::status_view::spoken;
use seedbed_model::{Key, Revision, millis};
use seedbed_plan::Plan;
use seedbed_remote::ServerChange;
use seedbed_sync::round::{RepairReport, RepairRequest, Withheld, repair};
use seedbed_sync::{TargetError, resolve_secrets};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;

/// How many objects the line on a repeated failure names.
const NAMED_MAX: usize = 5;

/// Restores the set in force, with its secrets as they are now. `changes` are the events since the last repair.
pub async fn run(watch: &mut Watcher<'_>, changes: &[ServerChange]) -> Result<(), Failure> {
    let Some(invocation) = watch.rounds.in_force() else { return Ok(()) };
    let (mut set, name, secrets) = (invocation.request(), invocation.reason.clone(), invocation.secrets());
    let unresolved = if invocation.rollback.is_some() {
        Vec::new()
    } else {
        resolve_secrets(&mut set.desired, &apply::resolver()).await
    };
    let was_unfinished = watch.rounds.is_unfinished();
    let request = RepairRequest { set, unresolved: &unresolved, reason: name.clone(), secrets, is_pinned: true };
    let RepairReport { plan, is_repeated, outcome, withheld, errors, .. } =
        repair(&mut watch.rounds, watch.session.target(), request).await;

    let has_failures = outcome.is_err() || !errors.is_empty() || withheld.values().any(|why| *why == Withheld::Failed);
    watch.health.round_ended(!has_failures);
    if !has_failures {
        watch.log.forget();
    }
    if let Some(first) = errors.first() {
        let error = TargetError::invalid(format!("not repaired: {}", first.message)).with_findings(errors);
        show_once(watch, error);
    }
    if outcome.is_ok() || plan.is_some() {
        let failed = plan.iter().filter(|_| outcome.is_err()).map(|plan| plan.changes.len()).sum::<usize>();
        watch.health.set_unrepaired(withheld.len() + failed);
        watch.log.show_withheld(withheld.iter().filter_map(|(key, why)| described(key, why)).collect());
    }
    let screen = watch.session.screen;
    if let Some(plan) = plan.as_ref().filter(|_| !is_repeated && !screen.format.is_for_programs()) {
        screen.write(&apply::text(plan, "drift", screen))?;
    }
    match (outcome, plan) {
        (Ok(revision), Some(plan)) => report_repair(watch, &plan, revision, changes)?,
        (Ok(_), None) => {}
        (Err(error), plan) => report_failure(watch, error, plan.as_ref()),
    }
    if was_unfinished && !watch.rounds.is_unfinished() {
        watch.line(&format!("{name} is now applied completely"));
    }
    Ok(())
}

fn report_repair(
    watch: &Watcher<'_>,
    plan: &Plan,
    revision: Option<Revision>,
    changes: &[ServerChange],
) -> Result<(), Failure> {
    let screen = watch.session.screen;
    watch.health.repaired(plan.changes.len());
    if screen.format.is_for_programs() {
        return screen
            .write_value(&json!({ "format_version": 1, "outcome": "repaired", "plan": plan, "revision": revision }));
    }
    for key in plan.changes.iter().map(|change| change.key.unlocated().to_string()) {
        let by = changes.iter().rev().find_map(|change| change.by.as_ref().filter(|_| change.object == key));
        watch.line(&format!("repaired {key}{}", by.map(|by| format!(", which {by} had changed")).unwrap_or_default()));
    }
    Ok(())
}

/// A failure is shown once. Each further attempt to change objects gets one line.
fn report_failure(watch: &mut Watcher<'_>, error: TargetError, plan: Option<&Plan>) {
    let is_new = show_once(watch, error);
    let retry = watch.rounds.due().map_or("trying again".to_owned(), |due| format!("trying again in {}", left(due)));
    match plan {
        _ if is_new => watch.line(&retry),
        Some(plan) => {
            let mut keys: Vec<String> = plan.changes.iter().take(NAMED_MAX).map(|it| it.key.to_string()).collect();
            keys.extend((plan.changes.len() > NAMED_MAX).then(|| "…".to_owned()));
            watch.line(&format!("the same failure for {}; {retry}", keys.join(", ")));
        }
        None => {}
    }
}

fn show_once(watch: &mut Watcher<'_>, error: TargetError) -> bool {
    let sources = watch.rounds.in_force().map(|set| set.sources.as_slice()).unwrap_or_default();
    watch.log.show_once(&failure_in(error, sources))
}

/// The state of an object that is left out, and what ends it. Failures and refusals have their own messages.
fn described(key: &Key, why: &Withheld) -> Option<(String, String)> {
    match why {
        Withheld::Interrupts(what) => Some((
            format!("not repaired, as something would stop: {key} ({what})"),
            "to repair it, restart this controller, or change its manifests".to_owned(),
        )),
        Withheld::KeepsEnding(starts, next) => {
            let starts = plural(usize::try_from(*starts).unwrap_or(usize::MAX), "start");
            Some((
                format!("{key} keeps ending, after {starts} in a row"),
                format!("starting it again in {}", left(*next)),
            ))
        }
        Withheld::Failed | Withheld::Refused | Withheld::Needs(_) => None,
    }
}

/// The time until then, rounded up to seconds.
fn left(until: Instant) -> String {
    spoken(millis(until.saturating_duration_since(Instant::now())).div_ceil(1000) * 1000)
}
