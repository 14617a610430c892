//! What a fake machine remembers, in memory and, where it is to outlive the daemon, in a file.
//!
//! The file is a sequence of JSON maps: the whole table, then the entries of each later change, with `null` for a removed
//! one. So a change costs the same however many entries there are.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use serde::Serialize;
use serde::de::DeserializeOwned;

use seedbed_host::HostError;
use seedbed_model::{CollectMap as _, ReasonCode};

/// A table of at most so many entries is always written whole.
const SMALL: usize = 16;

/// One table that a fake machine remembers.
#[derive(Debug)]
pub struct Persisted<K, V> {
    file: Option<PathBuf>,
    table: Mutex<Table<K, V>>,
}

#[derive(Debug)]
struct Table<K, V> {
    entries: BTreeMap<K, V>,
    /// How many changes may be appended before the file is written whole again.
    appends_left: usize,
}

impl<K: Ord + Serialize + DeserializeOwned, V: Serialize + DeserializeOwned> Persisted<K, V> {
    /// What stands in this file of a machine's directory; nothing where there is none.
    pub fn new(dir: Option<&Path>, file: &str) -> Self {
        let file = dir.map(|dir| dir.join(file));
        let text = file.as_deref().and_then(|file| std::fs::read_to_string(file).ok()).unwrap_or_default();
        let maps = serde_json::Deserializer::from_slice(text.as_bytes()).into_iter::<BTreeMap<K, Option<V>>>();
        let last: BTreeMap<K, Option<V>> = maps.map_while(Result::ok).reduce(extended).unwrap_or_default();
        let entries = last.into_iter().filter_map(|(key, value)| Some((key, value?))).collect_map();
        Self { file, table: Mutex::new(Table { entries, appends_left: 0 }) }
    }

    /// The table as it is.
    pub fn get(&self) -> MappedMutexGuard<'_, BTreeMap<K, V>> {
        MutexGuard::map(self.table.lock(), |table| &mut table.entries)
    }

    /// Changes the entries with these keys, and remembers that.
    pub fn change<R>(
        &self,
        keys: &[K],
        change: impl FnOnce(&mut BTreeMap<K, V>) -> Result<R, HostError>,
    ) -> Result<R, HostError> {
        let mut table = self.table.lock();
        let result = change(&mut table.entries)?;
        if let Some(file) = &self.file {
            let failed =
                |cause| HostError::transient(format!("write `{}`", file.display()), ReasonCode::Unwritable, cause);
            table.write(file, keys).map_err(failed)?;
        }
        Ok(result)
    }
}

impl<K: Ord + Serialize, V: Serialize> Table<K, V> {
    fn write(&mut self, file: &Path, keys: &[K]) -> io::Result<()> {
        // After a failure the file may end in the middle of a map.
        let appends_left = std::mem::take(&mut self.appends_left);
        if appends_left == 0 || self.entries.len() <= SMALL {
            replace(file, &serde_json::to_vec(&self.entries)?)?;
            self.appends_left = 4 * self.entries.len();
        } else {
            let changed: BTreeMap<&K, Option<&V>> = keys.iter().map(|key| (key, self.entries.get(key))).collect_map();
            File::options().append(true).open(file)?.write_all(&serde_json::to_vec(&changed)?)?;
            self.appends_left = appends_left - 1;
        }
        Ok(())
    }
}

/// Writes a file in one step. A daemon that is killed meanwhile leaves the old content, as a real machine keeps its state.
pub(super) fn replace(file: &Path, content: &[u8]) -> io::Result<()> {
    let new = file.with_extension("new");
    std::fs::write(&new, content)?;
    std::fs::rename(new, file)
}

fn extended<K: Ord, V>(mut earlier: BTreeMap<K, V>, later: BTreeMap<K, V>) -> BTreeMap<K, V> {
    earlier.extend(later);
    earlier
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_reads_back_after_each_change_also_from_a_file_with_one_map() {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::write(dir.path().join("table"), "{\n  \"old\": 7\n}").expect("written");
        let open = || Persisted::<String, u32>::new(Some(dir.path()), "table");
        let table = open();
        for step in 0..400 {
            let key = (step * 7 % 53).to_string();
            let change = |all: &mut BTreeMap<String, u32>| match step % 5 {
                0 => Ok(all.remove(&key)),
                _ => Ok(all.insert(key.clone(), step)),
            };
            table.change(std::slice::from_ref(&key), change).expect("changed");
            assert_eq!(*open().get(), *table.get(), "{step}");
        }
        assert!(table.get().len() > SMALL && table.get()["old"] == 7);
    }

    #[test]
    fn a_file_holds_the_whole_table_at_every_moment() {
        let dir = tempfile::tempdir().expect("a directory");
        let open = || Persisted::<u32, u32>::new(Some(dir.path()), "table");
        let table = open();
        let set = |value| table.change(&[0], |all| Ok(all.insert(0, value))).expect("changed");
        set(0);
        std::thread::scope(|scope| {
            let writer = scope.spawn(|| (1..500).filter_map(set).count());
            while !writer.is_finished() {
                assert_eq!(open().get().len(), 1);
            }
        });
        assert_eq!(open().get()[&0], 499);
    }
}
