//! What the stored specs of instances and volumes say about their data.

use serde::{Deserialize, Serialize};

use seedbed_model::{Key, Revision, Spec};

/// The field of the stored spec with the [predecessors](Predecessor). No manifest or request can write it.
pub const LINEAGE: &str = "lineage";

/// The field of the stored spec with the latest request for kept data. No manifest or request can write it.
pub const FROM_KEPT: &str = "from_kept";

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
