//! Lists what a preseed has changed.

use crate::session::{Session, failure};
use seedbed_api::{AuditRecord, InitOutcome, InitReply, paths};
use seedbed_commands::command::history;
use seedbed_model::{AuditedAction, Desired, Key, Revision};
use seedbed_terminal::failure::Failure;

/// How many of the newest entries of the audit log are searched for the one that has formed the cluster.
const SEARCHED_ENTRIES: usize = 100;

/// Prints the changes as messages. A joining member takes its objects from the cluster, and changes none.
pub async fn report(reply: &InitReply, desired: &Desired, session: &Session) {
    let listed = match (reply.outcome, reply.revision) {
        (InitOutcome::Applied, Some(revision)) => history::report_changes(revision, session).await,
        (InitOutcome::Bootstrapped, Some(revision)) => report_founding(revision, desired, session).await,
        _ => Ok(()),
    };
    // The preseed is in force, so the command has not failed.
    if let Err(failure) = listed {
        session.screen.say(&format!("note: the changes cannot be listed: {failure}"));
    }
}

/// Forming a cluster cannot be rolled back, so it is only in the audit log, which has no values.
async fn report_founding(revision: Revision, desired: &Desired, session: &Session) -> Result<(), Failure> {
    let path = format!("{}?limit={SEARCHED_ENTRIES}", paths::AUDIT);
    let records: Vec<AuditRecord> = session.client.get(&path).await.map_err(failure)?;
    for change in records.iter().filter(|record| record.revision == revision).flat_map(|record| &record.what) {
        if !change.key.parse::<Key>().is_ok_and(|key| desired.declares(&key)) {
            continue;
        }
        // The same entry renames the member, which changes its part of every object.
        let names: Vec<&str> =
            change.names.iter().map(String::as_str).filter(|name| !name.starts_with("members.")).collect();
        if change.did != AuditedAction::Change {
            session.screen.say(&format!("  + {}", change.key));
        } else if !names.is_empty() {
            session.screen.say(&format!("  ~ {}  {}", change.key, names.join(", ")));
        }
    }
    Ok(())
}
