//! The settings that need a level of the cluster, because a member of an older release would ignore or reject them.

use crate::server::{MASK_ENVIRONMENT, STRICT_API};
use crate::source::STRICT_SYNC;
use seedbed_model::{Key, Level, Spec};

/// The kind, the configuration key, and the first level that has it.
const SETTINGS: [(&str, &str, Level); 3] =
    [("config", MASK_ENVIRONMENT, Level(2)), ("config", STRICT_API, Level(2)), ("source", STRICT_SYNC, Level(2))];

/// The configuration keys of an object that a cluster at `level` cannot store, each with the level that it needs.
pub fn unavailable(key: &Key, spec: &Spec, level: Level) -> impl Iterator<Item = (&'static str, Level)> {
    let newer = SETTINGS.into_iter().filter(move |(kind, _, needed)| *kind == key.kind.as_str() && *needed > level);
    newer.filter(|(_, name, _)| spec.config().value(name).is_some()).map(|(_, name, needed)| (name, needed))
}
