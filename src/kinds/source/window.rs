//! Maintenance windows: the times of the week at which a source may change the cluster, in UTC.

use seedbed_model::Timestamp;

const DAY_MS: i64 = 86_400_000;
/// From the weekday of 1970-01-01 on.
const DAYS: [&str; 7] = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"];

/// One window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// The days on which it opens, as places in [`DAYS`].
    days: Vec<i64>,
    start_ms: i64,
    length_ms: i64,
}

impl Window {
    /// Reads `22:00-02:00` or `mon-wed,sat 02:00-04:00`. An end that is not after the start is on the next day.
    pub fn read(text: &str) -> Option<Self> {
        let text = text.to_lowercase();
        let (days, times) = text.split_once(' ').unwrap_or(("mon-sun", text.as_str()));
        let (start, end) = times.split_once('-')?;
        let (start_ms, end_ms) = (time_ms(start)?, time_ms(end)?);
        let days = days.split(',').map(span).collect::<Option<Vec<_>>>()?.concat();
        Some(Self { days, start_ms, length_ms: (end_ms - start_ms - 1).rem_euclid(DAY_MS) + 1 })
    }

    /// When it has opened, if it is open at `now`; otherwise when it opens next.
    pub fn opening(&self, now: Timestamp) -> Option<Timestamp> {
        let today = now.0.div_euclid(DAY_MS);
        let days = (today - 1..=today + 7).filter(|day| self.days.contains(&day.rem_euclid(7)));
        days.map(|day| Timestamp(day * DAY_MS + self.start_ms)).find(|start| now.0 < start.0 + self.length_ms)
    }
}

fn span(text: &str) -> Option<Vec<i64>> {
    let day = |name: &str| (0_i64..).zip(DAYS).find(|(_, day)| *day == name).map(|(place, _)| place);
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last) = (day(first)?, day(last)?);
    Some((0..=(last - first).rem_euclid(7)).map(|later| (first + later) % 7).collect())
}

fn time_ms(text: &str) -> Option<i64> {
    let parts = text.split(':').map(|part| part.parse::<u8>().ok().map(i64::from)).collect::<Option<Vec<_>>>()?;
    match parts[..] {
        [hour @ 0..=23, minute @ 0..=59] => Some((hour * 60 + minute) * 60_000),
        [hour @ 0..=23, minute @ 0..=59, second @ 0..=59] => Some((hour * 60 + minute) * 60_000 + second * 1000),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A moment of January 2024, which began on a Monday.
    fn at(text: &str) -> Timestamp {
        Timestamp(format!("2024-01-{text}:00Z").parse::<jiff::Timestamp>().expect("a time").as_millisecond())
    }

    #[test]
    fn a_window_includes_its_start_and_may_last_over_midnight_and_the_weekend() {
        for (window, now, opening) in [
            ("02:00-04:00", "01T02:00", "01T02:00"),
            ("02:00-04:00", "01T04:00", "02T02:00"),
            ("Mon 22:00-02:00", "02T01:59", "01T22:00"),
            ("mon 02:00-04:00", "01T05:00", "08T02:00"),
            ("sat-mon 00:00-00:00", "07T23:59", "07T00:00"),
            ("tue,wed-fri 09:00-17:00", "05T18:00", "09T09:00"),
        ] {
            assert_eq!(Window::read(window).and_then(|it| it.opening(at(now))), Some(at(opening)), "{window} {now}");
        }
    }

    #[test]
    fn other_texts_are_no_windows() {
        for text in ["", "sat", "2-4", "02:00-25:00", "someday 02:00-04:00", "sat 02:00-04:00 CET"] {
            assert_eq!(Window::read(text), None, "{text}");
        }
    }
}
