//! How long retired data is kept.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::records::confirmation::PendingConfirmation;
use crate::records::trial::Trial;
use seedbed_model::{ClusterState, Key, Spec, read_duration};

/// The server key with that time.
pub const KEEP_DELETED: &str = "storage.keep_deleted";

/// Without that key, how long the data that an open apply has held stays once the apply is final.
pub const DEFAULT_RETENTION: Duration = Duration::from_secs(24 * 3600);

const TIME: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(365 * 24 * 3600);

/// Reads a value of [`KEEP_DELETED`]. Zero needs no unit.
pub fn read_retention(text: &str) -> Option<Duration> {
    if text == "0" {
        return Some(Duration::ZERO);
    }
    read_duration(text).filter(|time| time.is_zero() || TIME.contains(time))
}

/// The longest time in these server configurations, with its text; `None` unless one is above zero. An entry that changes the
/// key has two configurations.
pub fn retention<'a>(servers: impl IntoIterator<Item = &'a Spec>) -> Option<(Duration, &'a str)> {
    let values = servers.into_iter().filter_map(retention_text);
    let longest = values.filter_map(|text| Some((read_retention(text)?, text))).max();
    longest.filter(|(time, _)| !time.is_zero())
}

/// Whether a server configuration names a time of zero, which turns [`DEFAULT_RETENTION`] off.
pub fn keeps_nothing(server: &Spec) -> bool {
    retention_text(server).and_then(read_retention) == Some(Duration::ZERO)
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
