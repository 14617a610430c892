//! The state of replicas and of kept data, as `status`, `doctor` and the web page show it.

use std::collections::BTreeSet;

use super::time::spoken;
use crate::{Row, State};
use seedbed_api::replication::{KeptStatus, ReplicaStatus, ReplicationOverview};
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::KeptData;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::replication::{Replication, ReplicationPhase};
use seedbed_model::{ByteSize, Key, Object, plural, suggest};

/// Whether a cluster with these objects has anything to show.
pub fn is_in_use(objects: &[Object]) -> bool {
    objects.iter().any(|object| Replication::of(object).is_some() || KeptData::of(object).is_some())
}

/// The instances with a complete replica.
pub(crate) fn complete(objects: &[Object]) -> BTreeSet<Key> {
    let all = objects.iter().filter_map(Replication::of);
    all.filter(|it| it.phase != ReplicationPhase::Seeding).map(|it| it.instance).collect()
}

/// Marks the cells of the row that can fail over.
pub(crate) fn note_replica(mut row: Row, complete: &BTreeSet<Key>) -> Row {
    for cell in row.cells.values_mut().filter(|cell| cell.state == State::Offline && complete.contains(&row.key)) {
        cell.can_fail_over = true;
        "it has a replica, and can fail over".clone_into(&mut cell.message);
    }
    row
}

/// The age of a replica: `8 s old`.
pub fn age(replica: &ReplicaStatus) -> String {
    match replica.age_ms {
        Some(ms) => format!("{} old", spoken(ms)),
        None if replica.state == "Seeding" => "none".to_owned(),
        None => "unknown".to_owned(),
    }
}

/// The size of kept data.
pub fn size(kept: &KeptStatus) -> String {
    kept.bytes.map_or_else(|| "unknown".to_owned(), mebibytes)
}

fn mebibytes(bytes: u64) -> String {
    ByteSize(bytes.next_multiple_of(1 << 20)).to_string()
}

/// How long data is kept.
pub fn until(kept: &KeptStatus) -> &str {
    match &kept.until {
        None => "you delete it",
        Some(_) if kept.held && kept.until == kept.retired_at => "its apply is final",
        Some(until) => until,
    }
}

/// One line with the space that retired data takes; `None` without any.
pub fn retired_summary(ReplicationOverview { retired, .. }: &ReplicationOverview) -> Option<String> {
    let sizes: Vec<u64> = retired.iter().filter_map(|it| it.bytes).collect();
    let sum = mebibytes(sizes.iter().sum());
    let size = match sizes.len() {
        0 => "of unknown size".to_owned(),
        known if known < retired.len() => format!("with at least {sum}"),
        _ => format!("with {sum}"),
    };
    let count = plural(retired.len(), "item");
    (!retired.is_empty()).then(|| format!("kept data: {count} {size}; see: {}", suggest!("kept list")))
}

/// One line with the age of the oldest replica; `None` without any.
pub fn summary(overview: &ReplicationOverview) -> Option<String> {
    let oldest = overview.replicas.iter().max_by_key(|it| it.age_ms.unwrap_or(u64::MAX))?;
    let count = plural(overview.replicas.len(), Instance::WORDS.spoken);
    let paused = match overview.replicas.iter().filter(|it| it.mode == "paused").count() {
        0 => String::new(),
        paused => format!("; automatic failover is paused for {paused}"),
    };
    Some(format!("replicas of {count}; the oldest is that of {}: {}{paused}", oldest.instance, age(oldest)))
}

/// Each problem of a replica, and each kept data, with what to do about it.
pub fn problems(overview: &ReplicationOverview) -> Vec<(String, String)> {
    let of_replicas = overview.replicas.iter().filter(|it| !it.problem.is_empty());
    let pinned = overview.retired.iter().filter(|it| it.until.is_none() && it.state == "Kept");
    let of_kept = overview.kept.iter().filter(|it| it.state != "Deleting").map(kept_problem);
    of_replicas
        .map(|it| (it.problem.clone(), it.advice.clone()))
        .chain(of_kept)
        .chain(pinned.map(pinned_problem))
        .collect()
}

fn pinned_problem(kept: &KeptStatus) -> (String, String) {
    let KeptStatus { id, instance, member, cause, .. } = kept;
    let problem = format!("{member} keeps the {cause} files of {instance} until you decide (size: {})", size(kept));
    (
        problem,
        format!(
            "To restore them: {} · to delete them: {}",
            suggest!("kept restore {} [--as NAME]", id),
            suggest!("kept delete {}", id)
        ),
    )
}

fn kept_problem(kept: &KeptStatus) -> (String, String) {
    let KeptStatus { id, instance, member, replica_at, .. } = kept;
    let (of_volumes, to_read_volumes) = match kept.volumes.join(", ") {
        names if names.is_empty() => Default::default(),
        names => (format!(" or of {names}"), format!(" (its root; --volume reads {names})")),
    };
    let (size, advice) = match kept.state.as_str() {
        "Pending" => (
            String::new(),
            format!(
                "{member} keeps that data aside when it is back. Before a removal of {member}: {}",
                suggest!("kept delete {}", id)
            ),
        ),
        _ => (
            format!(" (size: {})", size(kept)),
            format!(
                "To read it: {}{to_read_volumes} · to delete it: {}",
                suggest!("kept export {} --file kept.tar", id),
                suggest!("kept delete {}", id)
            ),
        ),
    };
    if kept.cause == "switchover" {
        return (
            format!("{instance} was switched over with all its writes, and {member} still has its earlier files{size}"),
            advice,
        );
    }
    let problem = format!(
        "{instance} has failed over: what it wrote after {replica_at} is only on {member}{size}, as are any staged backups of it{of_volumes}"
    );
    (problem, advice)
}

/// The problems as lines, in which the advice is indented.
pub fn problem_lines(overview: &ReplicationOverview) -> Vec<String> {
    problems(overview).into_iter().flat_map(|(problem, advice)| [problem, format!("  {advice}")]).collect()
}
