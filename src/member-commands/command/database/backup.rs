//! Backups of the database as files: `seedbed backup database`, and `verify` and `list` for such files.

use std::path::Path;

use hyper::Request;
use serde_json::json;
use tokio::fs::{File, OpenOptions};

use super::consent::{local_dir, refused};
use crate::session::{Session, failure};
use seedbed_api::paths;
use seedbed_client::{BodyReader, body};
use seedbed_model::{MemberName, suggest};
use seedbed_recovery::{BackupInfo, stored_backups, verify_backup};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// Writes the database to a file.
///
/// # Errors
/// An error of the daemon or of the file.
pub async fn write(file: &Path, session: &Session) -> Result<(), Failure> {
    show(file, &create(file, session).await?, session)?;
    session.screen.say("It has the secrets of the cluster: encrypt it before it leaves this machine.");
    Ok(())
}

/// Checks such a file.
///
/// # Errors
/// When the backup cannot be used.
pub fn verify(file: &Path, session: &Session) -> Result<(), Failure> {
    show(file, &verify_backup(file).map_err(refused)?, session)
}

async fn create(path: &Path, session: &Session) -> Result<BackupInfo, Failure> {
    // Warns when the member has no leader, and its state is old.
    session.client.cluster().await.map_err(failure)?;
    let opened = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).await;
    let file = opened.map_err(|cause| Failure::because(format!("create {}", path.display()), &cause))?;
    let made = download(file, session).await.and_then(|()| verify_backup(path).map_err(refused));
    if made.is_err() {
        let _gone_or_left = std::fs::remove_file(path);
    }
    made
}

async fn download(mut file: File, session: &Session) -> Result<(), Failure> {
    let request = Request::get(paths::DATABASE).body(body(bytes::Bytes::new()));
    let request = request.map_err(|cause| Failure::because("ask for the backup", &cause))?;
    let mut bytes = BodyReader::new(session.client.download(request).await.map_err(failure)?.into_body());
    let copied = tokio::io::copy(&mut bytes, &mut file).await;
    copied.and(file.sync_all().await).map_err(|cause| Failure::because("write the backup", &cause))
}

fn show(file: &Path, info: &BackupInfo, session: &Session) -> Result<(), Failure> {
    if session.screen.format.is_for_programs() {
        return session.screen.write_value(&json!(info));
    }
    let BackupInfo { revision, created_at, members, .. } = info;
    let members = members.iter().map(MemberName::as_str).collect::<Vec<_>>().join(", ");
    session
        .screen
        .write(&format!("{} is intact: revision {revision} of {members}, made {created_at}\n", file.display()))
}

/// Lists and checks the backups that this member has made by itself.
///
/// # Errors
/// When the state directory cannot be read.
pub fn list(session: &Session) -> Result<Exit, Failure> {
    let (mut table, mut all, mut exit) = (Table::new(["FILE", "MADE", "REVISION", "STATE"]), Vec::new(), Exit::Done);
    for file in stored_backups(local_dir(session)?).map_err(refused)? {
        let name = file.display().to_string();
        match verify_backup(&file) {
            Ok(info) => {
                all.push(json!({"file": name, "backup": info}));
                table.push([name, info.created_at, info.revision.to_string(), "intact".to_owned()]);
            }
            Err(error) => {
                all.push(json!({"file": name, "error": error.message}));
                table.push([name, String::new(), String::new(), error.message]);
                exit = Exit::Failed;
            }
        }
    }
    session.screen.write_table(&table, &json!(all))?;
    if all.is_empty() {
        session
            .screen
            .say(&format!("To get one each day: {}", suggest!("config set backups.database.schedule=@daily")));
    }
    Ok(exit)
}
