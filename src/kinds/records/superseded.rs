//! The records that only earlier releases have written. A migration reads them once, and forgets them.

use serde::{Deserialize, Serialize};

use super::confirmation::AppliedObject;
use seedbed_model::{Key, Object, Revision};

/// The objects as an unconfirmed apply below level 3 wrote them. Contains values, secrets included.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AppliedObjects {
    /// The changed objects.
    pub objects: Vec<AppliedObject>,
}

impl AppliedObjects {
    /// The kind of this record.
    pub const KIND: &str = "confirmation-written";

    /// The key of the single record.
    pub fn key() -> Key {
        Key::new(Self::KIND, "pending")
    }
}

/// The public images and open metrics of versions 0.1.0 and 0.2.0 that no administrator has confirmed.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct PublicAccessReview {
    objects: Vec<UnconfirmedObject>,
}

#[derive(Debug, Deserialize)]
struct UnconfirmedObject {
    key: Key,
    /// Distinguishes it from an image that is imported again.
    uid: Revision,
    /// Whether it was served without a certificate meanwhile.
    open: bool,
}

impl PublicAccessReview {
    /// The kind of this record.
    pub const KIND: &str = "public-access";

    /// The key of the single record.
    pub fn key() -> Key {
        Key::new(Self::KIND, "unconfirmed")
    }

    /// Whether an object needed a certificate, whatever it says itself.
    pub fn keeps_closed(&self, object: &Object) -> bool {
        self.objects.iter().any(|listed| !listed.open && listed.key == object.key && listed.uid == object.uid)
    }
}
