//! Times for people: durations, and moments by the clock and in the time zone of the reader.

use std::time::Duration;

use jiff::tz::TimeZone;

use seedbed_model::Timestamp;

/// Smaller differences between two clocks are ignored. In milliseconds.
const SKEW_MS_MIN: u64 = 1_000;

/// The moment at which a screen is drawn, and the time zone of the reader.
#[derive(Clone, Debug)]
pub struct DisplayTime {
    now: Timestamp,
    zone: TimeZone,
    /// How far the cluster's clock is ahead of the reader's.
    skew: Skew,
}

/// How far the cluster's clock is ahead of the local one, in milliseconds. Deadlines follow the cluster's clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Skew(i64);

impl Skew {
    /// The skew when the cluster's clock shows `now`.
    pub fn of(now: Timestamp) -> Self {
        let ahead = now.0 - here().0;
        if ahead.unsigned_abs() < SKEW_MS_MIN { Self(0) } else { Self(ahead) }
    }

    /// The current moment.
    pub fn display_time(self) -> DisplayTime {
        DisplayTime { now: Timestamp(here().0.saturating_add(self.0)), zone: TimeZone::system(), skew: self }
    }
}

fn here() -> Timestamp {
    Timestamp(jiff::Timestamp::now().as_millisecond())
}

impl DisplayTime {
    /// The current moment by the local clock.
    pub fn here() -> Self {
        Skew::default().display_time()
    }

    /// This moment, in UTC.
    pub fn utc(now: Timestamp) -> Self {
        Self { now, zone: TimeZone::UTC, skew: Skew::default() }
    }

    /// `38 s (since 14:02:11)`, with the date if it is another day.
    pub fn since(&self, then: Timestamp) -> String {
        format!("{} (since {})", spoken(self.now.since_ms(then)), self.when(then))
    }

    /// The moment of the screen, on the clock of the cluster.
    pub(crate) fn moment(&self) -> Timestamp {
        self.now
    }

    /// How long ago a moment is: `38 s`.
    pub fn age(&self, then: Timestamp) -> String {
        spoken(self.now.since_ms(then))
    }

    /// The moment after this duration.
    pub fn after(&self, time: Duration) -> Timestamp {
        self.now.after(time)
    }

    /// How long it is until a moment.
    pub fn until_ms(&self, then: Timestamp) -> u64 {
        then.since_ms(self.now)
    }

    /// Whether a moment is over.
    pub fn is_past(&self, then: Timestamp) -> bool {
        then <= self.now
    }

    /// The moment before this duration.
    pub fn before(&self, time: Duration) -> Timestamp {
        Timestamp(self.now.0.saturating_sub(i64::try_from(time.as_millis()).unwrap_or(i64::MAX)))
    }

    /// `14:02:11` today, `2023-11-11 10:53` on another day.
    pub fn when(&self, then: Timestamp) -> String {
        let (Some(then), Some(now)) = (self.zoned(then), self.zoned(self.now)) else { return rfc3339(then) };
        let form = if then.date() == now.date() { "%H:%M:%S" } else { "%Y-%m-%d %H:%M" };
        then.strftime(form).to_string()
    }

    /// The day.
    pub fn day(&self) -> jiff::civil::Date {
        self.zoned(self.now).map(|now| now.date()).unwrap_or_default()
    }

    /// `14:02:11`: the time of day.
    pub fn clock(&self) -> String {
        self.zoned(self.now).map(|now| now.strftime("%H:%M:%S").to_string()).unwrap_or_default()
    }

    fn zoned(&self, at: Timestamp) -> Option<jiff::ZonedDateTime> {
        Some(
            jiff::Timestamp::from_millisecond(at.0.checked_sub(self.skew.0)?)
                .ok()?
                .to_zoned_datetime(self.zone.clone()),
        )
    }
}

/// RFC 3339, for data.
pub fn rfc3339(at: Timestamp) -> String {
    jiff::Timestamp::from_millisecond(at.0).map(|at| at.to_string()).unwrap_or_default()
}

/// A duration as people say it.
pub fn spoken(ms: u64) -> String {
    match ms / 1000 {
        0 => format!("{ms} ms"),
        seconds @ 1..120 => format!("{seconds} s"),
        seconds @ 120..7200 => format!("{} min", seconds / 60),
        seconds @ 7200..172_800 => format!("{} h", seconds / 3600),
        seconds => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_says_how_long_and_since_when() {
        let display_time = DisplayTime::utc(Timestamp(1_700_000_000_000));
        assert_eq!(display_time.since(Timestamp(1_699_999_962_000)), "38 s (since 22:12:42)");
        assert_eq!(display_time.since(Timestamp(1_699_700_000_000)), "3 days (since 2023-11-11 10:53)");
        assert_eq!(rfc3339(Timestamp(0)), "1970-01-01T00:00:00Z");
    }

    #[test]
    fn times_of_another_clock_are_shown_on_the_readers() {
        let (hour, now) = (3_600_000, Timestamp(1_700_000_000_000));
        let display_time = DisplayTime { skew: Skew(2 * hour), ..DisplayTime::utc(Timestamp(now.0 + 2 * hour)) };
        let until = display_time.after(Duration::from_secs(60));
        assert_eq!((display_time.when(until), display_time.until_ms(until)), ("22:14:20".to_owned(), 60_000));
        assert_eq!(DisplayTime::utc(now).when(Timestamp(now.0 + 60_000)), "22:14:20");
    }
}
