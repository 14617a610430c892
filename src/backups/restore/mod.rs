//! Restores. Each ends in a request in the stored object, which its member fulfils, also after a crash.

pub mod cancel;
mod existing;
mod new_objects;
pub mod site;

use seedbed_host::backups::BackupRepository;
use seedbed_kinds::data::DataState;
use seedbed_model::{Change, ClusterState, Expect, Key, Object, ShellWords, Timestamp, suggest, words};
use serde_json::json;

use crate::coverage::{self, has_files, with_data};
use crate::layout::{BackupPart, ListedBackup, database_key};
use crate::records;
use crate::search::{self, NamedObject};
use seedbed_api::ApiError;
use seedbed_api::backup_targets::{BackupRestorePost, TargetBackup};
use seedbed_kinds::backups::{BackupRestore, BackupStatus, argument_words};
use seedbed_kinds::instance::{is_fingerprint, power};
use seedbed_service::objects::records::revised;
use seedbed_service::operations::follow::follow;
use seedbed_service::operations::handle::{OperationHandle, Outcome, with_warnings};
use seedbed_service::{Caller, ServerCore};

/// A restore that is committed.
pub struct Restoration {
    /// The objects that get files, the volumes first.
    keys: Vec<Key>,
    backup: TargetBackup,
    warnings: Vec<String>,
}

/// Finds the backup, and commits the requests.
pub async fn begin(server: &ServerCore, caller: &Caller, post: &BackupRestorePost) -> Result<Restoration, ApiError> {
    server.replica.require_current().await?;
    let state = coverage::read(&server.replica)?;
    let object = NamedObject::of(&post.selector.object, &state)?;
    if object.key == database_key() {
        let text = format!(
            "to restore the database: {}, then {}",
            suggest!("backup pull --database --file FILE"),
            suggest!("restore --database FILE")
        );
        return Err(ApiError::bad_request(text));
    }
    let stored = object.stored.filter(|_| post.name.is_empty());
    if let Some(stored) = stored {
        existing::must_allow(stored, post)?;
    }
    let chosen = search::choose(server, &state, &object, &post.selector).await?;
    post.take_over.then(|| must_allow_take_over(&chosen.repository)).transpose()?;
    let of_drill = chosen.warning.as_ref().map(|it| format!("{it}; choose one with --backup ID"));
    if let Some(text) = of_drill.as_ref().filter(|_| post.take_over) {
        return Err(ApiError::conflict(text.clone()));
    }
    let (keys, mut warnings) = match stored {
        Some(stored) => existing::restore(server, caller, stored, &chosen, post).await?,
        None => Box::pin(new_objects::restore(server, caller, (&object.key, &state), &chosen, post)).await?,
    };
    warnings.extend(of_drill);
    if !chosen.backup.excluded.is_empty() {
        warnings.push(
            "the backup lacks the paths that were in `backups.exclude`, and so do the restored objects".to_owned(),
        );
    }
    Ok(Restoration { keys, backup: chosen.backup.shown(), warnings })
}

fn must_allow_take_over(from: &BackupRepository) -> Result<(), ApiError> {
    if from.is_read_only {
        return Err(ApiError::conflict(format!(
            "the backups in `{}` cannot be taken over, because it has `read_only: true`",
            from.target
        )));
    }
    Ok(())
}

impl Restoration {
    /// Waits until the members have restored the files.
    pub async fn finish(self, server: &ServerCore, handle: &OperationHandle) -> Outcome {
        for key in &self.keys {
            let ended = loop {
                match follow(server, key, handle).await {
                    Err(error) if error.status == 504 => {}
                    ended => break ended,
                }
            };
            let stored = server.replica.store().get(key).ok().flatten();
            let empty =
                if stored.as_ref().is_some_and(has_files) { ShellWords::default() } else { words!("--start-empty") };
            let next = format!(
                "its member tries again; to give up the restore: {}",
                suggest!("backup cancel {} {}", argument_words(key), empty)
            );
            ended.map_err(|error| ApiError { message: format!("{}; {next}", error.message), ..error })?;
        }
        let mut shown = with_warnings(self.warnings);
        shown.insert("backup".to_owned(), json!(self.backup));
        shown.insert("restored".to_owned(), self.keys.iter().map(Key::to_string).collect());
        Ok(shown)
    }
}

/// The request to restore a part into the object `key`. That continues the series of the part, unless it is a copy beside
/// the original.
fn request(
    backup: &ListedBackup,
    part: &BackupPart,
    key: &Key,
    (state, cluster): (&ClusterState, &str),
    takes_over_at: Option<Timestamp>,
) -> BackupRestore {
    let has_series = |object: &Object| !object.is_lost() && BackupPart::of(object, cluster).series == part.series;
    let is_successor = part.key.unlocated() == key.unlocated() && !with_data(state).any(has_series);
    let earlier = || BackupRestore::of(&state.get(key)?.spec);
    BackupRestore {
        target: backup.target.clone(),
        backup: backup.id.clone(),
        directory: part.directory(),
        series: is_successor.then(|| part.series.clone()).or_else(|| earlier()?.series),
        taken_over_at: takes_over_at.or_else(|| earlier()?.taken_over_at),
        request: state.revision,
        over: None,
    }
}

/// The changes that store a request in an object. `image` is that of the backup.
fn store(object: &Object, restore: BackupRestore, image: &str, state: &ClusterState) -> Vec<(Expect, Change)> {
    let mut spec = object.spec.clone();
    let restore = BackupRestore { request: state.revision, over: Some(object.version()), ..restore };
    DataState::edit(&mut spec, |data| data.from_backup = Some(restore));
    // The name of an image is resolved when a root is made of it, which does not happen now.
    if coverage::is_instance(&object.key) && !image.is_empty() && !is_fingerprint(spec.text("image")) {
        spec.0.insert("image".to_owned(), image.into());
    }
    let mut change = revised(object, spec, object.member_configs());
    if let Change::Put(put) = &mut change {
        power::start_again(put);
    }
    [(Expect::unchanged(object), change)].into_iter().chain(forget_predecessors(&object.key, state)).collect()
}

/// Drops the statuses of the earlier objects of a name that were lost with their members.
fn forget_predecessors(key: &Key, state: &ClusterState) -> Vec<(Expect, Change)> {
    let (members, uid) = (state.members(), state.get(key).map(|object| object.uid).unwrap_or_default());
    let is_earlier = |status: BackupStatus| {
        (&status.object, status.uid) != (key, uid) && status.is_of_lost_files((key, uid), &members)
    };
    state
        .of_kind(BackupStatus::KIND)
        .filter(|it| BackupStatus::of(it).is_some_and(is_earlier))
        .map(records::forget)
        .collect()
}
