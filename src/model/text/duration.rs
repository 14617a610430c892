//! Durations as milliseconds, which the API and the store count in, and as people write them.

use std::time::Duration;

/// The whole milliseconds of a duration.
pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// The units in the order in which they are written, with their milliseconds.
const UNITS: [(&str, u64); 5] = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];

/// Reads numbers with their units: `500ms`, `30s`, `1h30m` or `7d`.
pub fn read_duration(text: &str) -> Option<Duration> {
    let (mut rest, mut units, mut ms) = (text, UNITS.iter(), 0_u64);
    loop {
        let (number, tail) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit())?);
        let unit;
        (unit, rest) = tail.split_at(tail.find(|letter: char| letter.is_ascii_digit()).unwrap_or(tail.len()));
        let (_, ms_each) = units.find(|(name, _)| *name == unit)?;
        ms = ms.checked_add(number.parse::<u64>().ok()?.checked_mul(*ms_each)?)?;
        if rest.is_empty() {
            return Some(Duration::from_millis(ms));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_a_number_with_its_unit() {
        for (text, ms) in [("500ms", 500), ("30s", 30_000), ("5m", 300_000), ("1h", 3_600_000)] {
            assert_eq!(read_duration(text), Some(Duration::from_millis(ms)), "{text}");
        }
        for (text, seconds) in [("1d", 86_400), ("1h30m", 5_400), ("1m0s", 60)] {
            assert_eq!(read_duration(text), Some(Duration::from_secs(seconds)), "{text}");
        }
        for wrong in ["", "1h30", "30m1h", "1h1h", "30", "s", "-1s", "1.5s", "1 h", "5min", "9999999999999999999h"] {
            assert_eq!(read_duration(wrong), None, "{wrong}");
        }
    }
}
