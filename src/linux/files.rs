//! Small JSON and text files in a directory: what is recorded about one object on this machine.

use std::collections::BTreeMap;
use std::fs;
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Doing;
use crate::mounts::must_hold_none;
use seedbed_host::HostError;
use seedbed_model::decode;

/// The directory of the state with a folder for each container.
pub const CONTAINERS: &str = "containers";

/// The directory of one thing. It is made with its first file.
#[derive(Clone, Debug)]
pub struct Files {
    dir: PathBuf,
}

impl Files {
    /// What is kept in this directory.
    pub fn in_dir(dir: PathBuf) -> Self {
        Self { dir }
    }

    /// The directory itself.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The path of a file.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Whether the directory exists.
    pub fn exist(&self) -> bool {
        self.dir.is_dir()
    }

    /// The content of a file; `None` when it does not exist, or a crash has damaged it.
    pub fn read<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        decode::text(&fs::read_to_string(self.path(name)).ok()?).ok()
    }

    /// Writes a value to a file. A crash leaves the old or the new content.
    pub fn write<T: Serialize>(&self, name: &str, content: &T) -> Result<(), HostError> {
        let path = self.path(name);
        let text = serde_json::to_string(content).map_err(std::io::Error::other).doing("write", &path)?;
        self.write_text(name, &text)
    }

    /// The same, and waits for the disk.
    pub fn save<T: Serialize>(&self, name: &str, content: &T) -> Result<(), HostError> {
        let (unsynced, path) = (format!("{name}.unsynced"), self.path(name));
        self.write(&unsynced, content)?;
        let (new, sync) = (self.path(&unsynced), |path: &Path| fs::File::open(path)?.sync_all());
        sync(&new).and_then(|()| fs::rename(&new, &path)).and_then(|()| sync(&self.dir)).doing("write", &path)
    }

    /// The names of all files.
    pub fn names(&self) -> Vec<String> {
        let entries = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.file_name().into_string().ok()).collect()
    }

    /// Writes a text to a file. A crash leaves the old or the new content.
    pub fn write_text(&self, name: &str, text: &str) -> Result<(), HostError> {
        self.make()?;
        let (new, path) = (self.path(&format!("{name}.new")), self.path(name));
        let write = |mut file: fs::File| file.write_all(text.as_bytes());
        private().open(&new).and_then(write).and_then(|()| fs::rename(&new, &path)).doing("write", &path)
    }

    /// Adds an item to a list in a file. The caller does this before it makes the item: one that is made but not listed
    /// would never be removed.
    pub fn add_to<T: Serialize + DeserializeOwned + Clone + PartialEq>(
        &self,
        name: &str,
        item: &T,
    ) -> Result<(), HostError> {
        let mut list: Vec<T> = self.read(name).unwrap_or_default();
        if list.contains(item) {
            return Ok(());
        }
        list.push(item.clone());
        self.write(name, &list)
    }

    /// Removes an item from a list in a file. The caller does this after it has removed the item itself.
    pub fn take_from<T: Serialize + DeserializeOwned + PartialEq>(
        &self,
        name: &str,
        item: &T,
    ) -> Result<(), HostError> {
        let mut list: Vec<T> = self.read(name).unwrap_or_default();
        list.retain(|listed| listed != item);
        self.write(name, &list)
    }

    /// Sets a key of a map in a file.
    pub fn put_into<T: Serialize + DeserializeOwned>(&self, name: &str, key: &str, value: T) -> Result<(), HostError> {
        let mut map: BTreeMap<String, T> = self.read(name).unwrap_or_default();
        map.insert(key.to_owned(), value);
        self.write(name, &map)
    }

    /// Makes a directory that the DHCP server reads without being root.
    pub fn make_dir(&self, name: &str) -> Result<(), HostError> {
        self.make()?;
        let path = self.path(name);
        fs::DirBuilder::new().recursive(true).mode(0o755).create(&path).doing("make directory", &path)
    }

    /// Removes a file. It need not exist.
    pub fn remove(&self, name: &str) -> Result<(), HostError> {
        let path = self.path(name);
        gone(fs::remove_file(&path)).doing("remove", &path)
    }

    /// Removes the directory with all files.
    pub fn forget(&self) -> Result<(), HostError> {
        must_hold_none(&self.dir)?;
        gone(fs::remove_dir_all(&self.dir)).doing("remove", &self.dir)
    }

    // Other users may enter the directory, but not list it.
    fn make(&self) -> Result<(), HostError> {
        fs::DirBuilder::new().recursive(true).mode(0o711).create(&self.dir).doing("make directory", &self.dir)
    }
}

// Settings of the operator and firewall rules are private. dnsmasq reads its settings as root.
fn private() -> fs::OpenOptions {
    let mut options = fs::OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(0o600);
    options
}

/// What was removed, or was not there.
///
/// # Errors
/// Every other failure.
pub fn gone(removed: std::io::Result<()>) -> std::io::Result<()> {
    match removed {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(()),
        other => other,
    }
}
