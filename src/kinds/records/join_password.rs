//! The `cluster_password` of a list of members. It admits each listed member once, and no client.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed_model::{Key, MemberName};

/// The record. When nobody is awaited, the hash only proves the cluster to a member that repeats its own join after a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JoinPassword {
    /// The Argon2id hash of the password.
    pub hash: String,
    /// The listed members that have not joined yet.
    pub awaited: BTreeSet<MemberName>,
}

impl JoinPassword {
    /// The name of the kind.
    pub const KIND: &str = "join-password";

    /// The key of the only one.
    pub fn key() -> Key {
        Key::new(Self::KIND, "members")
    }
}
