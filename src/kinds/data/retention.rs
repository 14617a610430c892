//! How long retired data is kept.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::records::confirmation::PendingConfirmation;
use crate::records::trial::Trial;
use seedbed_model::{ClusterState, Key, Spec, read_duration};

/// The server key with that time.
pub const KEEP_DELETED: &str = "storage.keep_deleted";

const TIME: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(365 * 24 * 3600);

/// Reads a value of [`KEEP_DELETED`].
pub fn read_retention(text: &str) -> Option<Duration> {
    read_duration(text).filter(|time| TIME.contains(time))
}

/// The longest time in these server configurations, with its text. An entry that changes the key has two.
pub fn retention<'a>(servers: impl IntoIterator<Item = &'a Spec>) -> Option<(Duration, &'a str)> {
    let values = servers.into_iter().filter_map(|spec| spec.0.get("config")?.get(KEEP_DELETED)?.as_str());
    values.filter_map(|text| Some((read_retention(text)?, text))).max()
}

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
        for text in ["7", "d", "0s", "366d", "1w", "-1d", "99999999999999999999d"] {
            assert_eq!(read_retention(text), None, "{text}");
        }
    }
}
