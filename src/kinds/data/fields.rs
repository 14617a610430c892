//! The names of the stored fields of a [`DataState`](super::DataState). No manifest or request can write them.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use seedbed_model::{Key, Revision, Spec};

pub(super) const LINEAGE: &str = "lineage";
pub(super) const IDENTITY: &str = "identity";
pub(super) const ORIGIN: &str = "origin";
pub(super) const TRANSFER: &str = "transfer";
pub(super) const TAKEOVER: &str = "takeover";
pub(super) const FROM_BACKUP: &str = "from_backup";
pub(super) const FROM_KEPT: &str = "from_kept";
pub(super) const RESTORE: &str = "restore";
pub(super) const DISPOSAL: &str = "disposal";

pub(super) const ALL: [&str; 9] =
    [LINEAGE, IDENTITY, ORIGIN, TRANSFER, TAKEOVER, FROM_BACKUP, FROM_KEPT, RESTORE, DISPOSAL];

/// The path under which a plan names the kept data that an object gets.
pub const KEPT_DATA_PATH: &str = FROM_KEPT;

/// An earlier holder of the data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Predecessor {
    /// Its key.
    pub key: Key,
    /// Distinguishes it from other objects that had this key.
    pub uid: Revision,
}

impl Predecessor {
    /// The first one of the object with this spec.
    pub(crate) fn first(spec: &Spec) -> Option<Self> {
        Self::deserialize(spec.0.get(LINEAGE)?.get(0)?).ok()
    }
}

/// Whether a field of a spec asks a member to fetch files. Plans compare it, and do not show it.
pub fn is_request_field(field: &str) -> bool {
    [ORIGIN, TRANSFER].contains(&field)
}

/// Whether a field of a spec is one of the others, which plans never compare.
pub fn is_hidden_field(field: &str) -> bool {
    ALL.contains(&field) && !is_request_field(field)
}

/// The value of a field; `None` if it is missing or cannot be read.
pub(super) fn read<'a, T: Deserialize<'a>>(spec: &'a Spec, field: &str) -> Option<T> {
    T::deserialize(spec.0.get(field)?).ok()
}

/// The stored form of the instance that a copy replaces, below level 3.
pub(crate) fn replaced_instance(spec: &Spec) -> Option<&Value> {
    spec.0.get(IDENTITY)?.get("replaces")
}

/// The latest request in a spec that replaces the files of its object.
pub fn last_overwrite(spec: &Spec) -> Option<Revision> {
    let request = |holder: Option<&Value>| holder?.get("request")?.as_u64().map(Revision);
    let of_kept = spec.0.get(FROM_KEPT).and_then(|kept| kept.pointer("/usage/overwrite"));
    request(spec.0.get(RESTORE)).max(request(spec.0.get(FROM_BACKUP))).max(request(of_kept))
}
