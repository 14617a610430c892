//! A commit: an apply under the lock, and its rollback if it fails its trial.

use super::apply::{ApplyUnderLock, BegunTrial};
use super::bookkeeping::lock;
use super::control::ApplyControl;
use super::progress::ApplyProgress;
use super::trial_end::TrialToEnd;
use crate::link::{LastRead, ServerLink};
use crate::planning;
use crate::snapshot::ServerSnapshot;
use seedbed_api::{ApplyReply, ApplyRequest};
use seedbed_target::{TargetError, Verdict};

/// Applies a request, and returns the server as it is afterwards.
pub async fn commit(
    (link, control): (&ServerLink, &ApplyControl),
    request: &ApplyRequest,
    last: Option<LastRead>,
) -> Result<(ApplyReply, ServerSnapshot), TargetError> {
    if request.confirm_ms.is_some() {
        return Err(planning::needs_seedbed("--confirm", &link.server));
    }
    let (_running, mut progress) = (control.begin().await, ApplyProgress::default());
    let work = async {
        let mut begun = None;
        let deadline = request.trial.map(|time| control.begin_trial(time));
        let apply = ApplyUnderLock { link, control, request, undone: None };
        let outcome = Box::pin(apply.run(last, &mut progress, &mut begun)).await;
        drop(deadline);
        match (outcome, begun.filter(|_| !progress.has_passed && control.check().is_ok())) {
            (Err(error), Some(BegunTrial { open, contents })) => {
                let trial = TrialToEnd { server: (link, control), open: &open, contents: &contents };
                let has_verdict = std::mem::take(&mut progress).has_verdict();
                Err(Box::pin(roll_back(&trial, error, has_verdict)).await)
            }
            (outcome, _) => outcome,
        }
    };
    let outcome = lock(link, control).await?.during(work).await;
    outcome.map_err(|error| progress.explain(error))
}

/// Rolls back an apply that has ended with `error` on trial, and returns the error that reports both. Without a verdict, the same
/// request may be made again.
async fn roll_back(trial: &TrialToEnd<'_>, error: TargetError, has_verdict: bool) -> TargetError {
    match trial.roll_back(has_verdict.then_some(error.message.as_str())).await {
        Ok((rollback, notes)) if has_verdict => TargetError::rolled_back(rollback).with_findings(notes),
        Ok(_) => TargetError::not_ready(format!("{error}; the trial was undone without a verdict: apply again")),
        Err(failure) if failure.verdict() == Verdict::Bad => failure,
        Err(failure) => TargetError::not_ready(format!(
            "{error}; the trial is still open ({failure}): the next apply finishes or undoes it"
        )),
    }
}
