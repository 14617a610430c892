//! Waves: the order in which members take up a change (a canary rollout). Members whose wave has not started keep the
//! previous content.
//!
//! The order is stored in the object itself. Each member decides from its own copy of the state whether it may act, and
//! all members come to the same result, so no coordinator is needed.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::config::Config;
use super::name::MemberName;
use super::number::Revision;
use super::spec::Spec;
use crate::CollectMap as _;

/// A request for a rollout in waves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Canary {
    /// The waves, such as `node1,25%`. Each is a member, several members as in `node1+node2`, a number of members, or a
    /// percentage of all members. A number at the end repeats until every member is included; after a member, all
    /// remaining members form one more wave.
    pub waves: String,
    /// How many members may fail before the rollout pauses.
    #[serde(default)]
    pub max_failures: usize,
}

/// The waves of a change that has not reached every member yet. They are removed when it has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Waves {
    /// The entry that started the rollout, the same for all objects that it changed; 0 in the command that starts it.
    #[serde(default, skip_serializing_if = "is_new")]
    pub id: Revision,
    /// The members of each wave. A member in no wave joined later and waits for no other member.
    pub order: Vec<Vec<MemberName>>,
    /// How many members may fail before the rollout pauses.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub max_failures: usize,
    /// The members whose wave has not started, with the content that they keep until then.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kept: BTreeMap<MemberName, KeptContent>,
}

/// The previous content of an object, for one member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeptContent {
    /// The spec; `None` when the object is new to the member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<Spec>,
    /// The member-specific keys.
    #[serde(default, skip_serializing_if = "has_none")]
    pub config: Config,
}

impl Waves {
    /// The wave of a member, counted from 0.
    pub fn wave_of(&self, member: &MemberName) -> Option<usize> {
        self.order.iter().position(|wave| wave.contains(member))
    }

    /// Starts the rollout with the entry `id`: every member outside the first wave keeps the content that `held`
    /// returns.
    #[must_use]
    pub fn begun(self, id: Revision, held: impl Fn(&MemberName) -> KeptContent) -> Self {
        let later = self.order.iter().skip(1).flatten();
        let kept = later.map(|member| (member.clone(), held(member))).collect_map();
        Self { id, kept, ..self }
    }

    /// Renames a member.
    pub fn rename(&mut self, from: &MemberName, to: &MemberName) {
        self.order.iter_mut().flatten().filter(|member| *member == from).for_each(|member| *member = to.clone());
        if let Some(kept) = self.kept.remove(from) {
            self.kept.insert(to.clone(), kept);
        }
    }
}

// serde passes references.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
fn is_new(id: &Revision) -> bool {
    *id == Revision(0)
}

fn has_none(config: &Config) -> bool {
    config.is_empty()
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
fn is_zero(count: &usize) -> bool {
    *count == 0
}
