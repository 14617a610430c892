//! The revisions that recoveries have skipped. Hosts mark what they make with revisions, so what has one of these was made
//! in a history that the database no longer knows. Nobody has asked to delete it.

use serde::Deserialize as _;
use serde_json::json;

use crate::objects::records;
use crate::replica::Replica;
use seedbed_host::{ForgottenSnapshots, HostError};
use seedbed_kinds::records::RECOVERY;
use seedbed_model::{Change, ClusterState, CollectMap as _, Key, Object, ReasonCode, Revision, Spec};
use seedbed_store::{Store, StoreError};

const FIELD: &str = "ranges";

/// For each recovery the revision that it began with, and the one that it made.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LostRevisions(Vec<(Revision, Revision)>);

impl LostRevisions {
    /// Those of a store.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn read(store: &Store) -> Result<Self, StoreError> {
        Ok(Self::of(store.get(&Self::key())?.as_ref()))
    }

    fn key() -> Key {
        Key::new(RECOVERY, "lost-revisions")
    }

    fn of(record: Option<&Object>) -> Self {
        let read = record.and_then(|it| Vec::<(Revision, Revision)>::deserialize(it.spec.0.get(FIELD)?).ok());
        Self(read.unwrap_or_default())
    }

    /// The change that notes a recovery which has made `state` of the revision `from`.
    pub fn add(state: &ClusterState, from: Revision) -> Change {
        let Self(mut all) = Self::of(state.get(&Self::key()));
        all.push((from, state.revision));
        records::record(Self::key(), Spec([(FIELD.to_owned(), json!(all))].into_iter().collect_map()))
    }

    /// The revision of the last recovery, if there was one.
    pub fn last_recovery(&self) -> Option<Revision> {
        self.0.last().map(|(_, to)| *to)
    }

    /// Whether a request that was decided on this revision is forgotten.
    pub fn contains(&self, revision: Revision) -> bool {
        self.0.iter().any(|(from, to)| (*from..*to).contains(&revision))
    }
}

/// The name of a snapshot on a host is the revision of its request.
impl ForgottenSnapshots for Replica {
    fn exclude_from(&self, snapshots: &mut Vec<String>) -> Result<(), HostError> {
        let unreadable = |cause| HostError::transient("list the snapshots", ReasonCode::Unreadable, cause);
        let lost = LostRevisions::read(&self.store()).map_err(unreadable)?;
        snapshots.retain(|name| !name.parse().is_ok_and(|request| lost.contains(Revision(request))));
        Ok(())
    }
}
