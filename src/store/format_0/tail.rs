//! Converts the log entries of format 0 that a member has not applied.
//!
//! Another member may have applied them with the old program, so each must keep the outcome and the audit entry that it
//! had there. Both follow from the entries before it, which are the same in every log that has the entry.

use std::collections::BTreeMap;

use openraft::EntryPayload;

use crate::machine::apply::{Changed, packed_transition};
use crate::machine::audit;
use crate::machine::format_0::AppliedState;
use crate::machine::state_view::Packing;
use crate::raft::codec::{self, ConvertedCommand};
use crate::raft::types::{LogId, RaftEntry};
use seedbed_model::{AuditEntry, AuditedAction, ClusterState, CollectMap as _, Command, Revision, format_0};

/// Converts the entries that follow `applied`.
pub fn convert(
    mut entries: Vec<RaftEntry>,
    mut applied: AppliedState,
    content: &dyn Fn(&mut Command) -> Result<(), serde_json::Error>,
) -> Result<Vec<RaftEntry>, String> {
    for entry in &mut entries {
        let EntryPayload::Normal(proposal) = &mut entry.payload else { continue };
        let index = entry.log_id.index;
        let unreadable = |error: serde_json::Error| format!("entry {index}: {error}");
        let stored = serde_json::from_slice(proposal.bytes.get(1..).unwrap_or_default()).map_err(unreadable)?;
        let mut command = format_0::command(stored).map_err(unreadable)?;
        add_uids(&mut command, &applied.state);
        let is_new = applied.note_request(&command);
        let audit = is_new.then(|| replay(&mut applied.state, Revision(index), &command)).flatten();
        content(&mut command).map_err(unreadable)?;
        *proposal = codec::propose_converted(&ConvertedCommand { command, audit }).map_err(unreadable)?;
    }
    Ok(entries)
}

/// The last of these entries that is certainly committed. Format 0 did not store that, but a leader appends a
/// membership only when the one before it is committed. A member whose state a power cut has emptied needs these
/// entries to trust the others.
pub fn known_committed(entries: &[RaftEntry]) -> Option<LogId> {
    let mut memberships = entries.iter().filter(|entry| matches!(entry.payload, EntryPayload::Membership(_)));
    memberships.nth_back(1).map(|entry| entry.log_id)
}

/// Makes the preconditions depend on generations alone, as they did.
fn add_uids(command: &mut Command, state: &ClusterState) {
    let Command::Write(write) = command else { return };
    for expected in &mut write.expect {
        if let (Some(version), Some(object)) = (&mut expected.version, state.get(&expected.key)) {
            version.uid = object.uid;
        }
    }
}

/// Applies a command, and returns its audit entry.
fn replay(state: &mut ClusterState, revision: Revision, command: &Command) -> Option<AuditEntry> {
    let (changed, _) = packed_transition(&Packing(state), revision, command);
    let audited = audit::entry(&Packing(state), command, &changed).map(|entry| in_old_words(entry, state, &changed));
    for (key, object) in changed {
        match object {
            Some(object) => state.objects.insert(key, object.unpacked()),
            None => state.objects.remove(&key),
        };
    }
    audited
}

/// Format 0 wrote keys differently, and had no action for definitions.
fn in_old_words(mut entry: AuditEntry, before: &ClusterState, changed: &Changed) -> AuditEntry {
    let keys: BTreeMap<String, _> = changed.keys().map(|key| (key.to_string(), key)).collect_map();
    for change in &mut entry.what {
        let Some(key) = keys.get(&change.key) else { continue };
        if matches!(change.did, AuditedAction::Define | AuditedAction::Create) {
            change.did = if before.get(key).is_some() { AuditedAction::Change } else { AuditedAction::Create };
        }
        change.key = format_0::key_text(key);
    }
    entry
}
