//! `seedbed rollback [REVISION]`: `apply --revision`, by default to the apply before the last one.

use clap::Args;
use serde_json::Value;

use super::apply::{self, ApplyArgs, CommitArgs};
use super::history;
use crate::session::Session;
use crate::status_view::drift_lines;
use seedbed_api::DriftRequest;
use seedbed_kinds::records::confirmation::{GIVEN_UP, UNCONFIRMED};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// How the history describes rollbacks.
const ROLLBACKS: [&str; 4] = ["back to revision", "rolled back", UNCONFIRMED, GIVEN_UP];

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
    if exit == Exit::Done && session.lxd().is_some() {
        report_drift(session).await;
    }
    Ok(exit)
}

/// The revision of the apply before the last one, or the one just before the only apply.
async fn before_last(session: &Session) -> Result<u64, Failure> {
    let applies = history::all(session).await?;
    if applies[0]["is_repair"] == true {
        return Err(repair_refusal(&applies));
    }
    let is_rollback = |text: &str| ROLLBACKS.iter().any(|start| text.starts_with(start));
    // The history of LXD or Incus has this text as the reason.
    if applies[0][if session.lxd().is_some() { "reason" } else { "why" }].as_str().is_some_and(is_rollback) {
        session.screen.say("warning: this undoes a rollback; to go further back: seedbed rollback REVISION");
    }
    let before_first = || applies[0]["revision"].as_u64()?.checked_sub(1);
    let revision = applies[1]["revision"].as_u64().or_else(before_first);
    revision.ok_or_else(|| Failure::new(Exit::Failed, "the history has no apply to undo"))
}

/// Names the manual changes that a rollback has left on an LXD or Incus. The plan of a Seedbed cluster has a note for them.
async fn report_drift(session: &Session) {
    let Ok(report) = session.target().drift(&DriftRequest::default()).await else { return };
    if !report.drift.is_empty() {
        session.screen.say("A rollback undoes only applies. To revert these manual changes, apply the manifests:");
        drift_lines(&report.drift).iter().for_each(|line| session.screen.say(line));
    }
}

/// LXD and Incus have no record of the manual changes that a repair has replaced. `applies` has the newest first.
fn repair_refusal(applies: &Value) -> Failure {
    let text = format!(
        "cannot roll back the apply {}: it only repaired drift, and the manual changes that it replaced are not recorded",
        applies[0]["revision"]
    );
    let mut earlier = applies.as_array().into_iter().flatten().skip_while(|apply| apply["is_repair"] == true);
    let hint = match earlier.nth(1) {
        Some(apply) => format!("to undo the last change of the manifests: seedbed rollback {}", apply["revision"]),
        None => "to list the applies: seedbed history".to_owned(),
    };
    Failure::new(Exit::Failed, text).hint(hint)
}
