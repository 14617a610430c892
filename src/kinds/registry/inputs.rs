//! Inputs: the content that an object takes from others, as values. The actuator needs no lookups, and a digest reveals
//! when an input has changed.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use serde::Serialize;
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};

use seedbed_model::{CollectMap as _, Config, Key, MemberName, Object, Placement, Spec, Version};

/// The one member-specific key that other members read: an input has its values in the field `members` of its spec.
pub(crate) const PUBLISHED_KEY: &str = "volatile.network.ipv4.address";

/// The inputs of an object, by the key under which it refers to them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inputs {
    named: BTreeMap<Key, ContentInput>,
    is_moving: bool,
    /// Whether a restore from a backup is requested, and not yet reported as done.
    pub(crate) is_restoring: bool,
    /// Whether a requested change is made during a hold, and so is to repair nothing else.
    pub(crate) is_held: bool,
    /// The version of the object itself.
    pub(crate) version: Option<Version>,
    pub(crate) grants: GrantCheck,
    /// The effective keys of the inputs that the member has yet to create. They are no part of the digest.
    pub(crate) unmade: BTreeSet<Key>,
}

/// The result of checking the grants that an instance depends on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct GrantCheck {
    pub withheld: Vec<WithheldAccess>,
    /// The objects that the check has read.
    pub versions: BTreeMap<Key, Option<Version>>,
}

/// Access to the host that an instance does not get, because a source lacks the grant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct WithheldAccess {
    /// `None` for a device.
    pub config_key: Option<String>,
    /// The key or the device, and the object that has it.
    pub what: String,
    pub source: String,
}

/// One object whose content another one depends on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ContentInput {
    /// Its effective key, which may be in the default project.
    pub key: Key,
    /// Its content; `None` when the object does not exist.
    pub content: Option<InputContent>,
}

/// The content of an input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct InputContent {
    /// The part that all members share.
    pub spec: Spec,
    /// The member-specific keys, such as the source of a pool.
    pub config: Config,
}

impl ContentInput {
    /// The input `key` on `member`; `object` is the stored object.
    pub fn of(key: Key, object: Option<&Object>, member: &MemberName) -> Self {
        let own = |object: &Object| object.placements.get(member).map(|it| it.config.clone()).unwrap_or_default();
        let content = object.map(|object| InputContent { spec: with_published(object), config: own(object) });
        Self { key, content }
    }

    /// SHA-256 of the value, in hexadecimal.
    pub fn digest(&self) -> String {
        digest(self)
    }
}

impl Inputs {
    /// Adds the input that the object refers to as `named`.
    pub fn insert(&mut self, named: Key, input: ContentInput) {
        self.named.insert(named, input);
    }

    /// Leaves out the other inputs.
    pub(super) fn retain(&mut self, keeps: impl Fn(&ContentInput) -> bool) {
        self.named.retain(|_, input| keeps(input));
    }

    /// The same inputs for an object that has data, and [is moving](Object::is_moving) or not.
    #[must_use]
    pub fn moving(self, is_moving: bool) -> Self {
        Self { is_moving, ..self }
    }

    /// The same inputs, which note the version of the object, and whether it has an open request to restore a backup.
    #[must_use]
    pub fn restoring(self, object: &Object) -> Self {
        Self { is_restoring: crate::backups::BackupRestore::is_open(object), version: Some(object.version()), ..self }
    }

    /// The same inputs, for a change that is made during a hold.
    #[must_use]
    pub fn held(self, is_held: bool) -> Self {
        Self { is_held, ..self }
    }

    /// Whether another member may have the object, too. Its data then comes from there, and it must not run.
    pub fn is_moving(&self) -> bool {
        self.is_moving
    }

    /// Whether an input with this name was looked up.
    pub fn has(&self, named: &Key) -> bool {
        self.named.contains_key(named)
    }

    /// The content of the input `key`; `None` when the object does not exist.
    pub fn get(&self, key: &Key) -> Option<&InputContent> {
        self.named.get(key)?.content.as_ref()
    }

    /// All inputs, including missing ones.
    pub fn iter(&self) -> impl Iterator<Item = &ContentInput> {
        self.named.values()
    }

    /// The versions of the objects whose owners and grants decide on the access of an instance to its host.
    pub fn grant_versions(&self) -> &BTreeMap<Key, Option<Version>> {
        &self.grants.versions
    }

    /// SHA-256 of all inputs, in hexadecimal; empty for an object without inputs.
    pub fn digest(&self) -> String {
        // Whatever changes meanwhile is looked at when the move is over.
        if self.is_moving {
            return Placement::MOVING.to_owned();
        }
        // Members of different releases compare digests, so the grants count only when something is withheld.
        match (self.named.iter().collect::<Vec<_>>().as_slice(), self.grants.withheld.as_slice()) {
            ([], []) => String::new(),
            (named, []) => digest(&named),
            both => digest(&both),
        }
    }
}

/// The spec of an object, with the values that its members publish to each other.
fn with_published(object: &Object) -> Spec {
    let mut spec = object.spec.clone();
    let published =
        object.assigned().filter_map(|(member, placement)| Some((member, placement.config.value(PUBLISHED_KEY)?)));
    let members: Map<String, Value> = published.map(|(member, value)| (member.to_string(), value.into())).collect_map();
    spec.0.extend((!members.is_empty()).then(|| ("members".to_owned(), members.into())));
    spec
}

fn digest(value: &impl Serialize) -> String {
    // Lists of texts and numbers, and maps with text keys, always serialise.
    let text = serde_json::to_vec(value).unwrap_or_default();
    HEXLOWER.encode(&Sha256::digest(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_tells_values_apart_and_not_when_they_were_read() {
        let key = Key::new("profile", "web");
        let (member, mut object) = (MemberName::from("node1"), Object::blank(key.clone()));
        let digest = |object: Option<&Object>| {
            let mut inputs = Inputs::default();
            inputs.insert(key.clone(), ContentInput::of(key.clone(), object, &member));
            inputs.digest()
        };
        assert_eq!(Inputs::default().digest(), "");
        let (missing, first) = (digest(None), digest(Some(&object)));
        object.generation = object.generation.next();
        assert_eq!(digest(Some(&object)), first);
        object.spec.set_config(&Config::from([("limits.cpu", "2")]));
        let changed = digest(Some(&object));
        assert!(missing != first && first != changed && changed != missing);
    }
}
