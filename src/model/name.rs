//! Types for names, so that the compiler notices swapped arguments.

use std::borrow::Borrow;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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

    /// What a command in a hint needs at its end to mean this project: ` --project shop`, or nothing.
    #[doc(hidden)]
    pub fn option(&self) -> String {
        if self.is_default() { String::new() } else { format!(" --project {self}") }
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
