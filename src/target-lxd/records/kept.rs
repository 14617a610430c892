//! The instances and volumes that applies have set aside. Each stays on the server under another name, and has an entry in the
//! inventory. Nothing is destroyed without such an entry. Pure.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::digests::whole_digest;
use super::entry::InventoryEntry;
use super::journal::DataIdentity;
use crate::paths;
use seedbed_kinds::data::{DataId, LossCause};
use seedbed_model::{Config, Key, Revision, Timestamp};

/// How the names of such objects begin.
pub const KEPT_PREFIX: &str = "seedbed-kept-";

/// With these, the name of an instance stays below 63 characters.
const NAME_CHARS_MAX: usize = 32;
const TAG_CHARS: usize = 12;

/// One instance or volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptEntry {
    /// The key that it had.
    pub key: Key,
    pub cause: LossCause,
    pub identity: DataIdentity,
    pub phase: KeptPhase,
    /// That of the apply which has set it aside.
    pub revision: Revision,
    pub at: Timestamp,
    /// When it may be destroyed; `None` leaves that to a person.
    pub until: Option<Timestamp>,
    /// Whether nobody has asked for that time.
    pub has_default_time: bool,
    /// The power that an instance had.
    pub power: String,
    /// The keys that a rename changes, as they were before.
    pub before_rename: Config,
    /// Its size, if the pool tells it.
    pub bytes: Option<u64>,
    /// Its owner, and its last declaration.
    pub entry: InventoryEntry,
}

/// How far the calls for it are. Each phase is stored before its first call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeptPhase {
    /// It is being renamed and detached, or a rebuild has yet to fill its place.
    Leaving,
    Kept,
    /// It is being given this key.
    Returning(Key),
}

impl KeptEntry {
    /// Its name in commands. An instance and a volume can have it as a part of their names.
    pub fn new_id(&self) -> String {
        let name = paths::names(&self.key).1;
        let letters = name.chars().take(NAME_CHARS_MAX);
        let name: String = letters.map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '-' }).collect();
        let mut tag = whole_digest(&self.key.to_string(), &json!([self.identity, self.revision]));
        tag.truncate(TAG_CHARS);
        format!("{}-{tag}", Some(name.trim_matches('-')).filter(|name| !name.is_empty()).unwrap_or("data"))
    }

    /// Its key while it is kept.
    pub fn kept_key(&self, id: &str) -> Key {
        paths::renamed(&self.key, &format!("{KEPT_PREFIX}{id}"))
    }

    pub fn is_expired(&self, now: Timestamp) -> bool {
        self.phase == KeptPhase::Kept && self.until.is_some_and(|until| until <= now)
    }
}

/// The id in the name of a kept object; `None` for any other object.
pub fn id_of(key: &Key) -> Option<&str> {
    let name = key.name.rsplit('/').next()?;
    name.strip_prefix(KEPT_PREFIX).filter(|_| DataId::applies_to(key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_kept_data_is_a_host_name_and_tells_its_id() {
        let long = "x".repeat(63);
        let names = [
            (format!("instance/{long}"), format!("instance/{KEPT_PREFIX}{}-", &long[..32])),
            ("storage-volume/main/custom/_a b@n1".to_owned(), format!("storage-volume/main/custom/{KEPT_PREFIX}a-b-")),
            (
                "storage-volume/shop:main/custom/ü".to_owned(),
                format!("storage-volume/shop:main/custom/{KEPT_PREFIX}data-"),
            ),
        ];
        for (text, start) in names {
            let entry = KeptEntry {
                key: text.parse().expect("a key"),
                cause: LossCause::Deleted,
                identity: DataIdentity::default(),
                phase: KeptPhase::Kept,
                revision: Revision(1),
                at: Timestamp(0),
                until: None,
                has_default_time: true,
                power: String::new(),
                before_rename: Config::default(),
                bytes: None,
                entry: InventoryEntry::default(),
            };
            let id = entry.new_id();
            let key = entry.kept_key(&id);
            assert!(key.to_string().starts_with(&start), "{key}");
            assert!(paths::names(&key).1.len() <= 63);
            assert_eq!((id_of(&key), &key.location), (Some(id.as_str()), &entry.key.location));
            assert_eq!(id_of(&entry.key), None);
            assert_ne!(KeptEntry { revision: Revision(2), ..entry }.new_id(), id);
        }
    }
}
