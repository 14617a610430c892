//! The `on_change` of a file with `delete: allow` outlasts its declaration, because it runs when the file is deleted. It may have a
//! password in its arguments, so the inventory stores it encrypted.

use serde_json::json;

use super::inventory::ServiceRecord;
use super::keys::RecordKeys;
use seedbed_model::decode;

const LABEL: &[u8] = b"on_change";

impl ServiceRecord {
    /// Decrypts its commands. One that these keys do not open is stored again as it is.
    pub(super) fn open_commands(&mut self, keys: &RecordKeys) {
        self.sealed_commands.retain(|path, sealed| {
            let text = keys.open(LABEL, sealed).and_then(|bytes| String::from_utf8(bytes).ok());
            let Some(command) = text.and_then(|text| decode::text(&text).ok()) else { return true };
            self.files.deletable.insert(path.clone(), command);
            false
        });
    }

    /// The record as it is stored. Without a key, its commands stay as they are.
    pub(super) fn sealed(&self, keys: &RecordKeys) -> Self {
        let mut stored = self.clone();
        stored.sealed_commands.retain(|path, _| self.files.deletable.contains_key(path));
        for (path, command) in stored.files.deletable.iter_mut().filter(|(_, command)| !command.is_empty()) {
            let Some(sealed) = keys.seal(LABEL, json!(command).to_string().as_bytes()) else { continue };
            stored.sealed_commands.insert(path.clone(), sealed);
            command.clear();
        }
        stored
    }

    pub(super) fn has_commands(&self) -> bool {
        self.files.deletable.values().any(|command| !command.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::keys::RecordKey;

    #[test]
    fn a_command_is_unreadable_without_the_key_and_outlasts_such_a_client() {
        let [own, other] = [(); 2].map(|()| RecordKeys { of_server: RecordKey::random(), of_file: None });
        let mut record = ServiceRecord::default();
        record.files.deletable.insert("/etc/my.cnf".to_owned(), vec!["mysqladmin".to_owned(), "-phunter2".to_owned()]);
        assert_eq!(record.sealed(&RecordKeys::default()), record);
        let mut stored = record.sealed(&own);
        assert!(!json!(stored).to_string().contains("hunter2"));
        stored.open_commands(&other);
        assert!(!stored.has_commands());
        let mut read = stored.sealed(&other);
        read.open_commands(&own);
        assert_eq!(read, record);
    }
}
