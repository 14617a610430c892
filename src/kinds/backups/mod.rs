//! What instances, profiles and volumes declare of backups: the keys `backups.*`. It stands outside of the folders of the
//! kinds, because several of them use it.

mod restore;
mod retention;
mod status;

use crate::custom_volume::VolumeName;
use crate::registry::{Need, Problem};
use crate::tables::cron::Cron;
use seedbed_model::{Code, Config, Key, ShellWords, Timestamp, words};

pub use restore::{AwaitedRestore, BackupRestore};
pub use retention::Retention;
pub use status::{BackupActivity, BackupFailure, BackupStatus, GoodBackup};

/// The kind of backup targets in keys.
pub const TARGET_KIND: &str = "backup-target";

/// The name of the target. Without it, the other keys have no effect.
pub const TARGET: &str = "backups.target";
/// When a backup is made.
pub const SCHEDULE: &str = "backups.schedule";
/// How many backups are kept.
pub const KEEP: &str = "backups.keep";
/// The paths that backups leave out.
pub const EXCLUDE: &str = "backups.exclude";
/// When the latest backup is verified.
pub const VERIFY: &str = "backups.verify";
/// The shell command that runs in an instance before its files are captured.
pub const BEFORE: &str = "backups.before";
/// The shell command that runs afterwards.
pub const AFTER: &str = "backups.after";

/// The schedule of an object that names none.
pub const SCHEDULE_DEFAULT: &str = "@daily";
/// The schedule without any time.
pub const NEVER: &str = "@never";

/// The reference of a configuration to its target.
pub fn need(config: &Config) -> Option<Need> {
    config.value(TARGET).map(|name| Need::required(Key::new(TARGET_KIND, name), &["config", TARGET]))
}

/// The arguments with which the commands of `seedbed backup` name an instance or a volume.
pub fn argument_words(key: &Key) -> ShellWords {
    let name = match (VolumeName::of(key), &key.location) {
        (Some(volume), Some(member)) => words!("--volume {}/{}@{}", volume.pool, volume.name, member),
        (Some(volume), None) => words!("--volume {}/{}", volume.pool, volume.name),
        (None, _) => words!("{}", key.name),
    };
    words!("{} {}", name, key.project.option_words())
}

/// The name of a record about an object. A name cannot contain the separators of a key.
fn record_name(object: &Key) -> String {
    object.to_string().replace('%', "%25").replace('@', "%40").replace(':', "%3A").replace('/', "%2F")
}

/// The problems of the keys that their forms do not show.
pub fn check(config: &Config) -> Vec<Problem> {
    let keep = config.value(KEEP).and_then(|text| Some((KEEP, Retention::read(text).err()?)));
    let schedules = [SCHEDULE, VERIFY].into_iter().filter_map(|key| Some((key, unreachable_day(config.value(key)?)?)));
    let problem = |(key, fault): (&str, String)| {
        Problem::in_value(Code::InvalidServerValue, &["config", key], format!("`{key}`: {fault}"))
    };
    let excluded = exclusions(config).find_map(|path| Some((EXCLUDE, format!("`{path}` {}", pattern_fault(path)?))));
    keep.into_iter().chain(schedules).chain(excluded).map(problem).collect()
}

/// The first time after `moment` in a list of schedules. `seed` chooses the time that a keyword leaves open.
pub fn next_time(schedules: &str, seed: u64, moment: Timestamp) -> Option<Timestamp> {
    schedules.split(", ").filter_map(|text| Cron::read(text, seed)?.next_after(moment)).min()
}

/// The fault of a list of schedules in which one names a day that does not exist.
pub fn unreachable_day(schedules: &str) -> Option<String> {
    let is_never = |text: &&str| Cron::read(text, 0).is_some_and(|cron| cron.next_after(Timestamp(0)).is_none());
    schedules.split(", ").find(is_never).map(|text| format!("`{text}` names a day that does not exist"))
}

/// The patterns of [`EXCLUDE`].
pub fn exclusions(config: &Config) -> impl Iterator<Item = &str> {
    let all = config.value(EXCLUDE).unwrap_or_default().split([',', '\n']).map(str::trim);
    all.filter(|path| !path.is_empty()).map(|path| path.trim_end_matches('/'))
}

/// Whether a pattern below a directory covers all of that.
pub fn covers_all(pattern: &str) -> bool {
    ["", "/*", "/**", "/**/*"].contains(&pattern)
}

fn pattern_fault(pattern: &str) -> Option<&'static str> {
    let is_name = |step: &str| !["", ".", ".."].contains(&step) && !step.contains(['[', '\\']);
    match pattern.strip_prefix('/') {
        _ if covers_all(pattern) => Some("would leave everything out"),
        Some(rest) if rest.split('/').all(is_name) => None,
        _ => Some("is not an absolute path with no other wildcards than ?, * and **, as in /var/cache/*,/srv/**/*.tmp"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> Timestamp {
        Timestamp(text.parse::<jiff::Timestamp>().expect("a time").as_millisecond())
    }

    #[test]
    fn the_next_time_is_the_earliest_of_all_schedules_and_never_the_present_minute() {
        let now = at("2026-03-01T02:30:10Z");
        for (schedules, next) in [
            ("30 2 * * *", "2026-03-02T02:30:00Z"),
            ("* * * * *", "2026-03-01T02:31:00Z"),
            ("0 0 29 2 *", "2028-02-29T00:00:00Z"),
            ("@yearly, 0 12 * * mon", "2026-03-02T12:00:00Z"),
        ] {
            assert_eq!(next_time(schedules, 0, now), Some(at(next)), "{schedules}");
        }
        assert_eq!(next_time(NEVER, 0, now), None);
    }

    #[test]
    fn a_schedule_that_never_occurs_is_refused() {
        let problems = check(&Config::from([(SCHEDULE, "@daily, 0 0 30 2 *"), (VERIFY, NEVER)]));
        let messages: Vec<&str> = problems.iter().map(|problem| problem.message.as_str()).collect();
        assert_eq!(messages, ["`backups.schedule`: `0 0 30 2 *` names a day that does not exist"]);
    }
}
