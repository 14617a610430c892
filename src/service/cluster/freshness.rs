//! Freshness and liveness: the age of this member's replica, and the members that are online. Both are computed on
//! demand.

use std::collections::{BTreeMap, BTreeSet};

use super::configuration::offline_after_ms;
use crate::replica::{HeardReport, Replica};
use seedbed_api::ApiError;
use seedbed_kinds::member::id_of;
use seedbed_model::{
    CollectMap as _, Key, LastSeen, Liveness, LivenessReport, LogFault, MemberConditions, MemberId, MemberName,
    Outdated, SILENT_MS_MAX, StaleReason, Timestamp, millis, suggest,
};
use seedbed_store::{Freshness, Role};

impl Replica {
    /// Accepts a leader's liveness report unless a newer one is known. Returns whether it was accepted.
    pub fn accept_liveness(&self, report: LivenessReport) -> bool {
        self.store().remember_confirmed(&report.confirmed);
        self.liveness_report.send_if_modified(|last| {
            let is_newer = report.is_newer_than(&last.report);
            if is_newer {
                *last = HeardReport::now(report);
            }
            is_newer
        })
    }

    /// The liveness of all members as far as this member can know it.
    pub fn liveness(&self) -> Liveness {
        let last = self.liveness_report.borrow().clone();
        let mut table = last.report.now(self.now(), millis(last.at.elapsed()));
        if table.members.values().any(|seen| !seen.reachable) {
            self.update_from_heartbeats(&mut table);
        }
        match self.outdated() {
            // A leader receives heartbeats itself, also without a quorum.
            None | Some(Outdated { lack: StaleReason::Quorum, .. }) => table,
            Some(Outdated { member, age_ms, .. }) => table.lost(&member, age_ms),
        }
    }

    /// The members that have been silent for `cluster.offline_threshold`. Empty without a leader.
    pub fn offline_members(&self) -> BTreeSet<MemberName> {
        let Liveness { at, mut members } = self.liveness();
        members.retain(|_, seen| !seen.reachable);
        if members.is_empty() || self.outdated().is_some() {
            return BTreeSet::new();
        }
        let limit_ms = offline_after_ms(self).unwrap_or(u64::MAX);
        members.into_iter().filter(|(_, seen)| at.since_ms(seen.heard) >= limit_ms).map(|(name, _)| name).collect()
    }

    /// The members with log troubles, from the report of the leader. Empty without a leader.
    pub fn log_faults(&self) -> BTreeMap<MemberName, LogFault> {
        if self.outdated().is_some() {
            return BTreeMap::new();
        }
        let last = self.liveness_report.borrow().clone();
        let age_ms = millis(last.at.elapsed());
        let now = |(name, fault): (&MemberName, &LogFault)| Some((name.clone(), fault.later(age_ms)?));
        last.report.faults.iter().filter_map(now).collect_map()
    }

    /// The conditions of the machines, from the report of the leader. Empty without a leader.
    pub fn machine_conditions(&self) -> MemberConditions {
        let conditions = self.liveness_report.borrow().report.conditions.clone();
        if conditions.is_empty() || self.outdated().is_none() { conditions } else { MemberConditions::new() }
    }

    /// The error for what only `member` can do, while it does not answer.
    pub fn offline_error(&self, member: &MemberName) -> ApiError {
        // Without a leader this member may be the one that is cut off, and nobody can be removed.
        if let Some(outdated) = self.outdated() {
            return ApiError::unavailable(format!(
                "member {member} is offline, or {}",
                outdated_error(&outdated).message
            ));
        }
        let silent_ms = self.liveness().silent_ms(member).unwrap_or_default();
        let remedy = match offline_after_ms(self).is_ok_and(|limit_ms| silent_ms >= limit_ms) {
            true => format!(
                "Start its daemon. If it is permanently lost: {}, or {}",
                suggest!("cluster replace {}", member),
                suggest!("cluster remove {} --force", member)
            ),
            false => "Try again in a moment, or check its daemon".to_owned(),
        };
        let seconds = silent_ms / 1000;
        ApiError::unavailable(format!(
            "member {member} is offline (silent for {seconds} s): nothing can be done on it until it is back. {remedy}"
        ))
    }

    /// On the leader: marks members as reachable that have answered a heartbeat since the last report.
    fn update_from_heartbeats(&self, table: &mut Liveness) {
        let node = self.node();
        if !node.store.leadership().borrow().is_me {
            return;
        }
        let heard: BTreeMap<MemberId, u64> =
            node.store.peers().into_iter().filter_map(|peer| Some((peer.peer.id, peer.silent_ms?))).collect_map();
        for member in node.store.list(Key::MEMBER).unwrap_or_default() {
            let silent_ms = heard.get(&id_of(&member)).filter(|silent_ms| **silent_ms <= SILENT_MS_MAX);
            if let (Some(_), Some(seen)) = (silent_ms, table.members.get_mut(&MemberName(member.key.name))) {
                *seen = LastSeen { heard: table.at, reachable: true };
            }
        }
    }

    /// Why and for how long this member's replica is outdated; `None` while it is current.
    pub fn outdated(&self) -> Option<Outdated> {
        self.store().freshness().lack.map(|lack| self.outdated_by(lack))
    }

    /// Describes this member's replica as outdated for a reason.
    pub fn outdated_by(&self, lack: StaleReason) -> Outdated {
        let node = self.node();
        let Freshness { age, open_for, .. } = node.store.freshness();
        let age_ms = millis(age.unwrap_or(open_for));
        let as_of = age.map(|age| Timestamp(self.machine_time().0.saturating_sub_unsigned(millis(age))));
        let voting = node.store.peers().into_iter().filter(|peer| peer.role == Role::Voter);
        let voting: Vec<_> = voting.map(|peer| peer.peer.id).collect();
        // A store that has failed may be unreadable: then the names of the voters are missing.
        let members = node.store.list(Key::MEMBER).unwrap_or_default();
        let voters = members.into_iter().filter(|member| voting.contains(&id_of(member)));
        let voters = voters.map(|member| MemberName(member.key.name)).collect();
        Outdated { member: node.name.clone(), lack, age_ms, as_of, voters }
    }

    /// Refuses requests that need current data when there is none: nothing is decided on an outdated replica.
    pub async fn require_current(&self) -> Result<(), ApiError> {
        if self.outdated().is_none() || self.store().read_index().await.is_ok() {
            return Ok(());
        }
        Err(self
            .outdated()
            .map_or_else(|| ApiError::unavailable("no leader answers: try again"), |it| outdated_error(&it)))
    }
}

/// The error for writes while the replica is outdated.
pub fn outdated_error(outdated: &Outdated) -> ApiError {
    let seconds = outdated.age_ms / 1000;
    ApiError::unavailable(format!("{outdated}, for {seconds} s: {}; nothing was changed", outdated.remedy()))
}
