//! Which backups of a series are deleted. Pure.

use std::collections::BTreeSet;

use crate::layout::{BackupPart, ListedBackup};
use crate::schedule::is_past;
use seedbed_kinds::backups::Retention;
use seedbed_model::Timestamp;

/// The rules of one series.
pub struct SeriesRules {
    pub subject: BackupPart,
    pub keep: Retention,
    /// Whether this cluster has begun the series. Only then do backups without a cluster's tag count as its own.
    pub is_begun_here: bool,
}

impl SeriesRules {
    /// The ids of the backups that no rule keeps. `listed` has the oldest first, and `writer` is this cluster.
    pub fn expired<'a>(&self, listed: &'a [ListedBackup], writer: &str, now: Timestamp) -> Vec<&'a str> {
        let is_own = |it: &ListedBackup| it.writer == writer || it.writer.is_empty() && self.is_begun_here;
        // A backup from the future would take the place of every real one.
        let counts =
            |it: &&ListedBackup| it.parts[0].series == self.subject.series && is_own(it) && is_past(it.taken_at, now);
        let all: Vec<&ListedBackup> = listed.iter().filter(counts).collect();
        let mut kept: BTreeSet<&str> =
            all.windows(2).filter(|pair| is_break(pair[0], pair[1])).map(|pair| &*pair[0].id).collect();
        for (period, count) in &self.keep.0 {
            let periods = all.chunk_by(|one, next| period_of(one, period) == period_of(next, period));
            kept.extend(periods.rev().take(*count as usize).filter_map(|backups| Some(&*backups.last()?.id)));
        }
        all.iter().map(|it| &*it.id).filter(|id| !kept.contains(id)).collect()
    }
}

/// Whether a backup may have files that the next one lacks, although no program has deleted them.
fn is_break(backup: &ListedBackup, next: &ListedBackup) -> bool {
    next.rewound_at > backup.rewound_at
        || backup.parts.iter().any(|part| next.parts.iter().all(|it| it.series != part.series))
}

/// What the backups of one period have in common, in UTC.
fn period_of(backup: &ListedBackup, period: &str) -> String {
    let format = match period {
        "hourly" => "%F %H",
        "daily" => "%F",
        "weekly" => "%G %V",
        "monthly" => "%Y %m",
        "yearly" => "%Y",
        _ => return backup.id.clone(),
    };
    jiff::Timestamp::from_millisecond(backup.taken_at.0).unwrap_or_default().strftime(format).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_host::backups::StoredBackup;

    const TIMES: [&str; 7] = [
        "2025-11-30T23:59",
        "2025-12-28T12:00",
        "2025-12-29T12:00",
        "2025-12-31T12:00",
        "2026-01-01T09:10",
        "2026-01-01T10:10",
        "2026-01-01T10:50",
    ];

    fn at(time: &str) -> Timestamp {
        Timestamp(format!("{time}Z").parse::<jiff::Timestamp>().expect("a time").as_millisecond())
    }

    /// The positions in [`TIMES`] that are deleted. `tags` gives the further tags of each.
    fn expired(keep: &str, (is_begun_here, now): (bool, &str), tags: impl Fn(usize) -> &'static str) -> String {
        let listed = TIMES.iter().enumerate().filter_map(|(id, time)| {
            let tags = ["series=s", "part=s=instance/db", tags(id)].map(str::to_owned).into();
            ListedBackup::read("", StoredBackup { id: id.to_string(), taken_at: at(time), member: String::new(), tags })
        });
        let listed = Vec::from_iter(listed);
        let rules = SeriesRules {
            subject: listed[0].parts[0].clone(),
            keep: Retention::read(keep).expect("rules"),
            is_begun_here,
        };
        rules.expired(&listed, "own", at(now)).concat()
    }

    const HERE: (bool, &str) = (true, "2026-01-02T00:00");

    #[test]
    fn each_rule_keeps_the_last_backup_of_its_latest_periods() {
        for (keep, deleted) in [
            ("2", "01234"),
            ("hourly=2", "01235"),
            ("daily=3", "0145"),
            ("weekly=2", "02345"),
            ("monthly=3", "1245"),
            ("last=2,yearly=2", "0124"),
        ] {
            assert_eq!(expired(keep, HERE, |_| ""), deleted, "{keep}");
        }
    }

    #[test]
    fn the_last_backup_before_a_break_stays() {
        assert_eq!(expired("1", HERE, |id| if id > 2 { "rewound=9" } else { "" }), "01345");
        assert_eq!(expired("1", HERE, |id| if id < 2 { "part=v=storage-volume/p/custom/v@a" } else { "" }), "02345");
    }

    #[test]
    fn backups_of_other_clusters_and_from_the_future_neither_expire_nor_count() {
        let writers =
            |id| ["", "", "cluster=other", "cluster=own", "cluster=own", "cluster=other", "cluster=other"][id];
        assert_eq!(expired("1", HERE, writers), "013");
        assert_eq!(expired("1", (false, HERE.1), writers), "3");
        assert_eq!(expired("1", (true, "2025-12-30T00:00"), |_| ""), "01");
    }
}
