//! `--rollback`: an apply that the cluster rolls back unless its objects become healthy.

use std::time::Duration;

use clap::Args;
use seedbed_model::{Finding, Revision, suggest};
use seedbed_plan::{Plan, TrialLosses};
use seedbed_target::{TargetError, TrialRollback, WaitEnd};

use super::invocation::Invocation;
use crate::session::{Session, failure};
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const POLL_LIMIT: Duration = Duration::from_secs(10);

/// The option.
#[derive(Args, Debug, Default)]
pub struct RollbackArgs {
    /// Roll back automatically when an object fails, or is not healthy within TIME (10m by default); off to disable it
    #[arg(long, value_name = "TIME", value_parser = time, num_args = 0..=1, require_equals = true, default_missing_value = "10m")]
    rollback: Option<Duration>,
}

/// `off` is zero, which no trial can have.
fn time(text: &str) -> Result<Duration, String> {
    if text == "off" {
        return Ok(Duration::ZERO);
    }
    Trial::read_time(text).ok_or_else(|| format!("write {}", Trial::TIME_RULE))
}

impl RollbackArgs {
    /// The time of the trial, if one is requested.
    pub fn time(&self) -> Option<Duration> {
        self.rollback.filter(|time| !time.is_zero())
    }
}

/// The warnings for a plan that may be rolled back.
pub fn rollback_warnings(plan: &Plan, invocation: &Invocation) -> Vec<Finding> {
    let may_be_rolled_back = invocation.rollback.or(invocation.confirm).is_some();
    let mut all = if may_be_rolled_back { plan.rollback_warnings(TrialLosses::AsPlanned) } else { Vec::new() };
    all.extend(invocation.rollback.into_iter().flat_map(|time| plan.too_slow_for(time, &invocation.desired)));
    all
}

/// Waits until the apply with this revision has passed its trial.
///
/// # Errors
/// When it was rolled back.
pub async fn passed(revision: Revision, session: &Session) -> Result<(), Failure> {
    let (keys, mut seen) = ([Trial::key("")], Revision(revision.0.saturating_sub(1)));
    session.screen.say("Waiting until all objects are healthy. The cluster rolls back by itself, also after Ctrl-C.");
    loop {
        tokio::select! {
            waited = session.target().wait(&keys, seen, POLL_LIMIT) => drop(waited.map_err(failure)?),
            () = session.waits.ended(WaitEnd::Superseded) => {
                return Err(failure(TargetError::postponed("the apply waits for the verdict of its trial")));
            }
        }
        let reply = session.target().read(&keys).await.map_err(failure)?;
        if reply.revision < revision {
            continue;
        }
        let Some(trial) = reply.objects.first().and_then(|record| record.spec.read::<Trial>().ok()) else {
            let message = format!("revision {revision} was committed, but the cluster has no record of its trial");
            return Err(Failure::new(Exit::Failed, message).hint(format!("to undo it: {}", suggest!("rollback"))));
        };
        match trial.verdict {
            None => seen = reply.revision,
            Some(TrialVerdict::Passed) => {
                trial.warnings().for_each(|it| session.screen.say(&format!("warning: {}", it.message)));
                return Ok(());
            }
            Some(TrialVerdict::RolledBack { cause, left }) => {
                return Err(failure(TargetError::rolled_back(TrialRollback { cause, left })));
            }
        }
    }
}

/// Waits for the verdict of an open trial with this reason, whose client has lost its connection. A plan would find nothing to
/// change meanwhile.
///
/// # Errors
/// When it is rolled back.
pub async fn resume_trial(reason: &str, session: &Session) -> Result<(), Failure> {
    let reply = session.target().read(&[Trial::key("")]).await.map_err(failure)?;
    let trial = reply.objects.first().and_then(|record| record.spec.read::<Trial>().ok());
    if trial.is_some_and(|trial| trial.verdict.is_none() && trial.reason == reason) {
        passed(reply.revision, session).await?;
    }
    Ok(())
}
