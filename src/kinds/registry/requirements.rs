//! What a member must have to be chosen for an object.

use std::collections::BTreeSet;

use seedbed_model::MemberName;

/// Requirements of an object on its member. What is `None` may be anything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Requirements {
    /// The processor that it is made for: `x86_64`.
    pub architecture: Option<String>,
    /// The group of members that it is to be in.
    pub group: Option<String>,
    /// The groups of members that its project may use.
    pub allowed_groups: Option<BTreeSet<String>>,
    /// The members that have the volumes which it uses.
    pub with_volumes: Option<BTreeSet<MemberName>>,
}
