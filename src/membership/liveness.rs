//! Liveness of the members: the leader derives it from Raft's acknowledgements, and reports changes to the others.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use tokio::time::timeout;

use super::removal_check;
use crate::cluster::poll_schedule::PollSchedule;
use crate::leader_report::fetch_report;
use crate::state::Membership;
use seedbed_api::{ApiError, internal};
use seedbed_host::task;
use seedbed_kinds::member::id_of;
use seedbed_model::{
    CollectMap as _, Config, Key, LivenessReport, LogFault, MemberId, MemberLiveness, MemberName, Object, Phase,
    SILENT_MS_MAX, StaleReason, millis,
};
use seedbed_reconcile::MemberSet;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::loop_context::LoopContext;
use seedbed_service::{Channel, HeardReport, LocalMember, ServerCore};
use seedbed_store::{Freshness, Leadership, PeerStatus, StoreError};

/// How often the leader checks the acknowledgements.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time limit of a report to one member, which must not delay the next check for long.
const NOTIFY_TIMEOUT: Duration = Duration::from_millis(400);
/// How many reports are sent at once. A new leader has to connect to every member first.
const NOTIFIED_MAX: usize = 8;
/// How often a follower checks whether it hears its leader.
const FOLLOWER_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long after its start a member without a report asks for one in every round.
const STARTING_FOR: Duration = Duration::from_secs(3);
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// Keeps the table of this member current.
pub struct LivenessLoop {
    membership: Arc<Membership>,
    context: LoopContext,
    /// The last report that each member has accepted.
    sent: BTreeMap<MemberName, LivenessReport>,
    /// The address of the leader whose report this member has.
    heard: Option<String>,
    polls: PollSchedule,
}

impl LivenessLoop {
    pub fn new(membership: Arc<Membership>, context: LoopContext) -> Self {
        let polls = PollSchedule::of(context.node.id);
        Self { membership, context, sent: BTreeMap::new(), heard: None, polls }
    }
}

impl BackgroundLoop for LivenessLoop {
    const SCHEDULE: Schedule = Schedule { follows_leadership: true, ..Schedule::named("liveness") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        let now = node.store.leadership().borrow().clone();
        if now.is_me {
            server.replica.clock.lead();
            lead(server, node, &now, &mut self.sent).await;
            return Ok(match check_without_quorum(&self.membership, node, &now, &mut self.polls).await {
                removal_check::RemovalStatus::Removed => NextRound::Never,
                removal_check::RemovalStatus::Nothing => NextRound::After(POLL_INTERVAL),
            });
        }
        self.sent.clear();
        // The leader sends each change by itself, so only a member without any report is in a hurry.
        let has_report = !server.replica.liveness_report.borrow().report.members.is_empty();
        let is_starting = !has_report && node.store.freshness().open_for < STARTING_FOR;
        if !self.polls.begin_round(node) && !is_starting {
            return Ok(NextRound::After(FOLLOWER_CHECK_INTERVAL));
        }
        Ok(match follow(&self.membership, node, &now, &mut self.heard, &mut self.polls).await {
            removal_check::RemovalStatus::Removed => NextRound::Never,
            removal_check::RemovalStatus::Nothing => NextRound::After(FOLLOWER_CHECK_INTERVAL),
        })
    }

    async fn woken(&mut self) {
        self.membership.members_changed.notified().await;
        self.heard = None;
    }
}

/// Asks each leader once for its report, and checks whether this member was removed when it hears no leader. Raft names
/// the last leader until another one is elected, even if it is dead.
async fn follow(
    membership: &Arc<Membership>,
    node: &Arc<LocalMember>,
    leadership: &Leadership,
    heard: &mut Option<String>,
    polls: &mut PollSchedule,
) -> removal_check::RemovalStatus {
    let server = &membership.server;
    let leader = leadership.leader.as_ref().map(|leader| &leader.address);
    if let Some(leader) = leader.filter(|leader| heard.as_ref() != Some(*leader))
        && fetch_report(server, leader).await
    {
        *heard = Some(leader.clone());
    }
    match node.store.freshness() {
        Freshness { lack: Some(StaleReason::Leader), age, open_for } => {
            *heard = None;
            removal_check::check(membership, node, age.unwrap_or(open_for), polls).await
        }
        Freshness { .. } => removal_check::RemovalStatus::Nothing,
    }
}

/// Checks whether a leader without a quorum was removed. It would never hear of its successor: members refuse its calls.
async fn check_without_quorum(
    membership: &Arc<Membership>,
    node: &Arc<LocalMember>,
    leadership: &Leadership,
    polls: &mut PollSchedule,
) -> removal_check::RemovalStatus {
    let Freshness { lack: Some(StaleReason::Quorum), age, open_for } = node.store.freshness() else {
        return removal_check::RemovalStatus::Nothing;
    };
    // The silence before its election does not count.
    removal_check::check(membership, node, age.unwrap_or(open_for).min(leadership.since.elapsed()), polls).await
}

async fn lead(
    server: &ServerCore,
    node: &LocalMember,
    leadership: &Leadership,
    sent: &mut BTreeMap<MemberName, LivenessReport>,
) {
    let (members, mut table) = match members(node).and_then(|members| {
        let roll = roll(server, node, leadership, &members)?;
        Ok((members, roll))
    }) {
        Ok((members, Some(table))) => (members, table),
        Ok((_, None)) => return,
        Err(error) => {
            tracing::warn!(%error, "cannot read the members");
            return;
        }
    };
    server.replica.liveness_report.send_modify(|last| {
        table.continue_from(&last.report);
        *last = HeardReport::now(table.clone());
    });
    node.store.remember_confirmed(&table.confirmed);
    let is_reachable = |name: &MemberName| table.members.get(name).is_some_and(|seen| seen.reachable);
    let others = members.iter().map(|member| (MemberName(member.key.name.clone()), member.spec.text("address")));
    let late = others.filter(|(name, _)| {
        *name != node.name && is_reachable(name) && sent.get(name).is_none_or(|old| !is_same_report(old, &table))
    });
    let calls: Vec<_> = late.map(|(name, address)| send_report(server, name, address.to_owned(), &table)).collect();
    for (name, has_taken) in stream::iter(calls).buffer_unordered(NOTIFIED_MAX).collect::<Vec<_>>().await {
        match has_taken {
            true => sent.insert(name, table.clone()),
            // The member may have asked meanwhile and have got an older report. It gets the next one in any case.
            false => sent.remove(&name),
        };
    }
    sent.retain(|name, _| is_reachable(name));
}

fn members(node: &LocalMember) -> Result<Vec<Object>, StoreError> {
    let mut members = node.store.list(Key::MEMBER)?;
    members.retain(|member| member.phase == Phase::Created);
    Ok(members)
}

/// Whether two reports differ at most in times, which are not worth a new report.
fn is_same_report(old: &LivenessReport, new: &LivenessReport) -> bool {
    old.members.keys().eq(new.members.keys())
        && old.silent_since == new.silent_since
        && old.conditions == new.conditions
        && old.faults.keys().eq(new.faults.keys())
        && old.faults.values().zip(new.faults.values()).all(|(old, new)| old.is_like(new))
}

fn roll(
    server: &ServerCore,
    node: &LocalMember,
    leadership: &Leadership,
    records: &[Object],
) -> Result<Option<LivenessReport>, StoreError> {
    // This is read before the roster, in which a member that was never heard has been silent for at least this time.
    let leading_ms = millis(leadership.since.elapsed());
    let Some(member_set) = MemberSet::read(&node.store, leadership, &Config::default())? else { return Ok(None) };
    let before = server.replica.liveness_report.borrow().clone();
    let age_ms = millis(before.at.elapsed());
    let mut members = member_set.seen();
    for (name, seen) in &mut members {
        *seen = go_on(*seen, before.report.members.get(name), age_ms, leading_ms);
    }
    let peers = node.store.peers();
    let faults = faults(&peers, records, before.report.faults, age_ms);
    let confirmed = peers.iter().filter_map(|peer| Some((peer.peer.id, peer.confirmed?))).collect_map();
    Ok(Some(LivenessReport {
        at: server.replica.now(),
        term: leadership.term,
        leading_ms,
        members,
        faults,
        confirmed,
        ..LivenessReport::default()
    }))
}

/// The problems that this leader sees, and the restored disks that the leader before had seen.
fn faults(
    peers: &[PeerStatus],
    records: &[Object],
    before: BTreeMap<MemberName, LogFault>,
    age_ms: u64,
) -> BTreeMap<MemberName, LogFault> {
    let names: BTreeMap<MemberId, MemberName> =
        records.iter().map(|record| (id_of(record), MemberName(record.key.name.clone()))).collect_map();
    let named = |peer: &PeerStatus| names.get(&peer.peer.id).cloned();
    // Followers are always an entry or two behind: one that has ever had all entries counts as healed.
    let all = peers.iter().filter_map(|peer| peer.confirmed).max();
    let is_level = |name: &MemberName| {
        peers.iter().any(|peer| peer.confirmed.is_some() && peer.confirmed == all && named(peer).as_ref() == Some(name))
    };
    let carried_over = before.into_iter().filter_map(|(name, fault)| {
        let LogFault::PutBack { age_ms: then_ms, is_healed } = fault else { return None };
        let is_healed = is_healed || is_level(&name);
        Some((name, LogFault::PutBack { age_ms: then_ms, is_healed }.later(age_ms)?))
    });
    let mut faults: BTreeMap<MemberName, LogFault> =
        carried_over.filter(|(name, _)| names.values().any(|it| it == name)).collect_map();
    faults.extend(peers.iter().filter_map(|peer| Some((named(peer)?, peer.fault.clone()?))));
    faults
}

/// Continues the silence of a member that neither the leader before nor this one has heard. The silence of a member
/// that has just joined begins now, and not when its leader began to lead.
fn go_on(seen: MemberLiveness, before: Option<&MemberLiveness>, age_ms: u64, leading_ms: u64) -> MemberLiveness {
    if seen.silent_ms < leading_ms {
        return seen;
    }
    match before {
        None => MemberLiveness { silent_ms: 0, reachable: true },
        Some(before) if before.reachable => {
            let silent_ms = seen.silent_ms.min(before.silent_ms.saturating_add(age_ms));
            MemberLiveness { silent_ms, reachable: silent_ms <= SILENT_MS_MAX }
        }
        Some(before) => {
            MemberLiveness { silent_ms: seen.silent_ms.max(before.silent_ms.saturating_add(age_ms)), reachable: false }
        }
    }
}

/// Sends the report to one member. True when it was accepted.
async fn send_report(
    server: &ServerCore,
    name: MemberName,
    address: String,
    table: &LivenessReport,
) -> (MemberName, bool) {
    let Ok(client) = server.peers.client(&address, Channel::Liveness) else { return (name, false) };
    // A late call goes on by itself, so that the next one finds an open connection.
    let (client, table) = (client.with_timeout(QUERY_TIMEOUT), table.clone());
    let call = task::spawn(async move { client.put::<serde_json::Value>(internal::LIVENESS, &table).await });
    let Ok(Ok(answer)) = timeout(NOTIFY_TIMEOUT, call).await else { return (name, false) };
    match answer {
        Ok(_) => (name, true),
        Err(error) => {
            tracing::debug!(member = %name, %error, "cannot send the liveness report to a member");
            (name, false)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Level;
    use seedbed_store::{Peer, Role};

    #[test]
    fn a_new_leader_goes_on_reporting_disks_that_were_put_back() {
        let record = |id: u64, name: &str| {
            let mut record = Object::blank(Key::member(&name.into()));
            record.spec.0.insert("id".to_owned(), id.into());
            record
        };
        let peer = |id: u64, confirmed: u64, fault: Option<LogFault>| PeerStatus {
            peer: Peer { id: MemberId(id), address: String::new() },
            level: Level::NEWEST,
            role: Role::Voter,
            silent_ms: Some(0),
            confirmed: Some(confirmed),
            fault,
        };
        let records = [record(1, "node1"), record(2, "node2"), record(3, "node3")];
        let put_back = |age_ms, is_healed| LogFault::PutBack { age_ms, is_healed };
        let before = BTreeMap::from([
            ("node2".into(), put_back(5_000, false)),
            ("node3".into(), LogFault::Stuck { age_ms: 11_000 }),
            ("gone".into(), put_back(0, false)),
        ]);
        let behind = [peer(1, 90, None), peer(2, 40, None), peer(3, 90, None)];
        let now = faults(&behind, &records, before, 1_000);
        assert_eq!(now, BTreeMap::from([("node2".into(), put_back(6_000, false))]));
        let level = [peer(1, 90, None), peer(2, 90, None), peer(3, 90, None)];
        let now = faults(&level, &records, now, 1_000);
        assert_eq!(now, BTreeMap::from([("node2".into(), put_back(7_000, true))]));
        assert!(
            faults(&level, &records, now, LogFault::RESTORED_DISK_REPORTED_MS).is_empty(),
            "it is not told for ever"
        );
        let stuck = LogFault::Stuck { age_ms: 12_000 };
        let own = [peer(1, 90, None), peer(3, 90, Some(stuck.clone()))];
        assert_eq!(faults(&own, &records, BTreeMap::new(), 0), BTreeMap::from([("node3".into(), stuck)]));
    }

    #[test]
    fn a_new_leader_does_not_let_the_dead_begin_anew() {
        let seen = |silent_ms, reachable| MemberLiveness { silent_ms, reachable };
        let dead = seen(60_000, false);
        assert_eq!(go_on(seen(800, true), Some(&dead), 3_000, 800), seen(63_000, false), "nobody has heard it");
        assert_eq!(go_on(seen(100, true), Some(&dead), 3_000, 800), seen(100, true), "it was heard again");
        assert_eq!(go_on(seen(800, true), Some(&seen(0, true)), 3_000, 800), seen(800, true));
        let joined = go_on(seen(90_000, false), None, 3_000, 90_000);
        assert_eq!(joined, seen(0, true), "nobody could have heard it yet");
        assert_eq!(go_on(seen(90_500, false), Some(&joined), 500, 90_500), seen(500, true));
        assert_eq!(go_on(seen(92_000, false), Some(&seen(1_500, true)), 500, 92_000), seen(2_000, false));
    }
}
