//! What the commands of a recovery share: each says what may be lost, and asks before it acts.

use std::path::Path;

use serde_json::json;

use crate::session::{Session, failure};
use seedbed_api::{ApiError, RecoveryReport};
use seedbed_client::ClientError;
use seedbed_commands::consent::ask;
use seedbed_recovery::{PreparedRecovery, StoppedMember};
use seedbed_terminal::failure::Failure;

/// The state directory, for a command that works on its files.
///
/// # Errors
/// With `--remote`: the user means another machine.
pub fn local_dir(session: &Session) -> Result<&Path, Failure> {
    match session.client.socket() {
        Some(_) => Ok(&session.state_dir),
        None => Err(Failure::usage("this command works on the files of a member: run it there, without --remote")),
    }
}

/// A failure in the state directory, as if a daemon had answered with it.
pub fn refused(error: ApiError) -> Failure {
    failure(ClientError::Api { status: error.status, message: error.message, findings: error.findings })
}

/// Prints what a recovery will do.
///
/// # Errors
/// Those of the output.
pub fn show(report: &RecoveryReport, session: &Session) -> Result<(), Failure> {
    let RecoveryReport { member, revision, .. } = report;
    let headline = format!("The cluster continues from revision {revision}. {member} votes alone until others follow.");
    show_under(&headline, report, session)
}

/// The same under another first line.
///
/// # Errors
/// Those of the output.
pub fn show_under(headline: &str, report: &RecoveryReport, session: &Session) -> Result<(), Failure> {
    if session.screen.format.is_for_programs() {
        return session.screen.write_value(&json!(report));
    }
    let RecoveryReport { losses, effects, .. } = report;
    session.screen.write(&format!(
        "{headline}\n\nWhat may be lost:\n  - {}\n\nWhat else happens:\n  - {}\n\n",
        losses.join("\n  - "),
        effects.join("\n  - ")
    ))
}

/// Shows a recovery of a stopped member, asks, and carries it out.
///
/// # Errors
/// When it is not confirmed, and those of the disk.
pub fn execute(
    member: &StoppedMember,
    prepared: PreparedRecovery,
    yes: bool,
    session: &Session,
) -> Result<(), Failure> {
    show(&prepared.report, session)?;
    ask(yes, session)?;
    member.recover(prepared).map_err(refused)?;
    session.screen.say("Done. Start the daemon of this member first, then the others. Do not repeat this on them.");
    Ok(())
}
