//! `seedbed rollback [REVISION]`: `apply --revision`, by default to the apply before the last one.

use clap::Args;

use super::apply::{self, ApplyArgs, CommitArgs};
use super::history;
use crate::session::Session;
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
        None => history::all(session).await?[1]["revision"].as_u64().ok_or_else(|| {
            Failure::new(Exit::Failed, "the history has no earlier apply to return to")
                .hint("to list the applies: seedbed history")
        })?,
    };
    apply::run(&ApplyArgs::back_to(revision, args.commit.clone()), session).await
}
