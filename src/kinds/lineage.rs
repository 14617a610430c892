//! The lineage of an instance or a volume: the objects that had its data before renames and moves gave it another key.

use serde::{Deserialize, Serialize};
use serde_json::json;

use seedbed_model::{Key, Object, Revision, Spec};

/// The field of the stored spec. No manifest or request can write it.
pub const LINEAGE: &str = "lineage";

/// An earlier holder of the data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Predecessor {
    /// Its key.
    pub key: Key,
    /// Distinguishes it from other objects that had this key.
    pub uid: Revision,
}

/// The predecessors of a stored object, the oldest first.
pub fn of(object: &Object) -> Vec<Predecessor> {
    object.spec.0.get(LINEAGE).and_then(|all| Vec::deserialize(all).ok()).unwrap_or_default()
}

/// Whether an object is the one with this key and uid, or has its data. The member in a key may have been renamed since.
pub fn includes(object: &Object, key: &Key, uid: Revision) -> bool {
    through(object).iter().any(|it| it.uid == uid && it.key.unlocated() == key.unlocated())
}

/// Records in a spec that it takes over the data of `old`.
pub fn inherit(spec: &mut Spec, old: &Object) {
    spec.0.insert(LINEAGE.to_owned(), json!(through(old)));
}

fn through(object: &Object) -> Vec<Predecessor> {
    [of(object), vec![Predecessor { key: object.key.clone(), uid: object.uid }]].concat()
}
