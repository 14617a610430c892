//! Freshness: how old a member's copy of the state is. Every read carries it, so that no client takes old data for
//! current data.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::name::MemberName;
use super::number::Timestamp;

/// How long a copy may be unconfirmed, or a member silent, in milliseconds, before it counts as outdated or
/// unreachable. Heartbeats are sent several times a second, and an election takes about a second.
pub const SILENT_MS_MAX: u64 = 1_500;

/// The reason why a member does not know the current state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum StaleReason {
    /// A leader: the member is a follower and receives no heartbeats.
    Leader,
    /// A quorum: the member is the leader and does not reach most voters.
    Quorum,
    /// Entries: the member receives heartbeats, but not the entries of the leader.
    Entries,
    /// A working store: the member's store has failed.
    Store,
}

/// A member whose copy is outdated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Outdated {
    /// The member.
    pub member: MemberName,
    /// The reason.
    pub lack: StaleReason,
    /// The age of the copy in milliseconds: the time since it was last confirmed, or since the member started.
    pub age_ms: u64,
    /// When the copy was last confirmed, by the member's own clock; `None` when that was before the member started.
    pub as_of: Option<Timestamp>,
    /// The voting members, as far as the member knows.
    pub voters: Vec<MemberName>,
}

impl Outdated {
    /// What has to happen for the copy to become current. The sentence is complete without the HTTP header that carries
    /// the age.
    pub fn remedy(&self) -> String {
        let voters: Vec<&str> = self.voters.iter().map(MemberName::as_str).collect();
        match (self.lack, voters.as_slice()) {
            (StaleReason::Store, _) => format!("the daemon of {} must be started again", self.member),
            (StaleReason::Entries, _) => {
                format!("{} catches up by itself, or its daemon must be started again", self.member)
            }
            (StaleReason::Leader | StaleReason::Quorum, []) => "most voters must be up and reach each other".to_owned(),
            (StaleReason::Leader | StaleReason::Quorum, [only]) => {
                format!("the only voter must be up and be reached: {only}")
            }
            (StaleReason::Leader | StaleReason::Quorum, several) => {
                let needed = several.len() / 2 + 1;
                format!("{needed} of the voters must be up and reach each other: {}", several.join(", "))
            }
        }
    }
}

/// The reason without the age, as the message of a member states it.
impl fmt::Display for Outdated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { member, lack, as_of, .. } = self;
        match (lack, as_of) {
            (StaleReason::Leader, Some(_)) => write!(f, "{member} has not heard from a leader"),
            (StaleReason::Leader, None) => write!(f, "{member} has started, and has not heard from a leader yet"),
            (StaleReason::Quorum, _) => write!(f, "{member} is the leader, but has not heard from most voters"),
            (StaleReason::Entries, Some(_)) => {
                write!(f, "{member} is connected to the leader, but lacks some of its entries")
            }
            (StaleReason::Entries, None) => write!(f, "{member} has started and catches up with the leader"),
            (StaleReason::Store, _) => write!(f, "the store of {member} has stopped"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_must_happen_counts_the_voters() {
        let lonely = |voters: &[&str]| Outdated {
            member: "node3".into(),
            lack: StaleReason::Leader,
            age_ms: 67_000,
            as_of: Some(Timestamp(0)),
            voters: voters.iter().map(|name| MemberName::from(*name)).collect(),
        };
        assert_eq!(lonely(&["node1"]).remedy(), "the only voter must be up and be reached: node1");
        assert_eq!(
            lonely(&["node1", "node2", "node3"]).remedy(),
            "2 of the voters must be up and reach each other: node1, node2, node3"
        );
        assert_eq!(lonely(&[]).to_string(), "node3 has not heard from a leader");
    }
}
