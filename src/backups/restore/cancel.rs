//! Gives up a restore that fails, or one that an object waits for.

use seedbed_kinds::data::DataState;
use std::collections::BTreeSet;

use crate::coverage::{self, BackupSet, has_files};
use crate::records;
use crate::search::NamedObject;
use seedbed_api::ApiError;
use seedbed_api::backup_targets::RestoreCancelPost;
use seedbed_kinds::backups::{AwaitedRestore, BackupRestore, BackupStatus, argument_words};
use seedbed_model::{Change, ClusterState, Expect, Key, Object, Revision, Version, suggest};
use seedbed_service::commit::commit_changes;
use seedbed_service::objects::records::revised;
use seedbed_service::{Caller, ServerCore};

/// Cancels the restore of an object and of its volumes. Files that are restored already stay so.
pub async fn cancel(server: &ServerCore, caller: &Caller, post: &RestoreCancelPost) -> Result<(), ApiError> {
    let decide = || {
        let state = coverage::read(&server.replica)?;
        let named = NamedObject::of(&post.object, &state)?;
        let volumes = named.stored.map(|object| BackupSet::of(object, &state).volumes).unwrap_or_default();
        let together = named.stored.map(|object| coverage::restored_with(object, &state)).unwrap_or_default();
        let others = volumes.into_iter().chain(together.into_iter().map(|(object, _)| object));
        let others: BTreeSet<&Key> = others.map(|object| &object.key).collect();
        let mut changes = Vec::new();
        for key in [&named.key].into_iter().chain(others) {
            let (stored, earlier) = (state.get(key), changes.len());
            changes.extend(stored.filter(|object| BackupRestore::is_open(object)).map(withdraw));
            if stored.is_none_or(|object| !has_files(object)) {
                changes.extend(records_of(key, &state).map(records::forget));
                if changes.len() > earlier && !post.start_empty {
                    let name = argument_words(&named.key);
                    let text = format!(
                        "{key} has no files yet; to begin without them: {}",
                        suggest!("backup cancel {} --start-empty", name)
                    );
                    return Err(ApiError::conflict(text));
                }
            }
        }
        if changes.is_empty() {
            let text = format!(
                "{} is not waiting for a restore; to cancel a running backup, see: {}",
                named.key,
                suggest!("operation list")
            );
            return Err(ApiError::bad_request(text));
        }
        Ok(changes.into_iter().unzip())
    };
    commit_changes(server, &caller.audit(), decide).await.map(drop)
}

/// The records that keep an object from being created empty.
fn records_of<'a>(key: &'a Key, state: &'a ClusterState) -> impl Iterator<Item = &'a Object> {
    let (members, uid) = (state.members(), state.get(key).map(|object| object.uid).unwrap_or_default());
    let is_lost = move |it: &&Object| BackupStatus::of(it).is_some_and(|it| it.is_of_lost_files((key, uid), &members));
    state.of_kind(BackupStatus::KIND).filter(is_lost).chain(state.get(&AwaitedRestore::key(key)))
}

/// An object with files keeps the request as a fulfilled one, because that names its series.
fn withdraw(object: &Object) -> (Expect, Change) {
    let mut spec = object.spec.clone();
    let nothing = Version { uid: Revision(0), generation: object.generation };
    let done = |it| BackupRestore { request: Revision(0), over: Some(nothing), ..it };
    let kept = BackupRestore::of(&spec).filter(|_| has_files(object)).map(done);
    DataState::edit(&mut spec, |data| data.from_backup = kept);
    (Expect::unchanged(object), revised(object, spec, object.member_configs()))
}
