//! Storage buckets: S3 storage in a pool. In a local pool, a bucket belongs to one member.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Need, Parent, Problem, Prune, Resource, Scope, UnknownFields, lenient};
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy};

const PARENT: Parent = Parent { field: "pool", separator: "/buckets/" };

/// One bucket.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "storage-bucket")]
pub struct StorageBucketSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// `size`, and `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The kind.
pub struct StorageBucket;

impl Resource for StorageBucket {
    type Spec = StorageBucketSpec;

    const WORDS: KindNames = KindNames {
        kind: "storage-bucket",
        section: "storage_buckets",
        collection: "storage-buckets",
        noun: "storage bucket",
        spoken: "storage bucket",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Fixed;
    const SCOPE: Scope = Scope::Project { feature: "features.storage.buckets" };
    const NAMES: &'static [&'static str] = &["storage-pool"];
    const HANDLING: Handling = Handling { parent: Some(PARENT), prune: Prune::UntilMade, moves: false, ..ONLY_ON_LXD };

    fn entities(&self, _: &StorageBucketSpec) -> Vec<&'static str> {
        // In a local pool a bucket is a volume, and gets the pool's defaults for those.
        vec!["storage-bucket", "storage-volume-btrfs", "storage-volume-dir", "storage-volume-lvm", "storage-volume-zfs"]
    }

    fn check(&self, key: &Key, _: &StorageBucketSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = only_on_lxd(key);
        if key.name.rsplit_once(PARENT.separator).is_some_and(|(_, name)| !is_bucket_name(name)) {
            let text = "a bucket's name has 3 to 63 lower-case letters, digits, dots or hyphens, and begins with a letter or digit";
            problems.push(Problem::in_value(Code::InvalidName, &["name"], text));
        }
        problems
    }

    fn needs(&self, key: &Key, _: &StorageBucketSpec) -> Vec<Need> {
        PARENT.need(key, "storage-pool").into_iter().collect()
    }
}

fn is_bucket_name(name: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    (3..=63).contains(&name.len())
        && name.starts_with(is_plain)
        && name.chars().all(|letter| is_plain(letter) || ['.', '-'].contains(&letter))
}
