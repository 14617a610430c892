//! An instance of a server, as the shared procedure for files needs it.

use std::time::Duration;

use parking_lot::Mutex;

use super::control::ApplyControl;
use super::guest::GuestAccess;
use crate::link::ServerLink;
use crate::records::inventory::{Inventory, ServiceRecord};
use crate::snapshot::guest_files::{GuestFile, PERMISSIONS};
use seedbed_host::{HostError, HostFuture};
use seedbed_kinds::instance::service::COMMAND_LIMIT;
use seedbed_kinds::instance::service::file_history::SavedContent;
use seedbed_kinds::instance::service::file_record::SyncRecord;
use seedbed_kinds::instance::service::guest::{CommandFuture, Guest, GuestEntry};
use seedbed_model::ReasonCode;

/// The pause between two attempts to run a command in an instance that has just started.
const BOOT_PAUSE: Duration = Duration::from_secs(1);
const BOOT_ATTEMPTS: usize = 10;

/// The inventory, and its text on the server.
pub type StoredInventory<'a> = (&'a mut Inventory, &'a mut Option<String>);

/// One instance.
pub struct ServerGuest<'a> {
    pub link: &'a ServerLink,
    pub control: &'a ApplyControl,
    pub access: GuestAccess<'a>,
    pub inventory: Mutex<StoredInventory<'a>>,
    /// An init that has just started may not take commands yet.
    pub has_started: bool,
}

impl ServerGuest<'_> {
    /// Changes the inventory, and stores it if the server has another one.
    pub async fn store(&self, change: impl FnOnce(&mut Inventory)) -> Result<(), HostError> {
        let text = {
            let (inventory, stored) = &mut *self.inventory.lock();
            change(inventory);
            Some(inventory.text()).filter(|text| stored.as_ref() != Some(text))
        };
        let Some(text) = text else { return Ok(()) };
        self.link.store(&text).await.map_err(|error| failure("record", "the files", error))?;
        *self.inventory.lock().1 = Some(text);
        Ok(())
    }
}

fn failure(verb: &str, path: &str, cause: impl std::fmt::Display) -> HostError {
    HostError::transient(format!("{verb} {path}"), ReasonCode::IoFailed, cause)
}

impl Guest for ServerGuest<'_> {
    fn read<'a>(&'a self, path: &'a str, bytes_max: usize) -> HostFuture<'a, Option<SavedContent>> {
        Box::pin(async move {
            Ok(match self.access.read(path).await {
                GuestFile::Missing => Some(SavedContent::Absent),
                GuestFile::Regular { text, attributes } => Some(SavedContent::of_file(attributes, &text, bytes_max)),
                GuestFile::Symlink(target) => Some(SavedContent::Symlink(target)),
                GuestFile::Directory => None,
                GuestFile::Unreadable => return Err(failure("read", path, "the server does not return it")),
            })
        })
    }

    fn put<'a>(&'a self, path: &'a str, entry: GuestEntry) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let written = match entry {
                GuestEntry::File(attributes, text) => self.access.write(path, attributes, &text).await,
                GuestEntry::Symlink(target) => {
                    self.access.post(path, "symlink", (0, 0, 0o777), target.as_bytes()).await
                }
                GuestEntry::Directory => self.access.post(path, "directory", (0, 0, 0o755), &[]).await,
            };
            written.map_err(|error| failure("write", path, error))?;
            self.store(|it| it.note_files_changed(self.access.instance)).await
        })
    }

    fn delete<'a>(&'a self, path: &'a str) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.access.delete(path).await.map_err(|error| failure("delete", path, error))?;
            self.store(|it| it.note_files_changed(self.access.instance)).await
        })
    }

    fn run<'a>(&'a self, command: &'a [String]) -> CommandFuture<'a> {
        let attempts = async move {
            for _ in 1..if self.has_started { BOOT_ATTEMPTS } else { 1 } {
                if self.access.run(command, COMMAND_LIMIT).await.is_ok() {
                    return Ok(());
                }
                tokio::time::sleep(BOOT_PAUSE).await;
            }
            self.access.run(command, COMMAND_LIMIT).await
        };
        Box::pin(self.control.reporting(format!("Waiting for `on_change` in {}.", self.access.instance), attempts))
    }

    fn save<'a>(&'a self, record: &'a SyncRecord) -> HostFuture<'a, ()> {
        let key = self.access.instance;
        Box::pin(
            self.store(|it| {
                drop(it.set_service(key, ServiceRecord { files: record.record.clone(), ..it.service(key) }))
            }),
        )
    }

    fn mode_bits(&self) -> u32 {
        PERMISSIONS
    }
}
