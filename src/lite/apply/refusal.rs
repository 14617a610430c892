//! Why the cluster refused a plan or an apply, and what to do about it.

use crate::session::failure_in;
use seedbed_client::ClientError;
use seedbed_manifest::Source;
use seedbed_terminal::failure::Failure;

/// The failure for a refused plan or apply: a stale plan, another apply that waits for its confirmation, or findings.
pub fn refused(error: ClientError, sources: &[Source]) -> Failure {
    let status = error.status();
    let failed = failure_in(error, sources);
    match status {
        Some(412) => Failure { hints: Vec::new(), ..failed }
            .untouched("Nothing was changed.")
            .hint("look at the new plan: seedbed plan PATH, and apply again"),
        Some(423) => locked(failed),
        Some(400..=499) if !failed.message.contains("nothing was changed") => failed.untouched("Nothing was changed."),
        _ => failed,
    }
}

/// The failure while another apply waits for its confirmation.
pub fn locked(failed: Failure) -> Failure {
    failed
        .untouched("Nothing was changed.")
        .hint("to keep the waiting apply: seedbed confirm; to roll it back now: seedbed confirm --revert")
}
