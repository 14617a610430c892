//! The spans of a rollout: from the commit until each member has reported on each object.
//!
//! One member measures them all on its replica. So no context travels through the log, and no clocks have to agree.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use super::otlp::TraceSpan;
use crate::commit::{Progress, progress_on, read_changes};
use seedbed_model::{Assignment, Key, MemberName, Object, Phase};
use seedbed_store::Store;

/// What takes longer is exported as unfinished.
const LIMIT: Duration = Duration::from_secs(300);

/// When and how each member has ended its work on one object; `None` while it has not.
type Reports = BTreeMap<MemberName, Option<(Instant, Option<String>)>>;

/// Watches objects that were committed at `start`. Returns a span for each, with one for each of its members.
pub async fn spans(store: Store, keys: Vec<Key>, start: Instant) -> Vec<TraceSpan> {
    let kinds: BTreeSet<&str> = keys.iter().map(|key| key.kind.as_str()).collect();
    let mut changes = store.changes(&kinds.into_iter().collect::<Vec<_>>());
    let mut waiting: BTreeSet<Key> = keys.iter().cloned().collect();
    let (mut all, mut seen) = (BTreeMap::<Key, Reports>::new(), None);
    loop {
        changes.mark_seen();
        let Ok(changed) = read_changes(&store, &waiting, seen) else { break };
        seen = Some(changed.revision);
        for (key, object) in &changed.objects {
            if waiting.contains(key) && observe(all.entry(key.clone()).or_default(), object.as_ref()) {
                waiting.remove(key);
            }
        }
        if waiting.is_empty() || !matches!(timeout_at(start + LIMIT, changes.changed()).await, Ok(Ok(()))) {
            break;
        }
    }
    all.into_iter().map(|(key, reports)| span(&key, reports, start)).collect()
}

/// Notes the members that have ended. True when all have.
fn observe(reports: &mut Reports, object: Option<&Object>) -> bool {
    for member in object.into_iter().flat_map(|object| object.placements.keys()) {
        reports.entry(member.clone()).or_default();
    }
    for (member, report) in reports.iter_mut().filter(|(_, report)| report.is_none()) {
        *report = match object.map_or(Progress::Done, |object| progress(object, member)) {
            Progress::Done => Some((Instant::now(), None)),
            Progress::Failed(why) => Some((Instant::now(), Some(why))),
            Progress::Running => None,
        };
    }
    reports.values().all(Option::is_some)
}

/// A definition is not the end, and a removal ends when the placement is gone.
fn progress(object: &Object, member: &MemberName) -> Progress {
    let is_passing = object.placements.get(member).is_some_and(|placement| {
        matches!(object.phase, Phase::Pending | Phase::Deleting) || placement.assignment == Assignment::Withdrawn
    });
    match progress_on(object, member) {
        Progress::Done if is_passing => Progress::Running,
        other => other,
    }
}

fn span(key: &Key, reports: Reports, start: Instant) -> TraceSpan {
    let object = ("seedbed.object", key.to_string());
    let mut whole = TraceSpan::new(&format!("converge {}", key.kind), start, start);
    for (member, report) in reports {
        let (end, error) = report.unwrap_or_else(|| (Instant::now(), Some(format!("{key} on {member}: unfinished"))));
        let attributes = vec![object.clone(), ("seedbed.member", member.to_string())];
        whole.push(TraceSpan { attributes, error, ..TraceSpan::new(&format!("reconcile on {member}"), start, end) });
    }
    TraceSpan { attributes: vec![object], ..whole }
}
