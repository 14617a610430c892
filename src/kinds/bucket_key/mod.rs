//! The credentials of a storage bucket: `storage-bucket-key/data/photos/keys/app`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Need, Parent, Problem, Resource, Scope, UnknownFields, lenient};
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy};

const BUCKET: &str = "storage-bucket";
const PARENT: Parent = Parent { field: "bucket", separator: "/keys/" };

/// One key. Its `bucket` is written as POOL/NAME.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "storage-bucket-key")]
pub struct BucketKeySpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// What it may do.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    #[schemars(extend("enum" = ["admin", "read-only"], "default" = "read-only"))]
    pub role: String,
    /// The secrets `access_key` and `secret`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The kind.
pub struct BucketKey;

impl Resource for BucketKey {
    type Spec = BucketKeySpec;

    const WORDS: KindNames = KindNames {
        kind: "storage-bucket-key",
        section: "storage_bucket_keys",
        collection: "storage-bucket-keys",
        noun: "storage bucket key",
        spoken: "bucket key",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const SCOPE: Scope = Scope::Project { feature: "features.storage.buckets" };
    const NAMES: &'static [&'static str] = &[BUCKET];
    const HANDLING: Handling = Handling { parent: Some(PARENT), ..ONLY_ON_LXD };

    fn entities(&self, _: &BucketKeySpec) -> Vec<&'static str> {
        vec!["storage-bucket-key"]
    }

    fn check(&self, key: &Key, _: &BucketKeySpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = only_on_lxd(key);
        if Self::bucket_of(key).is_none() {
            problems.push(Problem::in_value(Code::InvalidName, &[PARENT.field], "write the bucket as POOL/NAME"));
        }
        problems
    }

    // The reference names no member, so only the plan for a server can follow it.
    fn needs(&self, key: &Key, _: &BucketKeySpec) -> Vec<Need> {
        Vec::from_iter(Self::bucket_of(key).map(|bucket| Need::if_managed(bucket, &[PARENT.field])))
    }
}

impl BucketKey {
    /// The bucket of a key, without its member; `None` for objects of other kinds.
    pub fn bucket_of(key: &Key) -> Option<Key> {
        let (bucket, _) = key.name.rsplit_once(PARENT.separator).filter(|_| key.kind.as_str() == Self::KIND)?;
        let (pool, name) = bucket.split_once('/').filter(|(_, name)| !name.contains('/'))?;
        let separator = crate::find(BUCKET)?.handling().parent?.separator;
        Some(Key::in_project(BUCKET, &key.project, &[pool, separator, name].concat()))
    }
}
