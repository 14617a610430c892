//! What the planner has written into a plan, and the values in it that no server gets.

use std::collections::BTreeMap;

use crate::info::Info;
use seedbed_kinds::project::Project;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{Change, CollectMap as _, Command, Key, Timestamp};
use seedbed_plan::{FieldChange, Plan};

/// The value with which a server chooses a subnet.
pub const AUTO: &str = "auto";

/// What a plan stores, by the keys of the objects.
pub fn writes(plan: &Plan) -> BTreeMap<Key, Change> {
    let Command::Write(entry) = plan.write(String::new(), Timestamp::default(), String::new()) else {
        return BTreeMap::new();
    };
    let key_of = |change: &Change| match change {
        Change::Put(put) => Some(put.key.clone()),
        Change::Delete { key } | Change::Forget { key } => Some(key.clone()),
        Change::ForgetMember { .. } | Change::Remember { .. } | Change::RenameMember { .. } => None,
    };
    entry.changes.into_iter().filter_map(|it| Some((key_of(&it)?, it))).collect_map()
}

/// The feature that the planner gives every project, if this object is a project and the server lacks the feature. The state has
/// it, so that it is never a change. Plans, calls and exports do not.
pub fn virtual_feature(key: &Key, info: &Info) -> Option<&'static str> {
    (key.kind.as_str() == Project::KIND && !info.extensions.contains("storage_buckets"))
        .then_some("features.storage.buckets")
}

/// The key and value that make the server choose, for a subnet that the planner has chosen.
pub fn chosen_subnet<'a>(key: &Key, field: &'a FieldChange) -> Option<(&'a str, &'static str)> {
    let name = field.path.config_key().filter(|_| field.computed)?;
    (kinds::of(key)?.handling().subnets.contains(&name) || name == kinds::network::FAN_UNDERLAY).then_some((name, AUTO))
}
