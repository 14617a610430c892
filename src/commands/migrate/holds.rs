//! What keeps volumes and containers from being copied. A container is stopped only if it and all its volumes can be. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::workload::MigratedWorkload;
use seedbed_model::Key;

/// Why a workload is not copied in this run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopyHold {
    /// The source or this cluster refuses it.
    Refused(String),
    /// It depends on a container that runs, or on another workload.
    Waiting(String),
}

/// Holds by the keys of the originals.
pub type CopyHolds = BTreeMap<Key, CopyHold>;

/// Adds the holds that follow from the others. `open` are the workloads without a complete copy, and `must_stop` the
/// containers that keep their volumes back unless they are stopped.
pub fn spread(holds: &mut CopyHolds, open: &[&MigratedWorkload], must_stop: &BTreeSet<Key>) {
    let open_keys: BTreeSet<&Key> = open.iter().map(|it| &it.original).collect();
    loop {
        let before = holds.len();
        for volume in open.iter().filter(|it| !it.is_instance()) {
            if let Some(user) = volume.writers.iter().find(|it| must_stop.contains(it) && holds.contains_key(it)) {
                let why = format!("{user} uses it, and is left running because it cannot be copied yet");
                holds.entry(volume.original.clone()).or_insert(CopyHold::Waiting(why));
            }
            if holds.contains_key(&volume.original) {
                for user in volume.writers.iter().filter(|it| open_keys.contains(it)) {
                    let why = format!("it needs {}", volume.original.unlocated());
                    holds.entry(user.clone()).or_insert(CopyHold::Waiting(why));
                }
            }
        }
        if holds.len() == before {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Declared;

    fn key(name: &str) -> Key {
        let kind = if name.starts_with('c') { "instance" } else { "storage-volume/data/custom" };
        format!("{kind}/{name}").parse().expect("a key")
    }

    /// The names of all that is held when one object is refused.
    fn held(refused: &str, running: &[&str]) -> Vec<&'static str> {
        let all: [(&str, &[&str]); 7] = [
            ("v1", &["c1"]),
            ("v2", &["c1", "c2"]),
            ("c1", &["c1"]),
            ("v3", &["c2"]),
            ("c2", &["c2"]),
            ("v4", &["c3"]),
            ("c3", &["c3"]),
        ];
        let workloads = all.map(|(name, writers)| MigratedWorkload {
            key: key(name),
            declared: Declared::default(),
            original: key(name),
            writers: writers.iter().copied().map(key).collect(),
        });
        let mut holds = CopyHolds::from([(key(refused), CopyHold::Refused(String::new()))]);
        spread(&mut holds, &Vec::from_iter(&workloads), &running.iter().copied().map(key).collect());
        assert_eq!(holds[&key(refused)], CopyHold::Refused(String::new()));
        all.into_iter().map(|(name, _)| name).filter(|name| holds.contains_key(&key(name))).collect()
    }

    #[test]
    fn a_hold_passes_from_a_volume_to_its_containers_and_from_a_running_one_to_its_volumes() {
        assert_eq!(held("v3", &["c1", "c2", "c3"]), ["v1", "v2", "c1", "v3", "c2"]);
        assert_eq!(held("v3", &["c1", "c3"]), ["v3", "c2"]);
        assert_eq!(held("c1", &["c1"]), ["v1", "v2", "c1", "c2"]);
        assert_eq!(held("c1", &[]), ["c1"]);
    }
}
