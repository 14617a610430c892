//! The journal of a join on disk. With it, a join is finished or dropped after the daemon was stopped in the middle.
//!
//! Everything new is prepared in `database.joining`. One file there records the progress of the join:
//!
//! | file | state of the join | at the next start |
//! |---|---|---|
//! | none | the cluster cannot commit it yet | it is dropped |
//! | `prepared` | the cluster may commit it at any moment | the cluster is asked, see `form::in_doubt` |
//! | `committed` | the cluster has committed it | it is finished by [`StateDir::finish`] |
//!
//! Each change of that file is one durable rename or removal, and every step after it can be repeated.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::durable;
use crate::error::DaemonError;
use crate::state_dir::{DatabaseOwner, StateDir};
use seedbed_api::PeerInfo;
use seedbed_model::{Config, MemberName, decode};

const PREPARED: &str = "prepared";
const COMMITTED: &str = "committed";

/// What a joining member needs to find out the outcome of its join, and to continue as a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prepared {
    /// The identity that it will have.
    pub owner: DatabaseOwner,
    /// The members to ask, and the addresses to listen at.
    pub contacts: Contacts,
}

/// The content of the journal file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contacts {
    /// The name that this member gets.
    pub name: MemberName,
    /// The addresses at which this member listens while it joins. Its own configuration is still that of a standalone
    /// member.
    pub listen: Config,
    /// The members of the cluster at that time.
    pub members: Vec<PeerInfo>,
}

type Step = fn(&StateDir) -> Result<(), DaemonError>;

/// The steps that finish or drop a join, in this order. Each step does nothing when it was done before.
const FINISH: [Step; 5] = [
    |dir| if_committed(dir, |dir| durable::remove_tree(&dir.database())),
    |dir| if_committed(dir, |dir| durable::rename(&dir.joining(), &dir.database())),
    |dir| durable::remove(&dir.database().join(COMMITTED)),
    |dir| if dir.joining().join(PREPARED).exists() { Ok(()) } else { durable::remove_tree(&dir.joining()) },
    |dir| durable::remove_tree(&dir.dropped()),
];

fn if_committed(dir: &StateDir, step: Step) -> Result<(), DaemonError> {
    if dir.joining().join(COMMITTED).exists() { step(dir) } else { Ok(()) }
}

impl StateDir {
    /// The database of a running join.
    pub fn joining(&self) -> PathBuf {
        self.path("database.joining")
    }

    /// Records that the cluster may commit the join from now on.
    pub fn prepare(&self, prepared: &Prepared) -> Result<(), DaemonError> {
        self.drop_joining()?;
        let (dir, path) = (self.joining(), self.joining().join(PREPARED));
        self.set_owner(&dir, &prepared.owner)?;
        let text = serde_json::to_string(&prepared.contacts)
            .map_err(|cause| DaemonError::Unreadable { path: path.clone(), detail: cause.to_string() })?;
        durable::write(&path, &text, 0o600)
    }

    /// The join whose outcome is not known yet.
    pub fn prepared(&self) -> Result<Option<Prepared>, DaemonError> {
        let (dir, path) = (self.joining(), self.joining().join(PREPARED));
        let Some(text) = durable::read(&path)? else { return Ok(None) };
        let unreadable = |detail: String| DaemonError::Unreadable { path: path.clone(), detail };
        let contacts = decode::text(&text).map_err(|cause| unreadable(cause.to_string()))?;
        let missing = || unreadable("files beside it are missing".to_owned());
        let owner = self.owner(&dir)?.ok_or_else(missing)?;
        Ok(Some(Prepared { owner, contacts }))
    }

    /// Records that the cluster has committed the join: from now on this is a member in any case.
    pub fn commit(&self) -> Result<(), DaemonError> {
        durable::rename(&self.joining().join(PREPARED), &self.joining().join(COMMITTED))
    }

    /// Finishes a committed join, and removes leftovers.
    pub fn finish(&self) -> Result<(), DaemonError> {
        FINISH.iter().try_for_each(|step| step(self))
    }

    /// Drops a join that was not committed. The record of its progress is removed first.
    pub fn drop_joining(&self) -> Result<(), DaemonError> {
        durable::remove(&self.joining().join(PREPARED))?;
        durable::remove_tree(&self.joining())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use seedbed_model::MemberId;

    const ALONE: u64 = 1;
    const MEMBER: u64 = 7;

    fn owner(id: u64) -> DatabaseOwner {
        DatabaseOwner {
            id: MemberId(id),
            address: "a:1".to_owned(),
            name: Some("node".into()),
            listen: Config::default(),
        }
    }

    fn prepared() -> Prepared {
        Prepared {
            owner: owner(MEMBER),
            contacts: Contacts {
                name: "node".into(),
                listen: Config::from([("core.https_address", "a:1")]),
                members: Vec::new(),
            },
        }
    }

    fn alone(place: &Path) -> StateDir {
        let dir = StateDir::open(place).expect("a state directory");
        dir.set_owner(&dir.database(), &owner(ALONE)).expect("written");
        dir
    }

    /// What the next start finds.
    fn found(place: &Path) -> (u64, bool) {
        let dir = StateDir::open(place).expect("a state directory");
        let owner = dir.owner(&dir.database()).expect("readable").expect("a database");
        let prepared = dir.prepared().expect("readable").is_some();
        assert_eq!(dir.joining().exists(), prepared, "leftovers");
        (owner.id.0, prepared)
    }

    type TestStep = Box<dyn Fn(&StateDir)>;

    /// The steps of a whole join, each as durable as it is.
    fn join_steps() -> Vec<TestStep> {
        let joining = |name: &'static str| {
            Box::new(move |dir: &StateDir| durable::write(&dir.joining().join(name), name, 0o600).expect("written"))
        };
        let mut steps: Vec<TestStep> = vec![
            Box::new(|dir| durable::make_dir(&dir.joining()).expect("made")),
            Box::new(|dir| dir.set_owner(&dir.joining(), &owner(MEMBER)).expect("written")),
            Box::new(|dir| dir.prepare(&prepared()).expect("written")),
            joining("raft-log.db"),
            Box::new(|dir| dir.commit().expect("renamed")),
        ];
        for step in FINISH {
            steps.push(Box::new(move |dir| step(dir).expect("done")));
        }
        steps
    }

    #[test]
    fn a_join_that_stops_anywhere_is_dropped_asked_about_or_finished() {
        let alone_as_before = (ALONE, false);
        let to_be_asked = (ALONE, true);
        let member = (MEMBER, false);
        let steps = join_steps();
        for stopped_after in 0..=steps.len() {
            let place = tempfile::tempdir().expect("a directory");
            let dir = alone(place.path());
            steps.iter().take(stopped_after).for_each(|step| step(&dir));
            drop(dir);
            let wanted = match stopped_after {
                0..=2 => alone_as_before,
                3..=4 => to_be_asked,
                _ => member,
            };
            assert_eq!(found(place.path()), wanted, "stopped after {stopped_after} steps");
            assert_eq!(found(place.path()), wanted, "the second start, stopped after {stopped_after} steps");
        }
    }

    #[test]
    fn a_join_that_is_dropped_is_dropped_also_when_that_stops_in_the_middle() {
        for left in [&["member.json"][..], &[]] {
            let place = tempfile::tempdir().expect("a directory");
            let dir = alone(place.path());
            dir.prepare(&prepared()).expect("written");
            durable::remove(&dir.joining().join(PREPARED)).expect("removed");
            if left.is_empty() {
                durable::remove(&dir.joining().join("member.json")).expect("removed");
            }
            drop(dir);
            assert_eq!(found(place.path()), (ALONE, false), "left: {left:?}");
        }
    }

    #[test]
    fn what_was_prepared_is_read_back() {
        let place = tempfile::tempdir().expect("a directory");
        let dir = alone(place.path());
        dir.prepare(&prepared()).expect("written");
        assert_eq!(dir.prepared().expect("readable"), Some(prepared()));
    }

    #[test]
    fn leaving_that_stops_in_the_middle_leaves_no_half_database() {
        let place = tempfile::tempdir().expect("a directory");
        let dir = alone(place.path());
        durable::rename(&dir.database(), &dir.dropped()).expect("renamed");
        durable::remove(&dir.dropped().join("member.json")).expect("removed");
        drop(dir);
        let dir = StateDir::open(place.path()).expect("a state directory");
        assert!(!dir.database().exists() && !dir.dropped().exists());
    }
}
