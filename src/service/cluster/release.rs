//! A release of the program, as far as other members have to know it.

use std::sync::OnceLock;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use seedbed_model::{Level, Spec};

static RUNNING: OnceLock<Release> = OnceLock::new();

/// A version with the levels that it works at.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    /// Such as `0.3.0`.
    pub version: String,
    /// The newest level that it speaks.
    pub level: Level,
    /// The lowest level of a cluster at which it can serve its API. Below, the member is blocked.
    pub level_min: Level,
}

impl Release {
    /// The release of this process.
    pub fn running() -> &'static Self {
        RUNNING.get_or_init(|| Self::serving_from(Level::FLOOR))
    }

    /// This program, blocked while its cluster is below `level_min`.
    pub fn serving_from(level_min: Level) -> Self {
        Self { version: env!("CARGO_PKG_VERSION").to_owned(), level: Level::NEWEST, level_min }
    }

    /// Makes this the release of the process, for another program that is built on this crate.
    ///
    /// # Errors
    /// Itself, when the release was read or declared before.
    pub fn declare(self) -> Result<(), Self> {
        RUNNING.set(self)
    }

    /// The release in a member's record. Fields are read by name, because a newer version may have written it.
    pub fn of(record: &Spec) -> Self {
        let level = |field: &str| record.0.get(field).and_then(Value::as_u64).map_or(Level::OLDEST, Level);
        Self { version: record.text("version").to_owned(), level: level("schema"), level_min: level("schema_min") }
    }

    /// Whether the record of a member says all about this release that matters in a cluster at the level `common`.
    pub fn is_in(&self, record: &Spec, common: Level) -> bool {
        let recorded = Self::of(record);
        recorded.version == self.version
            && recorded.level == self.level
            && recorded.level_min.max(common) == self.level_min.max(common)
    }

    /// Writes it into a member's record.
    pub fn write(&self, record: &mut Spec) {
        record.0.insert("version".to_owned(), self.version.clone().into());
        record.0.insert("schema".to_owned(), self.level.0.into());
        record.0.insert("schema_min".to_owned(), self.level_min.0.into());
    }
}
