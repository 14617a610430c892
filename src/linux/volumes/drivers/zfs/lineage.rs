//! The pieces of a volume among the data sets of a `zfs` pool, and which is the base of which. Pure.
//!
//! A sender has the pieces as snapshots of the volume, and its users' snapshots are pieces too. A receiver has them in
//! data sets that are never mounted. An increment can only be appended to the last snapshot of a data set, so one from an
//! earlier snapshot begins a clone.

use seedbed_model::OrderBy as _;
use std::collections::BTreeSet;

use super::datasets::{Datasets, NAMING};

/// The prefix of a snapshot that is a piece, and the suffix of a data set with received pieces.
pub const REPLICA: &str = "replica-";

/// A snapshot that is a piece.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PieceSnapshot {
    pub id: String,
    pub name: String,
}

/// The data set of a snapshot.
pub fn dataset_of(snapshot: &str) -> &str {
    snapshot.split_once('@').map_or(snapshot, |(dataset, _)| dataset)
}

/// The data sets with the received pieces of a volume.
pub fn received(all: &Datasets, volume: &str) -> Vec<String> {
    all.siblings(volume).filter(|(_, suffix)| suffix.starts_with(REPLICA)).map(|(name, _)| name.into()).collect()
}

/// The data sets of the volume itself and of its snapshots.
pub fn own(all: &Datasets, volume: &str) -> Vec<String> {
    all.history(volume).into_iter().chain([volume.to_owned()]).collect()
}

/// The pieces in data sets, without the snapshots of users.
pub fn pieces_in(all: &Datasets, datasets: &[String]) -> Vec<PieceSnapshot> {
    let mut found = Vec::new();
    for dataset in datasets {
        let ids = all.snapshots(dataset).iter().filter_map(|name| name.strip_prefix(REPLICA));
        found.extend(ids.map(|id| PieceSnapshot { id: id.to_owned(), name: format!("{dataset}@{REPLICA}{id}") }));
    }
    found
}

/// The names of the volumes in a folder that have pieces, or data sets for them.
pub fn volumes_with_pieces(all: &Datasets, folder: &str) -> BTreeSet<String> {
    let volume_of = |dataset: &str| {
        let name = dataset.strip_prefix(folder)?.strip_prefix('/')?;
        let mut ends = name.match_indices(NAMING.escape).map(|(at, _)| &name[..at]);
        let volume = ends.find(|volume| NAMING.suffix(name, volume).is_some()).unwrap_or(name);
        let mut names = all.snapshots(dataset).iter().map(String::as_str).chain(NAMING.suffix(name, volume));
        names.any(|it| it.starts_with(REPLICA)).then(|| NAMING.decode(volume))?
    };
    all.names().filter_map(volume_of).collect()
}

/// The snapshots from which `zfs send` can make an increment to this one, the latest first.
fn ancestors(all: &Datasets, snapshot: &str) -> Vec<String> {
    let (mut found, mut next) = (Vec::new(), snapshot.split_once('@'));
    while let Some((dataset, last)) = next {
        let until_last = all.snapshots(dataset).iter().rev().skip_while(|name| *name != last);
        found.extend(until_last.map(|name| format!("{dataset}@{name}")).filter(|name| name != snapshot));
        next = all.origin(dataset).and_then(|origin| origin.split_once('@'));
    }
    found
}

/// What a receiver with the snapshots `common` lacks of `head` and `others`, each with its base. The line that leads to
/// `head` comes first, so that it stays in one data set.
pub fn increments<'a>(
    all: &Datasets,
    (head, others): (&'a str, &[&'a str]),
    mut common: BTreeSet<&'a str>,
) -> Vec<(&'a str, Option<&'a str>)> {
    let line = BTreeSet::from_iter(ancestors(all, head));
    let missing = others.iter().copied().chain([head]).filter(|name| !common.contains(name));
    let mut missing: Vec<_> = missing.map(|name| (name, ancestors(all, name))).collect();
    missing.order_by(|(name, earlier)| (*name != head && !line.contains(*name), earlier.len()));
    let with_base = |(name, earlier): (&'a str, Vec<String>)| {
        let base = earlier.iter().find_map(|it| common.get(it.as_str()).copied());
        common.insert(name);
        (name, base)
    };
    missing.into_iter().map(with_base).collect()
}

/// Whether a snapshot is the last one of its data set.
pub fn is_last(all: &Datasets, snapshot: &str) -> bool {
    snapshot.split_once('@').is_some_and(|(dataset, name)| all.snapshots(dataset).last().is_some_and(|it| it == name))
}

/// A received clone that stays while its origin goes. Unless it is promoted, the origin keeps its space.
pub fn clone_to_promote(all: &Datasets, volume: &str, kept: &BTreeSet<String>) -> Option<String> {
    let datasets = received(all, volume);
    let (staying, going): (Vec<_>, Vec<_>) =
        pieces_in(all, &datasets).into_iter().partition(|it| kept.contains(&it.id));
    let mut clones = staying.iter().map(|it| dataset_of(&it.name));
    clones.find(|clone| going.iter().any(|it| all.origin(clone) == Some(&it.name))).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each name may be followed by a space and its origin.
    fn pool(lines: &[&str]) -> Datasets {
        let mut all = Datasets::default();
        for line in lines {
            let mut words = line.split(' ');
            all.add(words.next().unwrap(), words.next().map(str::to_owned));
        }
        all
    }

    #[test]
    fn each_snapshot_is_sent_from_the_latest_one_that_the_receiver_has() {
        let all = pool(&["image@ro", "v image@ro", "v@1", "v@old", "v@copy", "v@2", "v@head"]);
        let plan =
            |common: &[&'static str]| increments(&all, ("v@head", &["v@2", "v@1"]), common.iter().copied().collect());
        assert_eq!(plan(&[]), [("v@1", None), ("v@2", Some("v@1")), ("v@head", Some("v@2"))]);
        assert_eq!(plan(&["v@1", "v@old"]), [("v@2", Some("v@old")), ("v@head", Some("v@2"))]);
        assert_eq!(plan(&["v@1", "v@2", "v@head"]), []);
    }

    #[test]
    fn after_a_restore_the_base_is_the_restored_snapshot_and_after_a_rebuild_there_is_none() {
        let restored = pool(&["v@1", "history v@1", "history@2", "history@old", "v@head"]);
        let wanted = ("v@head", &["history@2", "v@1"][..]);
        assert_eq!(
            increments(&restored, wanted, ["v@1", "history@2", "history@old"].into()),
            [("v@head", Some("v@1"))]
        );
        let seed = [("v@1", None), ("v@head", Some("v@1")), ("history@2", Some("v@1"))];
        assert_eq!(increments(&restored, wanted, [].into()), seed);
        let rebuilt = pool(&["history@old", "v@head"]);
        assert_eq!(increments(&rebuilt, ("v@head", &[]), ["history@old"].into()), [("v@head", None)]);
    }

    #[test]
    fn a_clone_is_promoted_when_its_origin_goes() {
        let clone = "v:replica-2 v:replica-1@replica-a";
        let all = pool(&["v:replica-1@replica-a", "v:replica-1@replica-b", clone, "v:replica-2@replica-c"]);
        let promoted = |kept: &[&str]| clone_to_promote(&all, "v", &kept.iter().map(|it| (*it).to_owned()).collect());
        assert_eq!(promoted(&["c"]).as_deref(), Some("v:replica-2"));
        assert_eq!([promoted(&["a", "c"]), promoted(&["b"]), promoted(&[])], [None, None, None]);
        assert!(is_last(&all, "v:replica-1@replica-b") && !is_last(&all, "v:replica-1@replica-a"));
    }

    #[test]
    fn pieces_are_found_on_senders_and_on_receivers() {
        let all = pool(&[
            "custom/a:20b:replica-1",
            "custom/c@replica-1",
            "custom/d:history-1@replica-2",
            "custom/replica-e@snapshot-replica-1",
            "containers/f@replica-1",
            "deleted/custom/1@replica-1",
        ]);
        assert_eq!(Vec::from_iter(volumes_with_pieces(&all, "custom")), ["a b", "c", "d"]);
    }
}
