//! Backups that wait on a member for a client to fetch them. Each is a file, and a record beside it that is written last. They
//! are of use on this member only, so the log knows nothing of them.

use std::io::Cursor;

use serde_json::json;

use super::export::{backup_of, compressor};
use crate::instances::runtime::{self, RuntimeState};
use crate::snapshots::moment;
use crate::state::Workloads;
use seedbed_api::{ApiError, BackupsPost};
use seedbed_host::transfer::{BackupFiles, ExportMode, VolumeExport};
use seedbed_host::{DesiredVolume, Held, Power, VolumeId, VolumeKind};
use seedbed_model::{Object, OrderBy as _};
use seedbed_service::machine::failed;
use seedbed_service::objects::backup_records::{self, BackupRecord, RECORD, identity_of, read};
use seedbed_service::objects::volume::volume_of;
use seedbed_service::server::ServerCore;

/// A backup that is still to be written.
pub struct NewBackup {
    /// What it will be.
    pub record: BackupRecord,
    /// Why its files may be inconsistent.
    pub warning: Option<String>,
    volume: DesiredVolume,
    export: VolumeExport,
    /// Keeps others from taking its name.
    _name: Held,
}

impl NewBackup {
    /// Checks a request for a backup of an object of this member.
    ///
    /// # Errors
    /// What is wrong with the request, and that the name is taken.
    pub async fn of(workloads: &Workloads, object: &Object, post: &BackupsPost) -> Result<Self, ApiError> {
        let server = &workloads.server;
        if post.optimized_storage {
            return Err(ApiError::new(501, "backups are plain tar archives here: leave --optimized-storage out"));
        }
        let compressor =
            compressor(server, &object.key.project, "backups.compression_algorithm", &post.compression_algorithm)?;
        let expires_at = moment(post.expires_at.as_deref().unwrap_or_default())?;
        let (volume, is_alone) = (volume_of(server, object).await?, post.instance_only || post.volume_only);
        let export = VolumeExport { compressor, ..backup_of(server, object, &volume.id, is_alone).await? };
        let (name, held) = choose_name(workloads, object, &post.name).await?;
        let (file, created_at) = (uuid::Uuid::new_v4().to_string(), server.replica.now());
        let (of, uid, identity) = (object.key.clone(), object.uid, identity_of(object));
        let record = BackupRecord { name, file, of, uid, identity, expires_at, created_at, is_alone };
        let warning = inconsistency(server, object, &volume.id).await;
        Ok(Self { record, warning, volume, export, _name: held })
    }

    /// Writes it.
    ///
    /// # Errors
    /// When the volume cannot be read, and when the disk is full. Nothing is left then.
    pub async fn write(self, workloads: &Workloads) -> Result<(), ApiError> {
        let server = &workloads.server;
        let (files, file) = (BackupFiles::of(&server.host), &self.record.file);
        let _not_left_over = workloads.backup_locks.hold(file).await;
        let written = async {
            files.write(file, server.host.volumes.export(&self.volume, self.export, ExportMode::Live).await?).await?;
            files.write(&format!("{file}{RECORD}"), Box::pin(Cursor::new(json!(self.record).to_string()))).await
        };
        let Err(error) = written.await else { return Ok(()) };
        let _first_error_wins = remove(workloads, file).await;
        Err(failed(error))
    }
}

/// The warning for an export during which an instance may write.
async fn inconsistency(server: &ServerCore, object: &Object, volume: &VolumeId) -> Option<String> {
    let (cause, remedy) = if volume.kind == VolumeKind::Container {
        let runs = matches!(runtime::one(server, object).await, RuntimeState::Now(now) if now.power == Power::Running);
        runs.then_some(("is running", "stop it, or export a copy from `seedbed copy`"))?
    } else {
        let is_used = !server.host.containers.users_of(volume).is_empty();
        is_used.then_some(("is in use", "stop its instances, or export a copy from `seedbed storage volume copy`"))?
    };
    Some(format!("{} {cause}, so its exported files may be inconsistent; {remedy}", object.key))
}

/// Gives a backup of an object another name.
///
/// # Errors
/// When the name is taken or impossible, and when the record cannot be written.
pub async fn rename(workloads: &Workloads, object: &Object, backup: &BackupRecord, name: &str) -> Result<(), ApiError> {
    if name.is_empty() {
        return Err(ApiError::bad_request("No name provided"));
    }
    let (name, _held) = choose_name(workloads, object, name).await?;
    revise(workloads, &backup.file, |record| record.name = name).await
}

/// Changes the record of a file, in one step.
///
/// # Errors
/// When it is gone, or cannot be written.
pub async fn revise(workloads: &Workloads, file: &str, change: impl FnOnce(&mut BackupRecord)) -> Result<(), ApiError> {
    let (files, _none_is_removed) =
        (BackupFiles::of(&workloads.server.host), workloads.backup_locks.hold(RECORD).await);
    let (name, next) = (format!("{file}{RECORD}"), format!("{file}.next"));
    let mut record = read(&files, &name).await?.ok_or_else(|| ApiError::not_found("Backup not found"))?;
    change(&mut record);
    files.remove(&next).await.map_err(failed)?;
    files.write(&next, Box::pin(Cursor::new(json!(record).to_string()))).await.map_err(failed)?;
    files.rename(&next, &name).await.map_err(failed)
}

/// The backups of an object on this member, the oldest first.
///
/// # Errors
/// When they cannot be read.
pub async fn list(workloads: &Workloads, object: &Object) -> Result<Vec<BackupRecord>, ApiError> {
    let mut own = all(workloads).await?;
    own.retain(|record| record.is_of(object));
    own.order_by(|record| record.created_at);
    Ok(own)
}

/// All backups of this member.
///
/// # Errors
/// When they cannot be read.
pub async fn all(workloads: &Workloads) -> Result<Vec<BackupRecord>, ApiError> {
    let _none_is_removed = workloads.backup_locks.hold(RECORD).await;
    backup_records::all(&workloads.server).await
}

/// Removes a file and its record.
///
/// # Errors
/// When one of them stays.
pub async fn remove(workloads: &Workloads, file: &str) -> Result<(), ApiError> {
    let server = &workloads.server;
    let (files, _none_is_read) = (BackupFiles::of(&server.host), workloads.backup_locks.hold(RECORD).await);
    files.remove(&format!("{file}{RECORD}")).await.map_err(failed)?;
    files.remove(file).await.map_err(failed)
}

/// The name that is asked for, or the first free one of `backup0`, `backup1` and so on.
async fn choose_name(workloads: &Workloads, object: &Object, requested: &str) -> Result<(String, Held), ApiError> {
    if requested.len() > usize::from(u8::MAX) || requested.contains(|letter: char| letter == '/' || letter.is_control())
    {
        return Err(ApiError::bad_request("the name of a backup is one short line without slashes"));
    }
    let mut number = 0_u32;
    loop {
        let name = if requested.is_empty() { format!("backup{number}") } else { requested.to_owned() };
        if let Some(held) = workloads.backup_locks.try_hold(&format!("{}/{name}", object.key))
            && list(workloads, object).await?.iter().all(|record| record.name != name)
        {
            return Ok((name, held));
        }
        if !requested.is_empty() {
            return Err(ApiError::conflict(format!("Backup {name:?} already exists")));
        }
        number += 1;
    }
}
