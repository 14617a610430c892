//! How long retired data is kept.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::records::confirmation::PendingConfirmation;
use crate::records::trial::Trial;
use seedbed_model::{ClusterState, Key, Spec, read_duration};

/// The server key with that time.
pub const KEEP_DELETED: &str = "storage.keep_deleted";

/// Without that key, how long the data stays that an apply gives up.
pub const DEFAULT_RETENTION: Duration = Duration::from_secs(7 * 24 * 3600);
const DEFAULT_TEXT: &str = "7d";

const TIME: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(365 * 24 * 3600);

/// Reads a value of [`KEEP_DELETED`]. Zero needs no unit.
pub fn read_retention(text: &str) -> Option<Duration> {
    if text == "0" {
        return Some(Duration::ZERO);
    }
    read_duration(text).filter(|time| time.is_zero() || TIME.contains(time))
}

/// How long data is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionTime<'a> {
    /// The time.
    pub time: Duration,
    /// The same as a configuration has it.
    pub text: &'a str,
    /// Whether nobody has asked for it.
    pub is_default: bool,
}

/// The time for what a request by hand replaces; `None` unless the key has one above zero. The longer one of the server's
/// configurations before and after the entry counts.
pub fn named_retention<'a>(servers: [Option<&'a Spec>; 2]) -> Option<RetentionTime<'a>> {
    longest(servers.into_iter().filter_map(|server| named_time(server?)))
}

/// The same for what an apply gives up, which a configuration without the key keeps too.
pub fn retention_of_apply<'a>(servers: [Option<&'a Spec>; 2]) -> Option<RetentionTime<'a>> {
    let default = RetentionTime { time: DEFAULT_RETENTION, text: DEFAULT_TEXT, is_default: true };
    longest(servers.into_iter().map(|server| server.and_then(named_time).unwrap_or(default)))
}

fn longest<'a>(times: impl Iterator<Item = RetentionTime<'a>>) -> Option<RetentionTime<'a>> {
    let longest = times.max_by_key(|retention| (retention.time, !retention.is_default));
    longest.filter(|retention| !retention.time.is_zero())
}

fn named_time(server: &Spec) -> Option<RetentionTime<'_>> {
    let text = retention_text(server)?;
    Some(RetentionTime { time: read_retention(text)?, text, is_default: false })
}

fn retention_text(server: &Spec) -> Option<&str> {
    server.0.get("config")?.get(KEEP_DELETED)?.as_str()
}

/// The kinds that [`open_applies`] reads.
pub const OPEN_APPLY_KINDS: [&str; 2] = [Trial::KIND, PendingConfirmation::KIND];

/// The applies that the cluster may still roll back by itself, by their names in the history. With a key, the trials that have not
/// changed that object are left out.
pub fn open_applies(state: &ClusterState, changed: Option<&Key>) -> Vec<String> {
    let trials = state.of_kind(Trial::KIND).filter_map(|record| record.spec.read::<Trial>().ok());
    let open = trials.filter(|it| it.verdict.is_none() && changed.is_none_or(|key| it.keys.contains(key)));
    let unconfirmed = state.get(&PendingConfirmation::key()).map(|record| record.spec.text("apply").to_owned());
    open.flat_map(|trial| trial.applies).chain(unconfirmed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_apply_keeps_data_unless_both_configurations_say_zero() {
        let server = |time: &str| Spec::of(&serde_json::json!({"config": {KEEP_DELETED: time}})).expect("a spec");
        let (unset, zero, hour) = (Spec::default(), server("0"), server("1h"));
        let text = |before, after| retention_of_apply([Some(before), Some(after)]).map(|retention| retention.text);
        assert_eq!(text(&unset, &unset), Some("7d"));
        assert_eq!(read_retention(DEFAULT_TEXT), Some(DEFAULT_RETENTION));
        assert_eq!(text(&unset, &zero), Some("7d"));
        assert_eq!(text(&zero, &hour), Some("1h"));
        assert_eq!(text(&zero, &zero), None);
        assert_eq!(named_retention([Some(&unset), None]), None);
    }

    #[test]
    fn the_time_has_a_unit_and_bounds() {
        for (text, seconds) in [("7d", 604_800), ("12h", 43_200), ("30m", 1_800), ("1s", 1), ("365d", 31_536_000)] {
            assert_eq!(read_retention(text), Some(Duration::from_secs(seconds)), "{text}");
        }
        for text in ["0", "0s", "0d"] {
            assert_eq!(read_retention(text), Some(Duration::ZERO), "{text}");
        }
        for text in ["7", "d", "500ms", "366d", "1w", "-1d", "99999999999999999999d"] {
            assert_eq!(read_retention(text), None, "{text}");
        }
    }
}
