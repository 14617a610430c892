//! Verifies a backup: restores it into a scratch volume, and compares every file with the repository.

use serde_json::{Map, json};

use crate::coverage::{self, BackupSet};
use crate::journal::{JobJournal, Leftovers};
use crate::layout::database_key;
use crate::records;
use crate::search::{self, ChosenBackup, NamedObject};
use crate::state::JobContext;
use seedbed_api::ApiError;
use seedbed_api::backup_targets::BackupVerifyPost;
use seedbed_host::{DesiredVolume, VolumeId, VolumeKind};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backups::{BackupActivity, BackupStatus};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{Revision, suggest};
use seedbed_service::machine::failed;
use seedbed_service::operations::handle::Outcome;
use seedbed_service::store_failed;

/// No custom volume has this name on a machine, because those have their project and an underscore in front.
const SCRATCH: &str = "backup-verification";

/// Verifies a backup. The result for the latest one of an object goes into its status.
pub async fn verify(job: JobContext, post: BackupVerifyPost) -> Outcome {
    let server = &job.service.server;
    let state = coverage::read(&server.replica)?;
    let object = NamedObject::of(&post.selector.object, &state)?;
    if object.key == database_key() {
        let text = format!(
            "to verify a backup of the database: {}, then {}",
            suggest!("backup pull --database --file FILE"),
            suggest!("backup verify FILE")
        );
        return Err(ApiError::bad_request(text));
    }
    let verified = async {
        let mut chosen = search::choose(server, &state, &object, &post.selector).await?;
        chosen.repository.is_uncached = true;
        restore_parts(&job, &chosen, &post.pool).await.map(|()| chosen)
    };
    let verified = Box::pin(verified).await;
    let shown = |it: ChosenBackup| Map::from_iter([("backup".to_owned(), json!(it.backup.shown()))]);
    let set = object.stored.map(|stored| BackupSet::of(stored, &state)).filter(|_| post.selector.backup.is_empty());
    let own = set.as_ref().and_then(|set| Some((set.subject, set.target()?)));
    let Some((subject, target)) = own.filter(|(_, target)| ["", target].contains(&post.selector.from.as_str())) else {
        return verified.map(shown);
    };
    let (repository, now) = (coverage::repository(&state, target)?, server.replica.now());
    let edit = |status: &mut BackupStatus| {
        status.record(BackupActivity::Verification, None, now);
        status.verified_at = Some(now);
    };
    match verified {
        Ok(chosen) => records::update(server, &[subject], &repository, edit).await.map(|()| shown(chosen)),
        // A pool that the request has named says nothing of the backup.
        Err(error) if !post.pool.is_empty() => Err(error),
        Err(error) => Err(records::failed(&job, (subject, &repository), BackupActivity::Verification, error).await),
    }
}

async fn restore_parts(job: &JobContext, chosen: &ChosenBackup, pool: &str) -> Result<(), ApiError> {
    let server = &job.service.server;
    let description = chosen.description(&server.host).await?;
    for part in chosen.parts() {
        let described = description.objects.get(&part.key.to_string()).cloned().unwrap_or_default();
        let pool = if pool.is_empty() { described.pool } else { pool.to_owned() };
        if server.replica.store().get(&StoragePool::key(&pool)).map_err(store_failed)?.is_none() {
            return Err(ApiError::not_found(format!("there is no storage pool `{pool}`: name one with --storage")));
        }
        let id = VolumeId { pool, kind: VolumeKind::Custom, name: SCRATCH.to_owned() };
        let leftovers = Leftovers { volumes: vec![id.clone()], ..Leftovers::default() };
        let journal = JobJournal::begin(&job.service, &leftovers).await?;
        let scratch = DesiredVolume { id, uid: Revision(0), size: described.size };
        let verified = server.host.backups.verify(&chosen.tree(part.directory()), &scratch, &job.step).await;
        journal.end();
        verified.map_err(failed)?;
    }
    Ok(())
}
