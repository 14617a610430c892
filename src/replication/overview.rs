//! The state of all replicas, for people and for metrics. Ages and failures are asked of the members, and never stored.

use std::collections::BTreeMap;
use std::time::Duration;

use seedbed_kinds::replication::{Replication, ReplicationPhase, Takeover};
use seedbed_model::{ClusterState, CollectMap as _, Key, OrderBy as _, millis, suggest};
use serde::{Deserialize, Serialize};

use crate::kept;
use crate::records::{self, OWN_KINDS, StoredReplication};
use crate::standby::files::{self, SnapshotSet};
use crate::state::ReplicationService;
use seedbed_api::replication::{KeptStatus, ReplicaStatus, ReplicationOverview};
use seedbed_api::{ApiError, internal};
use seedbed_http::figures::{MetricFamily, gauge, has_samples, seconds};
use seedbed_kinds::data;
use seedbed_kinds::data::{KeptData, KeptRecord, LossCause};
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::trial::Trial;
use seedbed_service::peers::fanout;
use seedbed_status::time::{rfc3339, spoken};

/// The time limit for the answer of a member.
const LIMIT: Duration = Duration::from_secs(2);
/// A replica is late when it is this much older than its interval. A single failure is not reported before that.
const GRACE: Duration = Duration::from_secs(15);

/// What one member knows.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct MemberReplicas {
    /// As a standby, the age of each replica, by instance.
    ages: BTreeMap<String, Duration>,
    /// As a standby, why the last round of an instance has failed.
    failures: BTreeMap<String, String>,
    /// As a standby, why it cannot take an instance over.
    takeover_failures: Vec<(Key, String)>,
    /// The instances here whose leases have ended.
    pub frozen: Vec<Key>,
    /// Why its leases or addresses are not renewed.
    pub lease_failure: Option<String>,
}

/// What this member knows.
pub fn here(service: &ReplicationService, state: &ClusterState) -> MemberReplicas {
    let (host, me) = (&service.server.host, service.me());
    let own = StoredReplication::all(state).map(|stored| stored.it).filter(|it| it.standby == me);
    let frozen = host.guard.leases().into_values().filter(|lease| lease.until <= host.guard.now());
    MemberReplicas {
        ages: own
            .filter_map(|it| Some((it.instance.to_string(), files::age(host, SnapshotSet::read(host, &it)?.1))))
            .collect_map(),
        failures: service.failures.lock().iter().map(|(key, failure)| (key.to_string(), failure.clone())).collect_map(),
        takeover_failures: service.takeover_failures.lock().clone().into_iter().collect(),
        frozen: frozen.map(|lease| lease.instance).collect(),
        lease_failure: service.lease_failure.lock().clone(),
    }
}

/// The state of all members' replicas.
pub async fn everywhere(service: &ReplicationService) -> Result<ReplicationOverview, ApiError> {
    let (server, state) = (&service.server, records::read(&service.server.replica, &OWN_KINDS)?);
    let all: Vec<Replication> = StoredReplication::all(&state).map(|stored| stored.it).collect();
    let members: Vec<String> =
        all.iter().flat_map(|it| [&it.active, &it.standby]).chain([&service.me()]).map(ToString::to_string).collect();
    let answers =
        fanout::get_of(server, &members, internal::REPLICAS, LIMIT, async { Ok(here(service, &state)) }).await?;
    let answers: BTreeMap<_, _> =
        answers.into_iter().filter_map(|(member, answer)| Some((member, answer.ok()?))).collect_map();
    let voters = records::voter_count(&server.replica);
    let replicas = all
        .iter()
        .map(|it| status(it, (answers.get(&it.active), answers.get(&it.standby)), voters, failed_start(service, it)))
        .collect();
    let (kept, retired) = kept_statuses(service)?;
    Ok(ReplicationOverview { replicas, kept, retired })
}

type BothMembers<'a> = (Option<&'a MemberReplicas>, Option<&'a MemberReplicas>);

fn status(
    record: &Replication,
    (active, standby): BothMembers<'_>,
    voters: usize,
    failed_start: Option<(String, String)>,
) -> ReplicaStatus {
    let age = standby.and_then(|it| it.ages.get(&record.instance.to_string())).copied();
    let (problem, advice) =
        failed_start.or_else(|| problem(record, (active, standby), age, voters)).unwrap_or_default();
    let mode = match (record.is_automatic, record.is_paused) {
        (false, _) => "manual",
        (true, false) => "auto",
        (true, true) => "paused",
    };
    ReplicaStatus {
        instance: record.instance.to_string(),
        active: record.active.to_string(),
        active_answers: active.is_some(),
        standby: record.standby.to_string(),
        mode: mode.to_owned(),
        state: format!("{:?}", record.phase),
        age_ms: age.map(millis),
        problem,
        advice,
    }
}

/// Why an instance has not run since its takeover, and what to do.
fn failed_start(service: &ReplicationService, record: &Replication) -> Option<(String, String)> {
    let instance = service.server.replica.store().get(&record.instance).ok()??;
    let (member, cause) = (&record.active, records::start_failure(&instance)?);
    Some((
        format!("{} has failed over to {member}, and does not start: {cause}", instance.key),
        format!("To switch it back to {}: {}", record.standby, suggest!("failover {}", record.argument_words())),
    ))
}

/// What is wrong with a replica, and what to do.
fn problem(
    record: &Replication,
    (of_active, of_standby): BothMembers<'_>,
    age: Option<Duration>,
    voters: usize,
) -> Option<(String, String)> {
    let (Replication { instance, active, standby, .. }, arguments) = (record, record.argument_words());
    let advised = |problem: String, advice: &str| Some((problem, advice.to_owned()));
    if of_active.is_some_and(|it| it.frozen.contains(instance)) {
        let problem = format!("{instance} is frozen on {active}, which has no lease from the quorum or from {standby}");
        return advised(
            problem,
            &format!(
                "It continues with the next lease. If {standby} is switched off, run on {active}: {}",
                suggest!("failover resume {} --alone", arguments).plain()
            ),
        );
    }
    let is_only_stale = record.obstacle.is_none() && record.standby_fault.is_none();
    if let Some(hindrance) = record.hindrance().filter(|_| record.is_automatic || !is_only_stale) {
        let failure =
            of_standby.and_then(|it| it.failures.get(&instance.to_string())).filter(|_| record.obstacle.is_none());
        let problem = format!(
            "{instance} cannot fail over: {hindrance}{}",
            failure.map(|it| format!(": {it}")).unwrap_or_default()
        );
        return match is_only_stale {
            true => advised(problem, &format!("To accept the loss: {}", suggest!("failover {} --force", arguments))),
            false => advised(problem, "Remove the cause, or name another standby in `replication.members`"),
        };
    }
    let Some(of_standby) = of_standby else {
        return advised(
            format!("{instance} is unprotected: its standby {standby} does not answer"),
            &format!(
                "A further member in `replication.members` replaces it after a minute. To see the members: {}",
                suggest!("cluster list")
            ),
        );
    };
    if let Some((_, failure)) = of_standby.takeover_failures.iter().find(|(key, _)| key == instance) {
        return advised(format!("{standby} cannot take {instance} over: {failure}"), "It tries again by itself");
    }
    let shown_age = age.map_or_else(|| "not complete".to_owned(), |age| format!("{} old", spoken(millis(age))));
    let failure = of_standby.failures.get(&instance.to_string());
    let Some(of_active) = of_active else {
        let problem =
            format!("{instance} is on {active}, which does not answer; its replica on {standby} is {shown_age}");
        return Some((problem, advice_after_loss(record)));
    };
    if age.map_or(failure.is_some(), |age| age > record.interval + GRACE) {
        let cause = failure.map_or("its round is still running", String::as_str);
        return advised(
            format!("the replica of {instance} on {standby} is {shown_age}: {cause}"),
            &format!("The standby tries again by itself. For details: {}", suggest!("logs")),
        );
    }
    if let Some(failure) = &of_active.lease_failure {
        return advised(
            format!("{active} does not renew the lease or the address of {instance}: {failure}"),
            &format!("For details: {}", suggest!("logs")),
        );
    }
    advised(record.lack_of_voters(voters)?, "Add a member, or set `failover.mode` to manual")
}

fn advice_after_loss(record: &Replication) -> String {
    let Replication { active, standby, .. } = record;
    match record.phase {
        ReplicationPhase::Seeding => format!("It can run again when {active} is back, or from a backup"),
        ReplicationPhase::Ready => {
            format!("If {active} is switched off: {}", suggest!("failover {}", record.argument_words()))
        }
        ReplicationPhase::Armed => format!("{standby} takes over by itself"),
        ReplicationPhase::Claimed => format!("{standby} takes over when the lease has ended"),
    }
}

/// The kept data of failovers, and the retired data. The oldest comes first.
fn kept_statuses(service: &ReplicationService) -> Result<(Vec<KeptStatus>, Vec<KeptStatus>), ApiError> {
    let state = records::read(&service.server.replica, &[KeptData::KIND, Trial::KIND, PendingConfirmation::KIND])?;
    let (open, mut all) = (data::open_applies(&state, None), Vec::from_iter(KeptRecord::all(&state)));
    all.order_by(|it| it.record.uid);
    let has_lost_nothing = |kept: &KeptData| {
        let instance = service.server.replica.store().get(&kept.object).ok().flatten();
        instance.is_some_and(|it| {
            data::includes(&it, &kept.object, kept.uid) && Takeover::last_failover(&it).is_some_and(|at| at <= kept.uid)
        })
    };
    Ok(all
        .iter()
        .map(|it| kept_status(&it.kept, &open, has_lost_nothing(&it.kept)))
        .partition(|it| it.retired_at.is_none()))
}

fn kept_status(kept: &KeptData, open_applies: &[String], has_lost_nothing: bool) -> KeptStatus {
    let cause = match kept.cause() {
        None if has_lost_nothing => "switchover",
        None => "failover",
        Some(LossCause::Deleted) if kept.retirement.as_ref().is_some_and(|it| it.is_forgotten) => "forgotten",
        Some(LossCause::Deleted) => "pruned",
        Some(LossCause::Rebuilt) => "rebuilt",
        Some(LossCause::Overwritten) => "overwritten",
    };
    let retirement = kept.retirement.as_ref();
    KeptStatus {
        id: kept.id(),
        instance: kept.object.to_string(),
        member: kept.member.to_string(),
        state: format!("{:?}", kept.stage),
        volumes: kept.parts.iter().skip(1).map(kept::name_of).collect(),
        replica_at: if retirement.is_none() { rfc3339(kept.at) } else { String::new() },
        bytes: kept.bytes,
        cause: cause.to_owned(),
        retired_at: retirement.map(|_| rfc3339(kept.at)),
        until: retirement.and_then(|it| it.until).map(rfc3339),
        held: retirement.is_some_and(|retirement| retirement.is_held(open_applies)),
    }
}

/// The ages of this member's replicas, and what all members know from the records.
///
/// # Errors
/// When the state cannot be read.
pub fn metrics(service: &ReplicationService) -> Result<Vec<MetricFamily>, ApiError> {
    let state = records::read(&service.server.replica, &[Replication::KIND])?;
    let all: Vec<Replication> = StoredReplication::all(&state).map(|stored| stored.it).collect();
    let of_all = |value: fn(&Replication) -> f64| {
        all.iter().map(|it| (vec![("object", it.instance.to_string())], value(it))).collect()
    };
    let ages =
        here(service, &state).ages.into_iter().map(|(object, age)| (vec![("object", object)], seconds(millis(age))));
    let kept = kept_statuses(service)?.0.into_iter();
    let kept = kept.map(|it| (vec![("object", it.instance), ("id", it.id)], 1.0));
    let families = [
        gauge("seedbed_replica_age_seconds", "The age of each replica on this member.", ages.collect()),
        gauge(
            "seedbed_replica_interval_seconds",
            "The interval of an instance's replication.",
            of_all(|it| it.interval.as_secs_f64()),
        ),
        gauge(
            "seedbed_failover_armed",
            "1 if the standby takes over by itself.",
            of_all(|it| f64::from(u8::from(it.needs_lease() && it.hindrance().is_none()))),
        ),
        gauge("seedbed_kept_data", "1 for each failover whose earlier data is not deleted.", kept.collect()),
    ];
    Ok(families.into_iter().filter(has_samples).collect())
}
