//! The keys of buckets. A manifest has their credentials under `config`, where references and masking work.

use serde_json::{Map, Value};

use seedbed_kinds::Resource as _;
use seedbed_kinds::bucket_key::BucketKey;
use seedbed_kinds::storage_bucket::StorageBucket;
use seedbed_model::{ClusterState, Key, Spec};

/// Each key of `config` with its field in the API.
const CREDENTIALS: [(&str, &str); 2] = [("access_key", "access-key"), ("secret", "secret-key")];

/// The key that a server creates together with each bucket.
pub const FIRST: &str = "admin";

pub fn from_answer(answer: &mut Value) {
    let Some(fields) = answer.as_object_mut() else { return };
    let mut config = Map::new();
    for (name, field) in CREDENTIALS {
        config.extend(fields.remove(field).map(|value| (name.to_owned(), value)));
    }
    fields.insert("config".to_owned(), config.into());
}

pub fn for_request(body: &mut Spec) {
    let config = body.config();
    body.0.remove("config");
    for (name, field) in CREDENTIALS {
        body.0.extend(config.value(name).map(|value| (field.to_owned(), value.into())));
    }
}

/// How a key names a bucket: `data/photos`.
pub fn parent_name(bucket: &Key) -> String {
    let (pool, name) = crate::paths::names(bucket);
    format!("{pool}/{name}")
}

/// The buckets that a key may belong to: one, unless several members have one of the name. None for other kinds.
pub fn buckets<'a>(key: &Key, state: &'a ClusterState) -> Vec<&'a Key> {
    let Some(named) = BucketKey::bucket_of(key) else { return Vec::new() };
    let all = state.of_kind(StorageBucket::KIND).map(|bucket| &bucket.key);
    all.filter(|bucket| bucket.unlocated() == named).collect()
}

/// The key under which requests reach an object. Those for a bucket's key go to the member of the bucket.
pub fn routed(key: &Key, state: &ClusterState) -> Key {
    match buckets(key, state).first() {
        Some(bucket) => Key { location: bucket.location.clone(), ..key.clone() },
        None => key.clone(),
    }
}
