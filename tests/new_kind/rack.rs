//! A kind that is only a record: where the disks of a pool stand.

use schemars::JsonSchema;
use seedbed_kinds::{KindNames, Need, Resource, lenient};
use seedbed_model::{Key, PlacementPolicy};
use serde::{Deserialize, Serialize};

pub struct Rack;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "rack")]
pub struct RackSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    description: String,
    /// The storage pool whose disks stand here.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pool: String,
}

impl Resource for Rack {
    type Spec = RackSpec;

    const WORDS: KindNames =
        KindNames { kind: "rack", section: "racks", collection: "racks", noun: "rack", spoken: "rack" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const NAMES: &'static [&'static str] = &["storage-pool"];

    fn needs(&self, _: &Key, spec: &RackSpec) -> Vec<Need> {
        let pool = Some(&spec.pool).filter(|pool| !pool.is_empty());
        pool.map(|pool| Need::required(Key::new("storage-pool", pool), &["pool"])).into_iter().collect()
    }
}
