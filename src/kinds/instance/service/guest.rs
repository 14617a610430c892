//! What the procedure for files needs of an instance, whether a member has it or an LXD or Incus.

use std::pin::Pin;

use data_encoding::BASE64;

use super::file_history::{SAVED_BYTES_MAX, SAVED_VERSIONS_MAX, SavedContent};
use super::file_record::SyncRecord;
use super::files::DeclaredFile;
use seedbed_host::health::CheckFailure;
use seedbed_host::{HostError, HostFuture};
use seedbed_model::ReasonCode;

/// The future of a command.
pub type CommandFuture<'a> = Pin<Box<dyn Future<Output = Result<(), CheckFailure>> + Send + 'a>>;

/// What is put at a path.
pub enum GuestEntry {
    /// A file, with its owner, its group and its mode.
    File((u32, u32, u32), Vec<u8>),
    /// A link to this target.
    Symlink(String),
    /// A directory.
    Directory,
}

/// One instance.
pub trait Guest: Sync {
    /// What is at a path; `None` for a directory.
    fn read<'a>(&'a self, path: &'a str, bytes_max: usize) -> HostFuture<'a, Option<SavedContent>>;

    /// Creates an entry in an existing directory, or replaces a file or a link. A failure leaves a file as it was.
    fn put<'a>(&'a self, path: &'a str, entry: GuestEntry) -> HostFuture<'a, ()>;

    /// Deletes a file or a link, if there is one.
    fn delete<'a>(&'a self, path: &'a str) -> HostFuture<'a, ()>;

    /// Runs an `on_change`.
    fn run<'a>(&'a self, command: &'a [String]) -> CommandFuture<'a>;

    /// Stores the record where the next attempt finds it.
    fn save<'a>(&'a self, record: &'a SyncRecord) -> HostFuture<'a, ()>;

    /// Whether the change may still be rolled back automatically, from that record.
    fn is_on_trial(&self) -> bool {
        false
    }

    /// The bits of a mode that it reports and sets.
    fn mode_bits(&self) -> u32 {
        0o7777
    }
}

impl dyn Guest + '_ {
    pub(super) async fn exists(&self, path: &str) -> bool {
        self.read(path, 0).await.is_ok_and(|found| found != Some(SavedContent::Absent))
    }

    /// Whether a path has the text, the owner and the mode of a declaration.
    pub(super) async fn has(&self, path: &str, file: &DeclaredFile) -> bool {
        let (Some(text), (uid, gid, mode)) = (file.text(), file.attributes()) else { return false };
        self.read(path, text.len()).await
            == Ok(Some(SavedContent::of_file((uid, gid, mode & self.mode_bits()), text.as_bytes(), text.len())))
    }

    /// Puts a content at a path, and creates the missing directories.
    pub(super) async fn write(&self, path: &str, content: &SavedContent) -> Result<(), HostError> {
        let entry = match content {
            SavedContent::Absent => return self.delete(path).await,
            SavedContent::Symlink(target) => GuestEntry::Symlink(target.clone()),
            SavedContent::File { attributes, base64 } => GuestEntry::File(
                *attributes,
                BASE64.decode(base64.as_bytes()).map_err(|_| not_restored(path, "its saved copy is damaged"))?,
            ),
            SavedContent::TooLarge => {
                let cause = format!(
                    "an instance saves at most {} KiB of the files that declarations replace, and {SAVED_VERSIONS_MAX} versions of each",
                    SAVED_BYTES_MAX >> 10
                );
                return Err(not_restored(path, &cause));
            }
        };
        if self.read(path, 0).await == Ok(Some(SavedContent::Absent)) {
            for (end, _) in path.match_indices('/').skip(1) {
                if self.read(&path[..end], 0).await == Ok(Some(SavedContent::Absent)) {
                    self.put(&path[..end], GuestEntry::Directory).await?;
                }
            }
        }
        self.put(path, entry).await
    }

    /// The path that the init creates once it has mounted `/run`; `None` for an init that is not known to do that.
    pub(super) async fn sign_of_run(&self) -> Option<&'static str> {
        match self.read("/sbin/init", 0).await {
            Ok(Some(SavedContent::Symlink(target))) if target.ends_with("systemd") => Some("/run/systemd/system"),
            _ => self.exists("/sbin/openrc").await.then_some("/run/openrc/softlevel"),
        }
    }
}

fn not_restored(path: &str, cause: &str) -> HostError {
    HostError::permanent(format!("roll back {path}"), ReasonCode::SourceGone, cause)
        .hinting("get the file from a snapshot or a backup; then apply any other declaration of it, such as `apply: if-not-present`")
}
