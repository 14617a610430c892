//! Volumes and containers travel as backups, which the source keeps only while they are sent.

use std::time::Duration;

use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request};
use serde_json::{Value, json};

use super::archive::{self, Adaptation};
use super::directory::MigrationDirectory;
use super::meter::CopyMeter;
use super::origin::{SourceServer, call, finish, names_at};
use super::workload::MigratedWorkload;
use crate::session::{Session, failure};
use seedbed_api::paths::escape;
use seedbed_client::BodyReader;
use seedbed_host::archive::{FileScan, IdCounts};
use seedbed_model::Key;
use seedbed_target_lxd::of_collection;
use seedbed_terminal::failure::Failure;

/// How long the source keeps a backup that no run has deleted, and how long a member may take to unpack one.
pub const BACKUP_LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// The way of backups from the source to this cluster.
#[derive(Clone, Copy)]
pub struct BackupRoute<'a> {
    pub origin: &'a SourceServer,
    pub session: &'a Session,
}

impl BackupRoute<'_> {
    /// Imports a workload. `containers` are those that use its files, and `id_count` what a container needs for its volumes.
    pub async fn transfer(
        self,
        workload: &MigratedWorkload,
        (containers, mut id_count): (&[IdCounts], Option<u32>),
        directory: &mut MigrationDirectory,
        meter: &CopyMeter,
    ) -> Result<FileScan, Failure> {
        let (client, key) = (&self.session.client, &workload.key);
        let path = self.pack(&workload.original, directory, meter).await?;
        loop {
            directory.record(|progress| {
                progress.id_counts.extend(id_count.map(|count| (key.to_string(), count)));
                progress.sent.insert(key.clone())
            })?;
            let (bytes, _) = meter.download(&self.origin.client, &path).await?;
            let (declared, is_container) = (&workload.declared.spec, workload.is_instance());
            let adaptation = Adaptation { declared, is_container, containers: containers.to_vec(), id_count };
            let (body, scan) = archive::adapted(BodyReader::new(bytes), adaptation).await?;
            let request = Request::post(of_collection(key, workload.member()))
                .header(CONTENT_TYPE, "application/octet-stream")
                .body(body)
                .map_err(|cause| Failure::because("send the backup", &cause))?;
            let answer = meter.step("sending", client.upload(request)).await;
            let (found, needed) = scan.get().cloned().unwrap_or_default();
            let explained = |error| match id_count {
                Some(count) => failure(error).detail(format!("its files need security.idmap.size={count}")),
                None => failure(error),
            };
            match answer {
                // The description comes before the files, and has given it too few ids.
                Err(_) if needed > id_count => id_count = needed,
                Err(error) => {
                    // It was refused, so an object of its name is somebody else's.
                    if error.status().is_some_and(|status| status < 500) {
                        directory.record(|progress| progress.sent.remove(key))?;
                    }
                    return Err(explained(error));
                }
                Ok(answer) => {
                    directory.record(|progress| {
                        progress.highest_ids.extend(found.highest_id.map(|id| (key.to_string(), id)))
                    })?;
                    meter.step("unpacking", finish(client, answer.operation())).await.map_err(explained)?;
                    return Ok(found);
                }
            }
        }
    }

    /// Has the source make a backup, and returns the path of its file.
    async fn pack(self, key: &Key, directory: &mut MigrationDirectory, meter: &CopyMeter) -> Result<String, Failure> {
        let (origin, now) = (self.origin, jiff::Timestamp::now());
        let name = format!("{}{}", directory.progress.backup_prefix, now.as_millisecond());
        let mut backup =
            json!({"name": name, "expires_at": (now + BACKUP_LIFETIME).to_string(), "compression_algorithm": "none"});
        // The default may become a version that nobody knows yet.
        if origin.snapshot.info.extensions.contains("backup_metadata_version") {
            backup["version"] = json!(2);
        }
        directory.record(|progress| progress.packed.insert(key.clone()))?;
        let packed =
            meter.step("packing", call(&origin.client, Method::POST, &origin.path(key, "/backups"), &backup)).await;
        packed.map_err(|cause| Failure::because("make a backup on the source", &cause))?;
        Ok(origin.path(key, &format!("/backups/{}/export", escape(&name))))
    }

    /// Deletes the backups that this migration has on the source, also those of a run that was killed.
    pub async fn clean_up(self, directory: &mut MigrationDirectory) {
        for key in directory.progress.packed.clone() {
            if let Err(failure) = self.delete_backups(&key, directory).await {
                let text = format!("the backup of {key} stays on the source for a day: {}", failure.message);
                self.session.screen.say(&self.session.screen.talk.warning(&text));
            }
        }
    }

    async fn delete_backups(self, key: &Key, directory: &mut MigrationDirectory) -> Result<(), Failure> {
        let origin = self.origin;
        let names = names_at(&origin.client, &origin.path(key, "/backups")).await.map_err(failure)?;
        for name in names.iter().filter(|name| name.starts_with(&directory.progress.backup_prefix)) {
            let path = origin.path(key, &format!("/backups/{}", escape(name)));
            call(&origin.client, Method::DELETE, &path, &Value::Null).await.map_err(failure)?;
        }
        directory.record(|progress| progress.packed.remove(key))
    }
}
