//! What a fake machine remembers, in memory and, where it is to outlive the daemon, in a file.

use std::path::{Path, PathBuf};

use parking_lot::{Mutex, MutexGuard};
use serde::Serialize;
use serde::de::DeserializeOwned;

use seedbed_host::HostError;

/// One thing that a fake machine remembers.
#[derive(Debug, Default)]
pub struct Persisted<T> {
    file: Option<PathBuf>,
    value: Mutex<T>,
}

impl<T: Default + Serialize + DeserializeOwned> Persisted<T> {
    /// What stands in this file of a machine's directory; nothing where there is none.
    pub fn new(dir: Option<&Path>, file: &str) -> Self {
        let file = dir.map(|dir| dir.join(file));
        let text = file.as_deref().and_then(|file| std::fs::read_to_string(file).ok());
        let value = text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
        Self { file, value: Mutex::new(value) }
    }

    /// The thing as it is.
    pub fn get(&self) -> MutexGuard<'_, T> {
        self.value.lock()
    }

    /// Changes it, and remembers that.
    pub fn change<R>(&self, change: impl FnOnce(&mut T) -> Result<R, HostError>) -> Result<R, HostError> {
        let mut value = self.get();
        let result = change(&mut value)?;
        if let Some(file) = &self.file {
            let text = serde_json::to_string_pretty(&*value).map_err(std::io::Error::other);
            let failed = |cause| HostError::passing(format!("write `{}`", file.display()), "Unwritable", cause);
            text.and_then(|text| std::fs::write(file, text)).map_err(failed)?;
        }
        Ok(result)
    }
}

/// Bytes as text, for files of a fake machine.
pub mod bytes {
    use base64::Engine as _;
    use base64::prelude::BASE64_STANDARD;
    use serde::{Deserialize, Deserializer, Serializer};

    /// Writes them.
    pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&BASE64_STANDARD.encode(bytes))
    }

    /// Reads them.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        BASE64_STANDARD.decode(String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}
