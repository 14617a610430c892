//! Which backups of a series are deleted. Pure.

use std::collections::BTreeMap;

use crate::coverage::BackupSet;
use crate::layout::{BackupPart, ListedBackup};
use crate::schedule::is_past;
use seedbed_kinds::backup_target::BackupTargetSpec;
use seedbed_kinds::backups::{BackupRestore, KEEP, Retention};
use seedbed_model::Timestamp;

/// The rules of one series.
#[derive(Default)]
pub struct SeriesRules {
    pub series: String,
    /// Without it, all backups stay.
    pub keep: Option<Retention>,
    pub target: BackupTargetSpec,
    /// Whether this cluster has begun the series. Only then do backups without a cluster's tag count as its own.
    pub is_begun_here: bool,
    /// See [`BackupRestore::taken_over_at`].
    pub taken_over_at: Option<Timestamp>,
}

impl SeriesRules {
    /// The rules of an instance or a volume, or without one those of the database.
    pub fn of(set: Option<&BackupSet<'_>>, target: &BackupTargetSpec, cluster: &str) -> Self {
        let series =
            set.map_or_else(|| BackupPart::of_database(cluster), |it| BackupPart::of(it.subject, cluster)).series;
        let keep = set.map_or(Some(&*target.database_keep), |it| it.value(KEEP));
        Self {
            keep: keep.and_then(|text| Retention::read(text).ok()),
            target: target.clone(),
            is_begun_here: set.is_none_or(|it| series == BackupPart::own_series(it.subject, cluster)),
            taken_over_at: set.and_then(|it| BackupRestore::of(&it.subject.spec)?.taken_over_at),
            series,
        }
    }

    /// Each backup of the series, with the reasons for which it stays. `listed` has the oldest first.
    pub fn judge<'a>(
        &self,
        listed: &'a [ListedBackup],
        cluster: &str,
        now: Timestamp,
    ) -> Vec<(&'a ListedBackup, Vec<&'static str>)> {
        let exemption = |it: &ListedBackup| match &self.keep {
            _ if self.target.read_only => Some("read-only target"),
            None => Some("no rules"),
            _ if !it.is_written_by(cluster, self.is_begun_here) && Some(it.taken_at) > self.taken_over_at => {
                Some("other cluster")
            }
            // It would take the place of every real one.
            _ => (!is_past(it.taken_at, now)).then_some("dated ahead"),
        };
        let series = || listed.iter().filter(|it| it.parts[0].series == self.series);
        let counted: Vec<&ListedBackup> = series().filter(|it| exemption(it).is_none()).collect();
        let mut kept = self.keep.as_ref().map(|keep| kept_by(keep, &counted)).unwrap_or_default();
        let judge = |it: &'a ListedBackup| {
            let others = exemption(it).into_iter().chain(self.target.protects(&it.id).then_some("protected"));
            (it, kept.remove(&*it.id).into_iter().flatten().chain(others).collect())
        };
        series().map(judge).collect()
    }

    /// The ids of the backups that nothing keeps.
    pub fn expired(&self, listed: &[ListedBackup], cluster: &str, now: Timestamp) -> Vec<String> {
        self.judge(listed, cluster, now)
            .into_iter()
            .filter(|(_, reasons)| reasons.is_empty())
            .map(|(it, _)| it.id.clone())
            .collect()
    }
}

/// The rules that keep a backup, by its id.
fn kept_by<'a>(keep: &Retention, all: &[&'a ListedBackup]) -> BTreeMap<&'a str, Vec<&'static str>> {
    let mut kept: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let mut add = |backup: &'a ListedBackup, reason| kept.entry(&*backup.id).or_default().push(reason);
    for (period, count) in &keep.periods {
        let periods = all.chunk_by(|one, next| period_of(one, period) == period_of(next, period));
        periods.rev().take(*count as usize).filter_map(<[_]>::last).for_each(|it| add(it, *period));
    }
    if let Some((hours, latest)) = keep.within_hours.zip(all.last()) {
        let recent = all.iter().filter(|it| latest.taken_at.since_ms(it.taken_at) <= u64::from(hours) * 3_600_000);
        recent.for_each(|it| add(it, "within"));
    }
    all.windows(2).filter(|pair| is_break(pair[0], pair[1])).for_each(|pair| add(pair[0], "before a break"));
    kept
}

/// Whether a backup may have files that the next one lacks, although no program has deleted them.
fn is_break(backup: &ListedBackup, next: &ListedBackup) -> bool {
    next.rewound_at > backup.rewound_at
        || !next.excluded.is_empty() && next.excluded != backup.excluded
        || !backup.writer.is_empty() && next.writer != backup.writer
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
    fn expired(keep: &str, (rules, now): (SeriesRules, &str), tags: impl Fn(usize) -> &'static str) -> String {
        let listed = TIMES.iter().enumerate().filter_map(|(id, time)| {
            let tags = ["series=s", "part=s=instance/db", tags(id)]
                .map(|it| it.replace("own", &crate::layout::writer("own")))
                .into();
            ListedBackup::read("", StoredBackup { id: id.to_string(), taken_at: at(time), member: String::new(), tags })
        });
        let listed = Vec::from_iter(listed);
        let rules = SeriesRules { series: "s".to_owned(), keep: Retention::read(keep).ok(), ..rules };
        rules.expired(&listed, "own", at(now)).concat()
    }

    fn here() -> (SeriesRules, &'static str) {
        (SeriesRules { is_begun_here: true, ..SeriesRules::default() }, "2026-01-02T00:00")
    }

    #[test]
    fn each_rule_keeps_the_last_backup_of_its_latest_periods() {
        for (keep, deleted) in [
            ("2", "01234"),
            ("within=1d", "012"),
            ("within=1h,yearly=0", "01234"),
            ("hourly=2", "01235"),
            ("daily=3", "0145"),
            ("weekly=2", "02345"),
            ("monthly=3", "1245"),
            ("last=2,yearly=2", "0124"),
        ] {
            assert_eq!(expired(keep, here(), |_| ""), deleted, "{keep}");
        }
    }

    #[test]
    fn the_last_backup_before_a_break_stays() {
        assert_eq!(expired("1", here(), |id| if id > 3 { "excluded=a" } else { "" }), "01245");
        assert_eq!(expired("1", here(), |id| if id > 2 { "rewound=9" } else { "" }), "01345");
        assert_eq!(expired("1", here(), |id| if id < 2 { "part=v=storage-volume/p/custom/v@a" } else { "" }), "02345");
    }

    #[test]
    fn backups_of_other_clusters_and_from_the_future_neither_expire_nor_count() {
        let writers =
            |id| ["", "", "cluster=other", "cluster=own", "cluster=own", "cluster=other", "cluster=other"][id];
        assert_eq!(expired("1", here(), writers), "013");
        assert_eq!(expired("1", (SeriesRules::default(), here().1), writers), "3");
        let taken_over = SeriesRules { taken_over_at: Some(at(TIMES[2])), ..SeriesRules::default() };
        assert_eq!(expired("1", (taken_over, here().1), writers), "013");
        assert_eq!(expired("1", (here().0, "2025-12-30T00:00"), |_| ""), "01");
    }

    #[test]
    fn protected_backups_and_those_of_a_read_only_target_stay() {
        for (read_only, deleted) in [(false, "01345"), (true, "")] {
            let target = BackupTargetSpec { read_only, protected_backups: vec!["2".to_owned()], ..Default::default() };
            assert_eq!(expired("1", (SeriesRules { target, ..here().0 }, here().1), |_| ""), deleted);
        }
    }
}
