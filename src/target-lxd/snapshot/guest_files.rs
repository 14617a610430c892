//! Reads the declared files of instances through the API.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use seedbed_kinds::instance::service::file_sync::may_be_mounted;
use seedbed_model::{Code, Finding, Key, Spec, decode, printable};
use tokio::io::AsyncReadExt as _;

use super::{PARALLEL_READS, ServerSnapshot};
use crate::paths;
use seedbed_client::{BodyReader, Client, body};
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::instance::service::files::{DeclaredFile, FILE_BYTES_MAX};

/// The time limit for one file. A guest may have replaced it by a pipe.
const FILE_LIMIT: Duration = Duration::from_secs(10);

/// A server reports and sets only these bits of a mode.
pub const PERMISSIONS: u32 = 0o777;

/// What an instance has at a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GuestFile {
    Missing,
    /// A regular file, with its owner, its group and its mode. A text beyond the size limit is cut off.
    Regular {
        text: Vec<u8>,
        attributes: (u32, u32, u32),
    },
    /// A link, with its target.
    Symlink(String),
    Directory,
    /// The server cannot tell. It counts as a difference, so that the write reports the cause.
    Unreadable,
}

impl GuestFile {
    pub async fn read(client: &Client, instance: &Key, path: &str) -> Self {
        let read = tokio::time::timeout(FILE_LIMIT, Self::download(client, instance, path)).await;
        read.ok().flatten().unwrap_or(Self::Unreadable)
    }

    async fn download(client: &Client, instance: &Key, path: &str) -> Option<Self> {
        let request = hyper::Request::get(paths::of_file(instance, path)).body(body(Bytes::new())).ok()?;
        let (head, content) = match client.download(request).await {
            Ok(response) => response.into_parts(),
            Err(error) => return (error.status() == Some(404)).then_some(Self::Missing),
        };
        let header = |name: &str| paths::file_headers(name).iter().find_map(|it| head.headers.get(it)?.to_str().ok());
        if header("type")? == "directory" {
            return Some(Self::Directory);
        }
        let number = |name, radix| u32::from_str_radix(header(name)?, radix).ok();
        let (attributes, mut text) = ((number("uid", 10)?, number("gid", 10)?, number("mode", 8)?), Vec::new());
        BodyReader::new(content).take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut text).await.ok()?;
        Some(if header("type")? == "file" {
            Self::Regular { text, attributes }
        } else {
            Self::Symlink(String::from_utf8_lossy(&text).into_owned())
        })
    }

    /// Whether it has the declared owner, group and mode.
    pub fn has_attributes_of(&self, file: &DeclaredFile) -> bool {
        let (uid, gid, mode) = file.attributes();
        matches!(self, Self::Regular { attributes, .. } if *attributes == (uid, gid, mode & PERMISSIONS))
    }

    /// Whether nothing has to be written.
    pub fn satisfies(&self, file: &DeclaredFile) -> bool {
        match (self, file.text()) {
            (_, None) => true,
            (Self::Regular { .. } | Self::Symlink(_) | Self::Directory, _) if file.is_written_once() => true,
            (Self::Regular { text, .. }, Some(declared)) => text == declared.as_bytes() && self.has_attributes_of(file),
            _ => false,
        }
    }
}

/// Files by their instances and paths.
#[derive(Default)]
pub struct GuestFiles(BTreeMap<(Key, String), GuestFile>);

impl GuestFiles {
    /// Reads the files that these declarations name, from the instances that exist on a member which answers.
    pub async fn read(client: &Client, snapshot: &ServerSnapshot, declarations: Vec<(Key, &Spec)>) -> Self {
        let mut wanted = Vec::new();
        for (key, spec) in declarations {
            let Some(files) = spec.0.get(FILES).and_then(|files| files.as_object()) else { continue };
            let Some(answer) = snapshot
                .objects
                .get(&key)
                .map(|it| &it.shared)
                .filter(|it| !snapshot.unknown.contains_key(&snapshot.location(it)))
            else {
                continue;
            };
            let devices = decode::value(&answer["expanded_devices"]).unwrap_or_default();
            let reachable =
                files.keys().filter(|path| answer["status"] != "Stopped" || !may_be_mounted(path, &devices));
            wanted.extend(reachable.map(|path| (key.clone(), path.clone())));
        }
        let reads = stream::iter(wanted).map(|(key, path): (Key, String)| async move {
            let file = GuestFile::read(client, &key, &path).await;
            ((key, path), file)
        });
        Self(reads.buffer_unordered(PARALLEL_READS).collect().await)
    }

    /// A warning for each file that the server has not returned.
    pub fn warnings(&self) -> impl Iterator<Item = Finding> {
        self.0.iter().filter(|(_, file)| **file == GuestFile::Unreadable).map(|((instance, path), _)| {
            let text =
                format!("the server cannot read {} in {instance}: the plan shows it as missing", printable(path));
            Code::UnreadableFile.warning(text).helping("an apply writes it again, or reports the cause")
        })
    }

    /// `None` for a file that was not read.
    pub fn get(&self, instance: &Key, path: &str) -> Option<&GuestFile> {
        self.0.get(&(instance.clone(), path.to_owned()))
    }
}
