//! Fields in the form of release bc97785, which are sent or accepted beside today's.

use std::collections::BTreeMap;

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use seedbed_model::{Object, PlacementPolicy, decode};

#[derive(Serialize)]
struct WithRollout<'a> {
    #[serde(flatten)]
    object: &'a Object,
    rollout: &'static str,
}

/// Writes objects with `rollout` beside `placement_policy`.
pub(super) fn with_rollout<S: Serializer>(objects: &[Object], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(objects.iter().map(|object| {
        let rollout = match object.placement_policy {
            PlacementPolicy::Record => "RecordOnly",
            PlacementPolicy::Everywhere => "EveryMember",
            PlacementPolicy::One | PlacementPolicy::Fixed | PlacementPolicy::Replicas(_) => "PlacedMembers",
        };
        WithRollout { object, rollout }
    }))
}

/// Reads members from a list, or from a map by their names.
pub(super) fn members<'de, D: Deserializer<'de>, T: DeserializeOwned>(deserializer: D) -> Result<Vec<T>, D::Error> {
    let mut given = Value::deserialize(deserializer)?;
    if given.is_object() {
        let by_name: BTreeMap<String, Map<String, Value>> = decode::value(&given).map_err(D::Error::custom)?;
        let named = by_name.into_iter().map(|(name, mut member)| {
            member.insert("name".to_owned(), name.into());
            member
        });
        given = named.collect();
    }
    decode::value(&given).map_err(D::Error::custom)
}
