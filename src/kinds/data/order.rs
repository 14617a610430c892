//! The orders of the log for files that an object gives up. Only the check of losses writes them.

use serde::{Deserialize, Serialize};

use super::root_image::EarlierImage;
use seedbed_model::{Key, Object, Revision};

/// What a member does with such files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DataFate {
    /// It sets them aside, as a record of kept data says.
    Keep,
    /// It destroys them.
    Destroy,
}

/// The order for the files that a request replaces. It stands in the spec, because the request outlasts renames and failovers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OverwriteOrder {
    /// The request.
    pub request: Revision,
    /// The order.
    pub fate: DataFate,
    /// The images that a root has until this request and the open ones before it are fulfilled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_images: Vec<EarlierImage>,
    /// Whether the request was cancelled, and the member has yet to find out whether it had fulfilled it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cancelled: bool,
}

/// The order for the files of a deleted object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionOrder {
    /// The object.
    pub key: Key,
    /// Tells it from others of that key.
    pub uid: Revision,
    /// The order.
    pub fate: DataFate,
}

/// The record with the orders of one entry. A later entry with deletions drops it once its objects are gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionOrders {
    /// The orders.
    pub orders: Vec<DeletionOrder>,
}

impl DeletionOrders {
    /// The kind of these records.
    pub const KIND: &'static str = "deletion-orders";

    /// The orders in a record; none for any other object, or if it cannot be read.
    pub fn of(record: &Object) -> Vec<DeletionOrder> {
        if record.key.kind.as_str() != Self::KIND {
            return Vec::new();
        }
        record.spec.read::<Self>().unwrap_or_default().orders
    }
}
