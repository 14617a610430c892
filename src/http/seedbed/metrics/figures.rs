//! The metrics: a pure function from a snapshot of one member to metric families.

use std::collections::BTreeMap;

use seedbed_api::ObjectsReply;
use seedbed_kinds::records::confirmation::{IncompleteRollback, PendingConfirmation};
use seedbed_model::{
    AttemptMetrics, BUCKETS_MS, ClusterState, CollectMap as _, ConditionState, DurationHistogram, Key, KindName,
    Liveness, MemberName, Object, Phase, Placement, Timestamp,
};
use seedbed_status::{ObjectVerdict, Row, StatusView};

/// The data of one member at one time.
pub struct MetricsInput {
    /// The program's version.
    pub version: String,
    /// The member.
    pub member: MemberName,
    /// The number of objects in its replica, by kind.
    pub counts: BTreeMap<KindName, u64>,
    /// A part of its replica: the members, objects with placements, and objects that are not created.
    pub state: ClusterState,
    /// The liveness of the members.
    pub liveness: Liveness,
    /// The age of its replica in milliseconds; `None` while it is current.
    pub outdated_ms: Option<u64>,
    /// Whether it is the leader and has a quorum.
    pub is_leader: bool,
    /// Its Raft term.
    pub term: u64,
    /// The index of the last entry of its log.
    pub last_log_index: u64,
    /// The metrics of its reconciler since the daemon started.
    pub tally: AttemptMetrics,
    /// The time of the snapshot.
    pub now: Timestamp,
}

/// The label with the name of a member.
pub const MEMBER_LABEL: &str = "member";

/// The labels of a sample.
pub type Labels = Vec<(&'static str, String)>;

/// A metric family.
#[derive(Debug, PartialEq)]
pub struct MetricFamily {
    /// The name, without the suffix that OpenMetrics adds to counters.
    pub name: &'static str,
    /// The help text.
    pub help: &'static str,
    /// The samples.
    pub figures: Figures,
}

/// Samples by the type of their metric.
#[derive(Debug, PartialEq)]
pub enum Figures {
    /// Values that go up and down.
    Gauge(Vec<(Labels, f64)>),
    /// Values that only grow.
    Counter(Vec<(Labels, u64)>),
    /// Times in seconds that only grow.
    Seconds(Vec<(Labels, f64)>),
    /// Distributions of durations.
    Histogram(Vec<(Labels, DurationHistogram)>),
}

/// All metric families that have samples.
pub fn families(snapshot: &MetricsInput) -> Vec<MetricFamily> {
    let mut all = of_member(snapshot);
    all.extend(of_cluster(snapshot));
    all.extend(of_objects(snapshot));
    all.push(of_verdicts(snapshot));
    all.extend(of_confirmation(snapshot));
    all.extend(of_work(&snapshot.tally));
    all.retain(has_samples);
    all
}

/// Whether there is anything to show of a family.
pub fn has_samples(family: &MetricFamily) -> bool {
    match &family.figures {
        Figures::Gauge(figures) | Figures::Seconds(figures) => !figures.is_empty(),
        Figures::Counter(figures) => !figures.is_empty(),
        Figures::Histogram(figures) => !figures.is_empty(),
    }
}

fn of_member(snapshot: &MetricsInput) -> Vec<MetricFamily> {
    let build = vec![("version", snapshot.version.clone()), (MEMBER_LABEL, snapshot.member.to_string())];
    let one = |name, help, value: u64| gauge(name, help, vec![(Labels::new(), value as f64)]);
    vec![
        gauge("seedbed_build_info", "The program and the member that answers.", vec![(build, 1.0)]),
        one("seedbed_leader", "Whether this member leads.", u64::from(snapshot.is_leader)),
        one(
            "seedbed_has_leader",
            "Whether this member has contact with a leader, or leads with a quorum.",
            u64::from(snapshot.outdated_ms.is_none()),
        ),
        gauge(
            "seedbed_outdated_seconds",
            "How long this member's replica has been outdated; 0 while it is current.",
            vec![(Labels::new(), seconds(snapshot.outdated_ms.unwrap_or(0)))],
        ),
        one("seedbed_raft_term", "The Raft term that this member is in.", snapshot.term),
        one("seedbed_raft_last_log_index", "The last entry of this member's log.", snapshot.last_log_index),
        one("seedbed_revision", "The last entry that this member has applied.", snapshot.state.revision.0),
    ]
}

fn of_cluster(snapshot: &MetricsInput) -> Vec<MetricFamily> {
    let members = snapshot.state.members();
    let of = |name: &MemberName| vec![(MEMBER_LABEL, name.to_string())];
    let reachable =
        members.iter().map(|name| (of(name), f64::from(u8::from(snapshot.liveness.is_reachable(name))))).collect();
    let silent =
        members.iter().filter_map(|name| Some((of(name), seconds(snapshot.liveness.silent_ms(name)?)))).collect();
    vec![
        gauge("seedbed_member_reachable", "Whether the member answers the heartbeats of the leader.", reachable),
        gauge("seedbed_member_silent_seconds", "The time since the last heartbeat of the member.", silent),
    ]
}

fn of_objects(snapshot: &MetricsInput) -> Vec<MetricFamily> {
    let mut created = snapshot.counts.clone();
    let mut objects: BTreeMap<(String, &str), f64> = BTreeMap::new();
    let mut placements: BTreeMap<(String, String, ConditionState), f64> = BTreeMap::new();
    let (mut unsettled, mut ages) = (Vec::new(), Vec::new());
    for object in snapshot.state.objects.values() {
        let kind = object.key.kind.to_string();
        if object.phase != Phase::Created {
            *objects.entry((kind.clone(), object.phase.status())).or_default() += 1.0;
            created.entry(object.key.kind.clone()).and_modify(|count| *count = count.saturating_sub(1));
        }
        for (member, placement) in &object.placements {
            let state = placement.condition.state;
            *placements.entry((kind.clone(), member.to_string(), state)).or_default() += 1.0;
            if state != ConditionState::Ready {
                let labels = condition(&object.key, member, placement);
                let age_ms = snapshot.now.since_ms(placement.condition.since);
                unsettled.push((labels.clone(), 1.0));
                ages.push((labels, seconds(age_ms)));
            }
        }
    }
    let created = created.into_iter().filter(|(_, count)| *count > 0);
    objects.extend(created.map(|(kind, count)| ((kind.to_string(), Phase::Created.status()), count as f64)));
    let objects = objects.into_iter().map(|((kind, phase), n)| (vec![("kind", kind), ("phase", phase.to_owned())], n));
    let placements = placements.into_iter().map(|((kind, member, state), n)| {
        (vec![("kind", kind), (MEMBER_LABEL, member), ("condition", state.to_string())], n)
    });
    vec![
        gauge("seedbed_objects", "Stored objects by kind and phase.", objects.collect()),
        gauge("seedbed_placements", "Placements of objects on members, by condition.", placements.collect()),
        gauge("seedbed_drifted_objects", "Objects that have drifted on a host.", drifted(snapshot)),
        gauge("seedbed_object_condition", "Each placement that is not ready, with the reason.", unsettled),
        gauge("seedbed_object_condition_age_seconds", "How long the placement has not been ready.", ages),
    ]
}

fn of_verdicts(snapshot: &MetricsInput) -> MetricFamily {
    let (objects, liveness) = (snapshot.state.objects.values().cloned().collect(), snapshot.liveness.members.clone());
    let view = StatusView::of(&ObjectsReply { objects, liveness, ..ObjectsReply::default() }, &[]);
    let sample = |row: &Row| {
        let Key { kind, project, name, location } = &row.key;
        let mut labels = vec![("kind", kind.to_string()), ("project", project.to_string()), ("name", name.clone())];
        labels.extend(location.iter().map(|member| (MEMBER_LABEL, member.to_string())));
        let verdict = if snapshot.outdated_ms.is_some() { ObjectVerdict::Unknown } else { ObjectVerdict::of(row) };
        labels.push(("verdict", verdict.word().to_owned()));
        (labels, 1.0)
    };
    gauge(
        "seedbed_object_verdict",
        "Each object that has not converged, with its verdict.",
        view.rows.iter().filter(|row| !row.is_converged).map(sample).collect(),
    )
}

/// The metrics of a pending confirmation. They have samples only while there is one.
fn of_confirmation(snapshot: &MetricsInput) -> Vec<MetricFamily> {
    let spec = |key: &Key| snapshot.state.get(key).map(|object| &object.spec.0);
    let pending = spec(&PendingConfirmation::key()).and_then(|spec| spec.get("until")?.as_i64());
    let pending = pending.map(|until| (Labels::new(), seconds(Timestamp(until).since_ms(snapshot.now))));
    let left = spec(&IncompleteRollback::key()).and_then(|spec| Some(spec.get("left")?.as_array()?.len()));
    let left = left.map(|count| (Labels::new(), count as f64));
    vec![
        gauge(
            "seedbed_confirmation_pending_seconds",
            "The time until an apply is reverted unless it is confirmed.",
            pending.into_iter().collect(),
        ),
        gauge(
            "seedbed_confirmation_left_objects",
            "Objects that could not be reverted after an apply without confirmation.",
            left.into_iter().collect(),
        ),
    ]
}

fn condition(key: &Key, member: &MemberName, placement: &Placement) -> Labels {
    vec![
        ("kind", key.kind.to_string()),
        ("project", key.project.to_string()),
        ("name", key.name.clone()),
        (MEMBER_LABEL, member.to_string()),
        ("type", placement.condition.state.to_string()),
        ("reason", placement.condition.reason.clone()),
    ]
}

fn drifted(snapshot: &MetricsInput) -> Vec<(Labels, f64)> {
    let is_drifted = |object: &&Object| {
        object.placements.values().any(|placement| placement.condition.state == ConditionState::Drifted)
    };
    let mut count: BTreeMap<String, f64> = BTreeMap::new();
    for object in snapshot.state.objects.values().filter(|object| !object.placements.is_empty()) {
        let drifted = count.entry(object.key.kind.to_string()).or_default();
        *drifted += f64::from(u8::from(is_drifted(&object)));
    }
    count.into_iter().map(|(kind, n)| (vec![("kind", kind)], n)).collect()
}

fn of_work(tally: &AttemptMetrics) -> Vec<MetricFamily> {
    let counts = tally.attempts().map(|(kind, ending, timing)| {
        (vec![("kind", kind.to_string()), ("result", ending.word().to_owned())], timing.count)
    });
    let mut by_kind: BTreeMap<String, DurationHistogram> = BTreeMap::new();
    for (kind, _, timing) in tally.attempts() {
        let sum = by_kind.entry(kind.to_string()).or_default();
        sum.count += timing.count;
        sum.sum_ms += timing.sum_ms;
        sum.buckets.iter_mut().zip(timing.buckets).for_each(|(sum, more)| *sum += more);
    }
    let durations = by_kind.into_iter().map(|(kind, timing)| (vec![("kind", kind)], timing)).collect();
    vec![
        MetricFamily {
            name: "seedbed_reconcile",
            help: "Attempts of this member to reconcile a placement.",
            figures: Figures::Counter(counts.collect()),
        },
        MetricFamily {
            name: "seedbed_reconcile_duration_seconds",
            help: "The duration of the attempts to reconcile a placement.",
            figures: Figures::Histogram(durations),
        },
    ]
}

/// The buckets of a histogram for OpenMetrics: bounds in seconds, and one without a bound.
pub fn buckets(timing: &DurationHistogram) -> Vec<(f64, u64)> {
    let counted: u64 = timing.buckets.iter().sum();
    let bounds = BUCKETS_MS.iter().map(|bound| seconds(*bound));
    bounds.zip(timing.buckets).chain([(f64::INFINITY, timing.count - counted)]).collect()
}

/// Milliseconds as seconds.
pub fn seconds(ms: u64) -> f64 {
    ms as f64 / 1_000.0
}

/// A family of gauges.
pub fn gauge(name: &'static str, help: &'static str, figures: Vec<(Labels, f64)>) -> MetricFamily {
    MetricFamily { name, help, figures: Figures::Gauge(figures) }
}

/// A sample for each known value of a label: 1 for those that hold, 0 for the others. An unknown one that holds is added.
pub fn state_set(of: &Labels, label: &'static str, known: &[&str], holding: &[String]) -> Vec<(Labels, f64)> {
    let mut values: BTreeMap<String, f64> = known.iter().map(|value| ((*value).to_owned(), 0.0)).collect_map();
    values.extend(holding.iter().map(|value| (value.to_lowercase(), 1.0)));
    values.into_iter().map(|(value, holds)| (of.iter().cloned().chain([(label, value)]).collect(), holds)).collect()
}
