//! The revisions that recoveries have skipped. Hosts mark what they make with revisions, so what has one of these was made
//! in a history that the database no longer knows. Nobody has asked to delete it.

use serde::Deserialize as _;
use serde_json::json;

use crate::model::{Key, Revision, Spec};
use crate::store::{Store, StoreError};

/// The field in the record of the member list.
const FIELD: &str = "lost_revisions";

/// For each recovery the revision that it began with, and the one that it made.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LostRevisions(Vec<(Revision, Revision)>);

impl LostRevisions {
    /// Those of a store.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn read(store: &Store) -> Result<Self, StoreError> {
        Ok(store.get(&Key::membership())?.map(|record| Self::of(&record.spec)).unwrap_or_default())
    }

    fn of(membership: &Spec) -> Self {
        let read = membership.0.get(FIELD).and_then(|all| Vec::<(Revision, Revision)>::deserialize(all).ok());
        Self(read.unwrap_or_default())
    }

    /// Notes a recovery in the record of the member list.
    pub fn add(membership: &mut Spec, from: Revision, to: Revision) {
        let Self(mut all) = Self::of(membership);
        all.push((from, to));
        membership.0.insert(FIELD.to_owned(), json!(all));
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
