//! `seedbed rollback [REVISION]`: `apply --revision`, by default to the apply before the last one.

use clap::Args;

use super::apply::{self, ApplyArgs, CommitArgs};
use crate::session::{Session, failure};
use crate::status_view::drift_lines;
use seedbed_api::DriftRequest;
use seedbed_model::suggest;
use seedbed_target::{Capability, HistoryEntry, ServerDrift};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed rollback`.
#[derive(Args, Debug)]
pub struct RollbackCommandArgs {
    /// Return to the state after the apply with this revision (see seedbed history); without it, undo the last apply
    revision: Option<u64>,
    #[command(flatten)]
    commit: CommitArgs,
}

/// Shows the plan of the rollback, and applies it.
///
/// # Errors
/// When the history has no such revision, or the plan is refused.
pub async fn run(args: &RollbackCommandArgs, session: &Session) -> Result<Exit, Failure> {
    let revision = match args.revision {
        Some(revision) => revision,
        None => before_last(session).await?,
    };
    let exit = apply::run(&ApplyArgs::back_to(revision, args.commit.clone()), session).await?;
    if exit == Exit::Done && !session.can(Capability::NotesManualChanges) {
        report_drift(session).await;
    }
    Ok(exit)
}

/// The revision of the apply before the last one, or the one just before the only apply.
async fn before_last(session: &Session) -> Result<u64, Failure> {
    let applies = session.target().history().await.map_err(failure)?;
    let nothing = || Failure::new(Exit::Failed, "the history has no apply to undo");
    let last = applies.first().ok_or_else(nothing)?;
    if last.is_repair() {
        return Err(repair_refusal(last, &applies));
    }
    if last.is_rollback {
        session
            .screen
            .say(&format!("warning: this undoes a rollback; to go further back: {}", suggest!("rollback REVISION")));
    }
    match applies.get(1) {
        Some(earlier) => Ok(earlier.revision.0),
        None => last.revision.0.checked_sub(1).ok_or_else(nothing),
    }
}

/// Names the manual changes that a rollback has left.
async fn report_drift(session: &Session) {
    let Ok(ServerDrift { report, .. }) = session.target().drift(&DriftRequest::default()).await else { return };
    if !report.drift.is_empty() {
        session.screen.say("A rollback undoes only applies. To revert these manual changes, apply the manifests:");
        drift_lines(&report.drift).iter().for_each(|line| session.screen.say(line));
    }
}

/// LXD and Incus have no record of the manual changes that a repair has replaced. `applies` has the newest first.
fn repair_refusal(repair: &HistoryEntry, applies: &[HistoryEntry]) -> Failure {
    let text = format!(
        "cannot roll back the apply {}: it only repaired drift, and the manual changes that it replaced are not recorded",
        repair.revision
    );
    let mut earlier = applies.iter().skip_while(|apply| apply.is_repair());
    let hint = match earlier.nth(1) {
        Some(apply) => format!("to undo the last change of the manifests: {}", suggest!("rollback {}", apply.revision)),
        None => format!("to list the applies: {}", suggest!("history")),
    };
    Failure::new(Exit::Failed, text).hint(hint)
}
