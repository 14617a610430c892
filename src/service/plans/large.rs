//! Applies that do not fit into one log entry.

use seedbed_api::ApiError;
use seedbed_model::{ClusterState, Code, Finding};
use seedbed_plan::{Plan, PlanPart};
use seedbed_store::COMMAND_BYTES_MAX;

/// The room that an entry needs beside its changes.
const RESERVE_BYTES: usize = 512 << 10;

/// The parts of a plan whose entry of so many `bytes` is too large; `None` when it fits.
///
/// # Errors
/// When it cannot be split.
pub fn split(
    plan: &Plan,
    state: &ClusterState,
    bytes: usize,
    is_one_entry: bool,
) -> Result<Option<Vec<PlanPart>>, Box<Finding>> {
    if bytes <= COMMAND_BYTES_MAX {
        return Ok(None);
    }
    let parts = plan.parts(state, COMMAND_BYTES_MAX - RESERVE_BYTES).filter(|_| !is_one_entry);
    parts.map(Some).ok_or_else(|| {
        let text = format!(
            "this apply would store {} KiB, and one log entry holds {} MiB: each value counts twice",
            bytes >> 10,
            COMMAND_BYTES_MAX >> 20
        );
        let help = "an apply is not split within an object, or with a rename, a move, a restart, --canary, --confirm or --rollback: apply a part with --only";
        Box::new(Code::ApplyTooLarge.error(text).helping(help))
    })
}

/// The note of a plan that is split.
pub fn note(parts: usize) -> Finding {
    let text = format!(
        "this apply is committed in {parts} parts, because one log entry holds {} MiB and a new value counts twice",
        COMMAND_BYTES_MAX >> 20
    );
    Code::ApplyTooLarge.warning(text).helping("if it is interrupted, the earlier parts stay: apply again")
}

/// The error of an apply that has failed after `done` of its parts. The finding tells clients that something was changed.
pub fn unfinished(error: ApiError, done: usize, parts: usize) -> ApiError {
    let message =
        format!("{done} of {parts} parts are known to be committed; apply again for the rest: {}", error.message);
    let mut findings = error.findings;
    findings.extend((done > 0).then(|| Code::PartlyApplied.error(message.clone())));
    ApiError { message, findings, ..error }
}
