//! Types for names, so that the compiler notices swapped arguments.

use std::borrow::Borrow;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{ShellWords, words};

macro_rules! name {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
        #[serde(transparent)]
        pub struct $name(pub String);

        impl $name {
            /// The name as text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&self.0)
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                Self(text.to_owned())
            }
        }

        impl From<String> for $name {
            fn from(text: String) -> Self {
                Self(text)
            }
        }

        impl Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }
    };
}

name! {
    /// The name of a cluster member, as in `cluster.server_name`.
    MemberName
}
name! {
    /// The name of a project. Objects of kinds without projects are stored under `default`.
    ProjectName
}
name! {
    /// The name of a resource kind in keys and commands: `storage-pool`, `network`, `profile`.
    KindName
}

impl MemberName {
    /// The name under which manifests declare defaults for every member. No member can have it.
    pub const EVERY: &'static str = "*";

    /// Whether this is the name for every member.
    pub fn is_every(&self) -> bool {
        self.0 == Self::EVERY
    }
}

impl ProjectName {
    /// The project that always exists.
    pub const DEFAULT: &'static str = "default";

    /// Whether this is the project that always exists.
    pub fn is_default(&self) -> bool {
        self.0 == Self::DEFAULT
    }

    /// What a command in a hint needs to mean this project: `--project shop`, or nothing.
    pub fn option_words(&self) -> ShellWords {
        if self.is_default() { ShellWords::default() } else { words!("--project {}", self) }
    }
}

/// What names are sorted by on screens, so that `node2` comes before `node10`: runs of letters, with the number after each.
pub fn natural_order(mut rest: &str) -> Vec<(String, Option<u128>)> {
    let mut runs = Vec::new();
    while !rest.is_empty() {
        let (letters, after) = rest.split_at(rest.find(|c: char| c.is_ascii_digit()).unwrap_or(rest.len()));
        let (digits, after) = after.split_at(after.find(|c: char| !c.is_ascii_digit()).unwrap_or(after.len()));
        runs.push((letters.to_lowercase(), digits.parse().ok()));
        rest = after;
    }
    runs
}

/// Names members in a line: all of a few, and otherwise the first ones with the number of the others.
pub fn some_members<'a>(members: impl IntoIterator<Item = &'a MemberName>) -> String {
    const NAMED_MAX: usize = 8;
    let mut names: Vec<&str> = members.into_iter().map(MemberName::as_str).collect();
    names.sort_by_cached_key(|name| natural_order(name));
    match names.len() {
        ..=NAMED_MAX => names.join(", "),
        all => format!("{} and {} more", names[..NAMED_MAX / 2].join(", "), all - NAMED_MAX / 2),
    }
}

/// The empty name, for a member without a name yet.
impl Default for MemberName {
    fn default() -> Self {
        Self(String::new())
    }
}

impl Default for ProjectName {
    fn default() -> Self {
        Self(Self::DEFAULT.to_owned())
    }
}
