//! Liveness: which members the leader reaches. It is never stored, because that would cost a write per heartbeat.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::health::MemberConditions;
use super::log_fault::LogFault;
use super::name::MemberName;
use super::number::{MemberId, Term, Timestamp};
use crate::CollectMap as _;

/// When each member was last heard from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Liveness {
    /// When the table was made.
    pub at: Timestamp,
    /// One entry per member.
    pub members: BTreeMap<MemberName, LastSeen>,
}

/// When one member was last heard from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LastSeen {
    /// The time of the last acknowledged heartbeat.
    pub heard: Timestamp,
    /// Whether the member is reachable. The limit is [`SILENT_MS_MAX`](super::SILENT_MS_MAX), not the 20 s of
    /// `cluster.offline_threshold`, because a change of all members must not wait that long.
    pub reachable: bool,
}

/// The leader's view of the members, as it sends it to the followers. It holds durations, so that clocks of two members
/// are never compared.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LivenessReport {
    /// When the report was made, by the leader's clock. Followers use it as their reference.
    pub at: Timestamp,
    /// The leader's term.
    pub term: Term,
    /// How long the leader had led by then, in milliseconds. It orders the reports of one term.
    pub leading_ms: u64,
    /// One entry per member.
    pub members: BTreeMap<MemberName, MemberLiveness>,
    /// The members whose logs have a problem.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub faults: BTreeMap<MemberName, LogFault>,
    /// The last committed entry that each member has confirmed. A new leader needs it to notice a member whose disk was
    /// restored from an old copy.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub confirmed: BTreeMap<MemberId, u64>,
    /// The last heartbeat of each silent member. It is fixed once, so that all members show the same time.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub silent_since: BTreeMap<MemberName, Timestamp>,
    /// The conditions of the machines.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub conditions: MemberConditions,
}

/// One member's liveness at the time of the report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberLiveness {
    /// How long the member had been silent, in milliseconds.
    pub silent_ms: u64,
    /// See [`LastSeen::reachable`].
    pub reachable: bool,
}

impl Liveness {
    /// Whether a member is reachable. An unknown member is not.
    pub fn is_reachable(&self, member: &MemberName) -> bool {
        self.members.get(member).is_some_and(|seen| seen.reachable)
    }

    /// How long a member has been silent, in milliseconds; `None` for an unknown member.
    pub fn silent_ms(&self, member: &MemberName) -> Option<u64> {
        self.members.get(member).map(|seen| self.at.since_ms(seen.heard))
    }

    /// The table of a member that lost the connection to the leader `age_ms` ago: it counts only itself as reachable.
    #[must_use]
    pub fn lost(mut self, me: &MemberName, age_ms: u64) -> Self {
        let then = earlier(self.at, age_ms);
        for (_, seen) in self.members.iter_mut().filter(|(name, _)| *name != me) {
            *seen = LastSeen { heard: seen.heard.min(then), reachable: false };
        }
        self
    }
}

impl LivenessReport {
    /// Whether this report is newer than `other`.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        (self.term, self.leading_ms) > (other.term, other.leading_ms)
    }

    /// Takes over what lasts from the report before: the conditions, and since when members are silent.
    pub fn continue_from(&mut self, before: &Self) {
        self.conditions = before.conditions.clone();
        // Those of a removed member must not pass to its replacement.
        self.conditions.retain(|name, _| self.members.contains_key(name));
        for (name, seen) in self.members.iter().filter(|(_, seen)| !seen.reachable) {
            let since = before.silent_since.get(name).copied().unwrap_or(earlier(self.at, seen.silent_ms));
            self.silent_since.insert(name.clone(), since);
        }
    }

    /// The liveness now, derived from a report of this age. The leader reports every change at once, so silent members
    /// have been silent since, and the others have been reachable.
    pub fn now(&self, now: Timestamp, age_ms: u64) -> Liveness {
        let seen = |seen: &MemberLiveness| {
            let silent_ms = if seen.reachable { 0 } else { seen.silent_ms.saturating_add(age_ms) };
            LastSeen { heard: earlier(now, silent_ms), reachable: seen.reachable }
        };
        Liveness { at: now, members: self.members.iter().map(|(name, it)| (name.clone(), seen(it))).collect_map() }
    }
}

fn earlier(at: Timestamp, ms: u64) -> Timestamp {
    Timestamp(at.0.saturating_sub_unsigned(ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn roll(term: u64, leading_ms: u64) -> LivenessReport {
        let members = [("node1", 200, true), ("node2", 30_000, false)];
        let seen =
            |(name, silent_ms, reachable): (&str, u64, bool)| (name.into(), MemberLiveness { silent_ms, reachable });
        LivenessReport {
            at: Timestamp(0),
            term: Term(term),
            leading_ms,
            members: members.map(seen).into(),
            ..LivenessReport::default()
        }
    }

    #[test]
    fn of_two_rolls_the_later_counts_whatever_the_clocks_of_their_leaders_say() {
        assert!(roll(2, 500).is_newer_than(&roll(2, 100)));
        assert!(roll(3, 0).is_newer_than(&roll(2, 900_000)));
        assert!(!roll(2, 500).is_newer_than(&roll(2, 500)));
    }

    #[test]
    fn silence_goes_on_while_nobody_tells_otherwise() {
        let table = roll(1, 0).now(Timestamp(100_000), 7_000);
        assert_eq!((table.silent_ms(&"node1".into()), table.silent_ms(&"node2".into())), (Some(0), Some(37_000)));
        let lost = table.lost(&"node3".into(), 5_000);
        assert_eq!((lost.silent_ms(&"node1".into()), lost.silent_ms(&"node2".into())), (Some(5_000), Some(37_000)));
        assert!(!lost.is_reachable(&"node1".into()));
    }
}
