//! The profiles of a snapshot that have changed since it was read. A controller reads only these again from a server that
//! lists profiles slowly. Pure.

use std::collections::BTreeSet;

use super::{ServerSnapshot, is_profile, users};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::profile::Profile;
use seedbed_model::Key;

/// What the events of a server have reported since the last read began.
#[derive(Debug, Default, PartialEq, Eq)]
pub enum StaleProfiles {
    /// No stream of events is open.
    #[default]
    Unreported,
    /// Any profile may have changed.
    All,
    /// Only profiles with these names. The project of an event may be one that uses the profiles of another.
    Named(BTreeSet<String>),
}

impl StaleProfiles {
    /// Adds an event. Other objects can change profiles without an event of these, as the rename of a volume does.
    pub fn add(&mut self, action: &str, key: Option<&Key>) {
        let Self::Named(names) = self else { return };
        match key.filter(|key| is_profile(key)) {
            Some(key) => drop(names.insert(key.name.clone())),
            None if action.starts_with("instance-") || action.starts_with("image-") => {}
            None => *self = Self::All,
        }
    }

    /// Begins a read. Returns the names of the profiles that it needs, or `None` for all.
    pub fn take(&mut self) -> Option<BTreeSet<String>> {
        if *self == Self::Unreported {
            return None;
        }
        match std::mem::replace(self, Self::Named(BTreeSet::new())) {
            Self::Named(names) => Some(names),
            Self::Unreported | Self::All => None,
        }
    }
}

impl ServerSnapshot {
    /// The profiles with these names, in any project.
    pub(crate) fn profiles_named(&self, names: &BTreeSet<String>) -> Vec<Key> {
        self.of_kind(Profile::KIND).map(|(key, _)| key).filter(|key| names.contains(&key.name)).cloned().collect()
    }

    /// The names of the profiles whose `used_by` contradicts the instances. No event reports a change of that field.
    pub(crate) fn profiles_with_other_users(&self) -> BTreeSet<String> {
        let by_profiles: BTreeSet<(&str, Key)> = self
            .of_kind(Profile::KIND)
            .flat_map(|(key, it)| users(&it.shared).map(|user| (key.name.as_str(), user)))
            .collect();
        let mut by_instances = BTreeSet::new();
        for (key, it) in self.of_kind(Instance::KIND) {
            let names = it.shared["profiles"].as_array().into_iter().flatten().filter_map(|name| name.as_str());
            by_instances.extend(names.map(|name| (name, key.clone())));
        }
        by_profiles.symmetric_difference(&by_instances).map(|(name, _)| (*name).to_owned()).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_read_is_narrowed_only_after_a_whole_one_under_the_same_stream() {
        let (web, volume) = (Key::new("profile", "web"), Key::new("storage-volume", "data/custom/home"));
        let mut stale = StaleProfiles::Unreported;
        assert_eq!((stale.take(), stale.take()), (None, None));
        stale = StaleProfiles::All;
        stale.add("profile-updated", Some(&web));
        assert_eq!((stale.take(), stale.take()), (None, Some(BTreeSet::new())));
        stale.add("instance-snapshot-created", None);
        stale.add("profile-updated", Some(&web));
        assert_eq!(stale.take(), Some(["web".to_owned()].into()));
        stale.add("storage-volume-renamed", Some(&volume));
        assert_eq!(stale.take(), None);
    }

    #[test]
    fn a_profile_is_stale_when_it_has_gained_or_lost_a_user() {
        let mut snapshot = ServerSnapshot::default();
        for (name, user) in [("same", "c1"), ("lost", "gone")] {
            snapshot.add(Key::new("profile", name), json!({"used_by": [format!("/1.0/instances/{user}")]}));
        }
        snapshot.add(Key::new("profile", "gained"), json!({"used_by": []}));
        snapshot.add(Key::new("instance", "c1"), json!({"profiles": ["same", "gained"]}));
        assert_eq!(Vec::from_iter(snapshot.profiles_with_other_users()), ["gained", "lost"]);
    }
}
