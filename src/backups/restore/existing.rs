//! Restores the files of objects that exist. Their configuration and their snapshots stay.

use super::{request, store};
use crate::coverage::{self, BackupSet, has_files, is_instance, with_data};
use crate::search::{ChosenBackup, NamedObject};
use seedbed_api::ApiError;
use seedbed_api::backup_targets::BackupRestorePost;
use seedbed_kinds::backups::argument_words;
use seedbed_kinds::data::DELETE_PROTECTION;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::instance::power::is_up;
use seedbed_model::{ClusterState, Key, Object, read_bool, suggest};
use seedbed_plan::AcceptedLosses;
use seedbed_service::commit::commit_losing;
use seedbed_service::objects::records::not_protected;
use seedbed_service::{Caller, ServerCore};

/// Refuses a request that would not fit an object, or replace its files without saying so.
pub fn must_allow(object: &Object, post: &BackupRestorePost) -> Result<(), ApiError> {
    let (key, name) = (&object.key, argument_words(&object.key));
    let text = if object.is_lost() {
        format!("{key} was lost with its member: give it another one in its manifest, or delete it; then restore it")
    } else if object.is_moving() || matches!(FollowUp::of(&object.spec), Some(FollowUp::Replaces { .. })) {
        format!("{key} is moving to another member or pool: restore it afterwards")
    } else if !post.member.is_empty() || !post.pool.is_empty() {
        format!("{key} exists, so its member and its pool are given; to restore a copy elsewhere, add --as NAME")
    } else if has_files(object) && !post.overwrite {
        format!(
            "{key} exists; to replace its files: {}; for a copy, add --as NAME",
            suggest!("backup restore {} --overwrite", name)
        )
    } else {
        return if has_files(object) { not_protected(object) } else { Ok(()) };
    };
    Err(ApiError::conflict(text))
}

/// Commits the requests for an object and its volumes in one entry. Returns their keys, and warnings.
pub async fn restore(
    server: &ServerCore,
    caller: &Caller,
    read: &Object,
    chosen: &ChosenBackup,
    post: &BackupRestorePost,
) -> Result<(Vec<Key>, Vec<String>), ApiError> {
    let (cluster, mut outcome) = (server.replica.cluster_id()?, Default::default());
    let named = BackupSet::of(read, &coverage::read(&server.replica)?).objects().map(|it| it.key.clone()).collect();
    let decide = || {
        let state = coverage::read(&server.replica)?;
        let subject = state.get(&read.key).filter(|now| now.uid == read.uid);
        let subject = subject.ok_or_else(|| ApiError::conflict(format!("{} was deleted meanwhile", read.key)))?;
        let (mut restored, mut warnings) = (Vec::new(), Vec::new());
        for volume in BackupSet::of(subject, &state).volumes {
            let named = NamedObject { key: volume.key.clone(), stored: Some(volume) };
            match named.latest(std::slice::from_ref(&chosen.backup), &cluster)? {
                None => warnings.push(format!("{} is not in this backup, and stays as it is", volume.key)),
                Some(_) if has_files(volume) && !post.overwrite => {
                    warnings.push(format!("{} keeps its files; --overwrite replaces them too", volume.key));
                }
                Some((_, part)) => restored.push((volume, part)),
            }
        }
        restored.push((subject, &chosen.part));
        let mut changes = Vec::new();
        for (object, part) in &restored {
            must_allow(object, post)?;
            must_be_deletable(object, &state)?;
            must_be_unused(object, subject, &state)?;
            let restore = request(
                &chosen.backup,
                part,
                &object.key,
                (&state, &cluster),
                post.take_over.then(|| server.replica.now()),
            );
            changes.extend(store(object, restore, &chosen.backup.image, &state));
        }
        outcome = (restored.iter().map(|(object, _)| object.key.clone()).collect(), warnings);
        Ok(changes.into_iter().unzip())
    };
    commit_losing(server, &caller.audit(), AcceptedLosses::Requested(named), decide).await?;
    Ok(outcome)
}

/// What forbids a rebuild of an instance forbids replacing its files too.
fn must_be_deletable(object: &Object, state: &ClusterState) -> Result<(), ApiError> {
    if has_files(object) && BackupSet::of(object, state).value(DELETE_PROTECTION).and_then(read_bool) == Some(true) {
        let (key, name) = (&object.key, argument_words(&object.key));
        let text =
            format!("{key} is protected; to allow it: {}", suggest!("config set {} {}=false", name, DELETE_PROTECTION));
        return Err(ApiError::new(403, text));
    }
    Ok(())
}

/// Only the instance that is restored is stopped for it.
fn must_be_unused(volume: &Object, subject: &Object, state: &ClusterState) -> Result<(), ApiError> {
    let uses = |it: &&Object| {
        let BackupSet { volumes, skipped, .. } = BackupSet::of(it, state);
        is_up(it) && volumes.iter().chain(&skipped).any(|used| used.key == volume.key)
    };
    let user =
        with_data(state).filter(|it| is_instance(&it.key) && it.key != subject.key && has_files(volume)).find(uses);
    user.map_or(Ok(()), |Object { key: user, .. }| {
        Err(ApiError::conflict(format!(
            "{user} is running with {}; stop it first: {}",
            volume.key,
            suggest!("stop {}", argument_words(user))
        )))
    })
}
