//! Types for counters and times.

use std::fmt;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

macro_rules! number {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
        )]
        #[serde(transparent)]
        pub struct $name(pub u64);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    };
}

number! {
    /// The generation of an object: 1 when it is created, and one more with each change. Reports name the generation
    /// that they are about.
    Generation
}
number! {
    /// The index of a Raft log entry: the version of the whole state.
    Revision
}
number! {
    /// The term of a Raft leader.
    Term
}
number! {
    /// A member's Raft identity. It is never reused after the member has left.
    MemberId
}

number! {
    /// What a member can read of the log, and what applying it does: members of different versions share the lowest one that
    /// all of them speak. At one level a command means the same for ever; what means something else gets a new level.
    Level
}

impl Level {
    /// What this program speaks. It reads and applies the entries of all earlier levels, too.
    pub const NEWEST: Self = Self(4);

    /// The lowest level that runs. Below it, a member only takes part in Raft and keeps its instances up.
    pub const FLOOR: Self = Self(4);

    /// The first level.
    pub const OLDEST: Self = Self(1);
}

impl Revision {
    /// Whether this is 0, which stands for no entry.
    pub fn is_zero(&self) -> bool {
        self.0 == 0
    }
}

impl Generation {
    /// The generation after this one.
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// One version of one object. The generation alone does not identify it, because an object that is created again starts
/// at generation 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Version {
    /// The object's [`uid`](super::Object::uid).
    pub uid: Revision,
    /// The object's [`generation`](super::Object::generation).
    pub generation: Generation,
}

/// A time in milliseconds since 1970-01-01 UTC, stamped by the proposer of a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Timestamp(pub i64);

impl Timestamp {
    /// Milliseconds from `earlier` to this moment; 0 when `earlier` is later.
    pub fn since_ms(self, earlier: Self) -> u64 {
        u64::try_from(self.0 - earlier.0).unwrap_or(0)
    }

    /// The time `time` after this one.
    #[must_use]
    pub fn after(self, time: Duration) -> Self {
        Self(self.0.saturating_add(i64::try_from(time.as_millis()).unwrap_or(i64::MAX)))
    }
}
