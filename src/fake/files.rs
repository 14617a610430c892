//! Files of a container in memory. Links are told, and lead nowhere.

use std::collections::BTreeMap;
use std::io::Cursor;

use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt;

use super::persisted::bytes;
use seedbed_host::{FileAttributes, FoundContent, FoundFile, HostError, NewContent, NewFile};
use seedbed_model::ReasonCode;

/// The files of one container, by their absolute paths.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FakeFiles(BTreeMap<String, FakeFile>);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct FakeFile {
    uid: u32,
    gid: u32,
    mode: u32,
    content: Content,
}

/// What is at a path.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Content {
    File {
        #[serde(with = "bytes")]
        bytes: Vec<u8>,
        /// Only of a new one: whether it is added to what is there.
        append: bool,
    },
    Directory,
    Symlink(String),
}

/// A new file that has been read to its end.
pub struct Collected {
    uid: Option<u32>,
    gid: Option<u32>,
    mode: Option<u32>,
    content: Content,
}

/// Why something cannot be done: a word, and a sentence.
type Refusal = (ReasonCode, &'static str);

const MISSING: Refusal = (ReasonCode::FileMissing, "there is no such file or directory");

/// Reads a new file to its end.
pub async fn collected(file: NewFile) -> Result<Collected, HostError> {
    let NewFile { uid, gid, mode, content } = file;
    let content = match content {
        NewContent::Directory => Content::Directory,
        NewContent::Symlink(to) => Content::Symlink(to),
        NewContent::File { bytes: mut stream, append } => {
            let mut bytes = Vec::new();
            let read = stream.read_to_end(&mut bytes).await;
            read.map_err(|cause| HostError::transient("read what is to be written", ReasonCode::IoFailed, cause))?;
            Content::File { bytes, append }
        }
    };
    Ok(Collected { uid, gid, mode, content })
}

impl FakeFiles {
    /// What is at a path.
    pub fn read(&self, path: &str) -> Result<FoundFile, Refusal> {
        let path = normal(path);
        let root = FakeFile { uid: 0, gid: 0, mode: 0o755, content: Content::Directory };
        let found = if path.is_empty() { &root } else { self.0.get(&path).ok_or(MISSING)? };
        let content = match &found.content {
            Content::File { bytes, .. } => {
                FoundContent::File { size: bytes.len() as u64, bytes: Box::pin(Cursor::new(bytes.clone())) }
            }
            Content::Directory => FoundContent::Directory(self.names(&path)),
            Content::Symlink(to) => FoundContent::Symlink(to.clone()),
        };
        let attributes = FileAttributes { uid: found.uid, gid: found.gid, mode: found.mode, modified: 0 };
        Ok(FoundFile { attributes, content })
    }

    /// Makes or overwrites what is at a path.
    pub fn write(&mut self, path: &str, file: Collected) -> Result<(), Refusal> {
        let path = normal(path);
        let Some((parent, _)) = path.rsplit_once('/') else { return Err((ReasonCode::InvalidPath, "it is the root")) };
        let is_directory = |file: &FakeFile| matches!(file.content, Content::Directory);
        if !parent.is_empty() && !self.0.get(parent).is_some_and(is_directory) {
            return Err(MISSING);
        }
        let there = self.0.remove(&path);
        let content = match (file.content, there.as_ref().map(|there| &there.content)) {
            (Content::File { bytes, append: true }, Some(Content::File { bytes: before, .. })) => {
                Content::File { bytes: [before.clone(), bytes].concat(), append: false }
            }
            (content, _) => content,
        };
        let usual = if matches!(content, Content::Directory) { 0o755 } else { 0o644 };
        let (uid, gid, mode) = there.map_or((0, 0, usual), |there| (there.uid, there.gid, there.mode));
        let (uid, gid) = (file.uid.unwrap_or(uid), file.gid.unwrap_or(gid));
        self.0.insert(path, FakeFile { uid, gid, mode: file.mode.unwrap_or(mode), content });
        Ok(())
    }

    /// Removes a file, a link or an empty directory.
    pub fn remove(&mut self, path: &str) -> Result<(), Refusal> {
        let path = normal(path);
        if !self.names(&path).is_empty() {
            return Err((ReasonCode::DirectoryNotEmpty, "the directory is not empty"));
        }
        self.0.remove(&path).map(drop).ok_or(MISSING)
    }

    fn names(&self, directory: &str) -> Vec<String> {
        let inner = self.0.keys().filter_map(|path| path.strip_prefix(directory)?.strip_prefix('/'));
        inner.filter(|name| !name.contains('/')).map(str::to_owned).collect()
    }
}

/// `/a/b`, however it is written; nothing for the root.
fn normal(path: &str) -> String {
    let parts = path.split('/').filter(|part| !matches!(*part, "" | "." | ".."));
    parts.fold(String::new(), |path, part| path + "/" + part)
}
