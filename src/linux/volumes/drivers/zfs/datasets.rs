//! The data sets of a `zfs` pool, and what follows from them. Pure. All names are relative to the pool's root.
//!
//! | name | what it is |
//! |---|---|
//! | `containers/c1` | a volume |
//! | `containers/c1@snapshot-7` | a snapshot |
//! | `containers/c1:new` | a volume that is being made |
//! | `containers/c1:history-ID` | holds snapshots that are not ancestors of the volume: after a restore or a rebuild |
//! | `containers/c1@copy-ID`, `@deleted-ID` | the origin of a clone, and nothing else |
//! | `containers/c1@replica-ID` | a piece that was captured for another member |
//! | `containers/c1:replica-ID` | holds the pieces that were received from another member |
//! | `deleted/containers/ID` | a deleted volume that still has clones |

use std::collections::{BTreeMap, BTreeSet};

use crate::volumes::drivers::names::{Naming, SNAPSHOT};

/// The naming rules of data sets.
pub const NAMING: Naming = Naming { escape: ':', reserved: &[] };

/// The suffix of a data set that holds only snapshots of its volume.
pub const HISTORY: &str = "history-";

/// The prefix of a snapshot that was taken for a clone.
pub const FOR_CLONE: &str = "copy-";

/// The prefix of a deleted snapshot that still has clones.
pub const DELETED_SNAPSHOT: &str = "deleted-";

/// The parent of deleted volumes that still have clones.
pub const DELETED: &str = "deleted";

/// The data sets of a pool.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Datasets(BTreeMap<String, Dataset>);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Dataset {
    /// The snapshot that it is a clone of.
    origin: Option<String>,
    /// Its snapshots, the oldest first.
    snapshots: Vec<String>,
}

impl Datasets {
    /// Reads `zfs list -H -o name,origin -s createtxg`.
    pub fn parse(listed: &str, root: &str) -> Self {
        let relative = |name: &str| name.strip_prefix(root)?.strip_prefix('/').map(str::to_owned);
        let mut all = Self::default();
        for mut cells in listed.lines().map(|line| line.split('\t')) {
            if let Some(name) = cells.next().and_then(relative) {
                all.add(&name, cells.next().and_then(relative));
            }
        }
        all
    }

    /// Adds a data set or a snapshot.
    pub fn add(&mut self, name: &str, origin: Option<String>) {
        match name.split_once('@') {
            Some((dataset, snapshot)) => {
                self.0.entry(dataset.to_owned()).or_default().snapshots.push(snapshot.to_owned())
            }
            None => self.0.entry(name.to_owned()).or_default().origin = origin,
        }
    }

    /// Removes a snapshot, or a data set with its snapshots.
    pub fn remove(&mut self, name: &str) {
        match name.split_once('@') {
            Some((dataset, snapshot)) => {
                self.0.get_mut(dataset).into_iter().for_each(|it| it.snapshots.retain(|name| name != snapshot))
            }
            None => drop(self.0.remove(name)),
        }
    }

    /// Renames a data set or a snapshot.
    pub fn rename(&mut self, from: &str, to: &str) {
        for origin in self.0.values_mut().filter_map(|dataset| dataset.origin.as_mut()) {
            if is_within(origin, from) {
                origin.replace_range(..from.len(), to);
            }
        }
        if let (Some((dataset, from)), Some((_, to))) = (from.split_once('@'), to.split_once('@')) {
            let snapshots = self.0.get_mut(dataset).into_iter().flat_map(|it| &mut it.snapshots);
            snapshots.filter(|name| *name == from).for_each(|name| to.clone_into(name));
        } else if let Some(dataset) = self.0.remove(from) {
            self.0.insert(to.to_owned(), dataset);
        }
    }

    /// The names of all data sets.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Whether there is such a data set or snapshot.
    pub fn has(&self, name: &str) -> bool {
        match name.split_once('@') {
            Some((dataset, snapshot)) => self.snapshots(dataset).iter().any(|name| name == snapshot),
            None => self.0.contains_key(name),
        }
    }

    /// The snapshots of one data set, the oldest first.
    pub fn snapshots(&self, dataset: &str) -> &[String] {
        self.0.get(dataset).map_or(&[], |dataset| &dataset.snapshots)
    }

    /// The snapshot that a data set is a clone of.
    pub fn origin(&self, dataset: &str) -> Option<&str> {
        self.0.get(dataset)?.origin.as_deref()
    }

    /// Whether a snapshot has a clone, or any snapshot of a data set.
    pub fn has_clones(&self, name: &str) -> bool {
        self.origins().any(|origin| is_within(origin, name))
    }

    /// The data sets that belong to a volume besides its own, with their suffixes.
    pub fn siblings<'a>(&'a self, volume: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let near = self.0.range(volume.to_owned()..).map(|(name, _)| name.as_str());
        let near = near.take_while(move |name| name.starts_with(volume));
        near.filter_map(move |name| Some((name, NAMING.suffix(name, volume)?)))
    }

    /// The data sets that hold only snapshots of a volume.
    pub fn history(&self, volume: &str) -> Vec<String> {
        self.siblings(volume).filter(|(_, suffix)| suffix.starts_with(HISTORY)).map(|(name, _)| name.into()).collect()
    }

    /// The snapshots that users have of a volume, as data set and name. Those of the volume's own data set are last.
    pub fn user_snapshots(&self, volume: &str) -> Vec<(String, String)> {
        let mut found = Vec::new();
        for dataset in self.history(volume).into_iter().chain([volume.to_owned()]) {
            let names = self.snapshots(&dataset).iter().filter_map(|name| NAMING.decode(name.strip_prefix(SNAPSHOT)?));
            found.extend(names.map(|name| (dataset.clone(), name)));
        }
        found
    }

    /// A snapshot or data set that was kept for others that are gone. To destroy it may leave more garbage.
    pub fn garbage(&self) -> Option<String> {
        let origins: BTreeSet<&str> = self.origins().collect();
        self.0.iter().find_map(|(name, dataset)| {
            let is_deleted = name.split('/').count() == 3 && name.split('/').next() == Some(DELETED);
            let is_history = name.contains(&NAMING.suffixed("", HISTORY));
            if dataset.snapshots.is_empty() {
                return (is_deleted || is_history).then(|| name.clone());
            }
            let is_hidden = |snapshot: &&String| {
                is_deleted || [FOR_CLONE, DELETED_SNAPSHOT].iter().any(|it| snapshot.starts_with(it))
            };
            let mut hidden = dataset.snapshots.iter().filter(is_hidden).map(|snapshot| format!("{name}@{snapshot}"));
            hidden.find(|snapshot| !origins.contains(snapshot.as_str()))
        })
    }

    fn origins(&self) -> impl Iterator<Item = &str> {
        self.0.values().filter_map(|dataset| dataset.origin.as_deref())
    }
}

/// Whether `snapshot` is `name`, or a snapshot of the data set `name`.
pub fn is_within(snapshot: &str, name: &str) -> bool {
    snapshot.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('@'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pool(lines: &[(&str, &str)]) -> Datasets {
        let line = |(name, origin): &(&str, &str)| format!("tank/p/{name}\ttank/p/{origin}\n").replace("tank/p/-", "-");
        Datasets::parse(&format!("tank/p\t-\n{}", lines.iter().map(line).collect::<String>()), "tank/p")
    }

    fn sweep(pool: &mut Datasets) -> Vec<String> {
        std::iter::from_fn(|| pool.garbage().inspect(|name| pool.remove(name))).collect()
    }

    #[test]
    fn what_was_kept_for_a_clone_goes_with_the_clone() {
        let mut pool = pool(&[
            ("deleted/images", "-"),
            ("images/ab", "-"),
            ("images/ab@readonly", "-"),
            ("containers/c1", "images/ab@readonly"),
            ("containers/c1@copy-1", "-"),
            ("containers/c2", "containers/c1@copy-1"),
        ]);
        pool.rename("images/ab", "deleted/images/1");
        pool.rename("containers/c1", "deleted/containers/2");
        assert_eq!(sweep(&mut pool), [""; 0]);
        pool.remove("containers/c2");
        let all =
            ["deleted/containers/2@copy-1", "deleted/containers/2", "deleted/images/1@readonly", "deleted/images/1"];
        assert_eq!(sweep(&mut pool), all);
        assert_eq!(Vec::from_iter(pool.names()), ["deleted/images"]);
    }

    #[test]
    fn snapshots_of_users_and_of_other_tools_are_no_garbage() {
        let mut pool = pool(&[
            ("custom/v:history-1", "-"),
            ("custom/v:history-1@snapshot-9", "-"),
            ("custom/v:history-2", "-"),
            ("custom/v:history-2@autosnap_daily", "-"),
            ("custom/v", "-"),
            ("custom/v@snapshot-3", "-"),
            ("custom/v2@snapshot-4", "-"),
            ("custom/v:20x@snapshot-5", "-"),
        ]);
        assert_eq!(sweep(&mut pool), [""; 0]);
        let snapshots = [("custom/v:history-1".into(), "9".into()), ("custom/v".into(), "3".into())];
        assert_eq!(pool.user_snapshots("custom/v"), snapshots);
        pool.rename("custom/v:history-1@snapshot-9", "custom/v:history-1@deleted-1");
        assert_eq!(sweep(&mut pool), ["custom/v:history-1@deleted-1", "custom/v:history-1"]);
    }
}
