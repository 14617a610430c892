//! The desired state: what a set of manifests declares, after validation.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::config::Config;
use super::finding::Place;
use super::key::Key;
use super::management::{Policy, SyncPolicy};
use super::name::MemberName;
use super::spec::Spec;

/// Everything that a set of manifests declares, merged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Desired {
    /// The declared objects. The server configuration and the members are objects too.
    #[serde(with = "as_list")]
    #[schemars(with = "Vec<as_list::DeclaredEntry>")]
    pub objects: BTreeMap<Key, Declared>,
}

impl Desired {
    /// Whether this stored object is declared: by its key, or together with its namesakes on other members.
    pub fn declares(&self, key: &Key) -> bool {
        self.objects.contains_key(key) || (key.location.is_some() && self.objects.contains_key(&key.unlocated()))
    }
}

/// One declared object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Declared {
    /// The part that all members share. It holds no member-specific key.
    pub spec: Spec,
    /// Member-specific keys by member; the entry `*` holds for every member, see [`Self::own`].
    #[serde(default)]
    pub members: BTreeMap<MemberName, Config>,
    /// Member-specific keys without a member's name, as LXD's preseed writes them. They belong to the member that reads
    /// the file, or to the only member of a cluster of one.
    #[serde(default)]
    pub here: Config,
    /// How it is managed.
    #[serde(default, skip_serializing_if = "Policy::is_default")]
    pub policy: Policy,
    /// The keys of `config` that it neither sets nor unsets, such as the secrets that an export has left out.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub left_out: BTreeSet<String>,
    /// The place of the declaration.
    pub at: Place,
}

impl Declared {
    /// The place of a part of the object, as [`Place::within`] gives it.
    pub fn place<S: AsRef<str>>(&self, steps: &[S]) -> Place {
        // The server's keys form a section of their own, whose place points into `/config` already.
        let is_inside = self.at.pointer == "/config" && steps.first().is_some_and(|step| step.as_ref() == "config");
        self.at.within(&steps[usize::from(is_inside)..])
    }

    /// The member-specific keys of the member that reads the file itself.
    pub fn of(&self, reader: &MemberName) -> Config {
        self.here.overlaid(&own_of(&self.members, reader))
    }

    /// The member-specific keys of one member, independent of which member reads the file.
    pub fn own(&self, member: &MemberName) -> Config {
        own_of(&self.members, member)
    }
}

/// The keys of one member: the keys of every member (`*`), overlaid with the member's own ones.
pub fn own_of(members: &BTreeMap<MemberName, Config>, member: &MemberName) -> Config {
    let keys = |name: &str| members.get(name).cloned().unwrap_or_default();
    keys(MemberName::EVERY).overlaid(&keys(member.as_str()))
}

/// The part of a set of manifests that a plan covers, as patterns over keys: `storage-pool/data`, `network/*`.
/// Without a pattern it is the whole set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Selection {
    /// Only these objects and the objects that they need. Without an entry: all objects.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub targets: Vec<String>,
    /// Objects that are left out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub excludes: Vec<String>,
}

impl Selection {
    /// Whether the selection covers the whole set.
    pub fn is_everything(&self) -> bool {
        self.targets.is_empty() && self.excludes.is_empty()
    }

    /// The policy for a plan of these objects. The others are declared nevertheless, so nothing has left the files.
    pub fn narrow(&self, policy: SyncPolicy) -> SyncPolicy {
        if self.is_everything() { policy } else { SyncPolicy { prune: None, is_whole: false, ..policy } }
    }
}

/// Serialises the map as a list, because JSON has no maps with structured keys.
mod as_list {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{Declared, Key};

    #[derive(Serialize)]
    struct EntryRef<'a> {
        key: &'a Key,
        #[serde(flatten)]
        declared: &'a Declared,
    }

    #[derive(Deserialize, schemars::JsonSchema)]
    #[schemars(rename = "Entry")]
    pub struct DeclaredEntry {
        key: Key,
        #[serde(flatten)]
        declared: Declared,
    }

    pub fn serialize<S: Serializer>(map: &BTreeMap<Key, Declared>, to: S) -> Result<S::Ok, S::Error> {
        let list: Vec<EntryRef<'_>> = map.iter().map(|(key, declared)| EntryRef { key, declared }).collect();
        list.serialize(to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<Key, Declared>, D::Error> {
        let list = Vec::<DeclaredEntry>::deserialize(from)?;
        Ok(list.into_iter().map(|entry| (entry.key, entry.declared)).collect())
    }
}
