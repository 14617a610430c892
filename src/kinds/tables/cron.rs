//! Schedules in the format of crontab(5), in UTC.

use jiff::tz::TimeZone;

use seedbed_model::Timestamp;

const MONTHS: [&str; 12] = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const DAYS: [&str; 7] = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

const MINUTE_MS: i64 = 60_000;
const DAY_MINUTES: i64 = 24 * 60;
/// Every date falls on every weekday within this time.
const CYCLE_DAYS: i64 = 41 * 366;

/// One schedule. Each field has a bit for each of its values.
#[derive(Clone, Copy, Debug)]
pub struct Cron {
    minutes: u64,
    hours: u64,
    days: u64,
    months: u64,
    weekdays: u64,
    /// Whether both days and weekdays are named: then either will do.
    is_either: bool,
}

impl Cron {
    /// Five fields, or a keyword such as `@daily`. `seed` chooses the time that a keyword leaves open, so that not all are due at
    /// once.
    pub fn read(text: &str, seed: u64) -> Option<Self> {
        let (minute, hour) = (seed % 60, seed / 60 % 24);
        let text = match text.to_lowercase().as_str() {
            "@hourly" => format!("{minute} * * * *"),
            "@daily" => format!("{minute} {hour} * * *"),
            "@midnight" => format!("{minute} 0 * * *"),
            "@weekly" => format!("{minute} {hour} * * 0"),
            "@monthly" => format!("{minute} {hour} 1 * *"),
            "@annually" | "@yearly" => format!("{minute} {hour} 1 1 *"),
            fields => fields.to_owned(),
        };
        let [minutes, hours, days, months, weekdays] = text.split(' ').collect::<Vec<_>>()[..] else { return None };
        Some(Self {
            minutes: field(minutes, 0, 59, &[])?,
            hours: field(hours, 0, 23, &[])?,
            days: field(days, 1, 31, &[])?,
            months: field(months, 1, 12, &MONTHS)?,
            weekdays: field(weekdays, 0, 6, &DAYS)?,
            is_either: [days, weekdays].iter().all(|field| !field.starts_with(['*', '?'])),
        })
    }

    /// Whether it names the minute of this moment.
    pub fn names(&self, moment: Timestamp) -> bool {
        self.names_day(moment) && self.names_time(moment.0.div_euclid(MINUTE_MS))
    }

    /// The first minute after this moment that it names; `None` if it names a day that does not exist.
    pub fn next_after(&self, moment: Timestamp) -> Option<Timestamp> {
        let first = moment.0.div_euclid(MINUTE_MS) + 1;
        let starts = (0..CYCLE_DAYS).map(|days| (first.div_euclid(DAY_MINUTES) + days) * DAY_MINUTES);
        let starts = starts.filter(|start| self.names_day(Timestamp(start * MINUTE_MS)));
        let mut minutes = starts.flat_map(|start| start.max(first)..start + DAY_MINUTES);
        minutes.find(|minute| self.names_time(*minute)).map(|minute| Timestamp(minute * MINUTE_MS))
    }

    fn names_day(&self, moment: Timestamp) -> bool {
        let Ok(moment) = jiff::Timestamp::from_millisecond(moment.0) else { return false };
        let at = TimeZone::UTC.to_datetime(moment);
        let (day, weekday) = (has(self.days, at.day()), has(self.weekdays, at.weekday().to_sunday_zero_offset()));
        let is_the_day = if self.is_either { day || weekday } else { day && weekday };
        is_the_day && has(self.months, at.month())
    }

    /// `minute` counts from 1970.
    fn names_time(&self, minute: i64) -> bool {
        has(self.hours, minute.rem_euclid(DAY_MINUTES) / 60) && has(self.minutes, minute.rem_euclid(60))
    }
}

fn has(bits: u64, value: impl Into<i64>) -> bool {
    bits & (1 << value.into()) != 0
}

// Names are numbered from the lowest value.
fn field(text: &str, least: usize, greatest: usize, names: &[&str]) -> Option<u64> {
    let digits = |text: &str| text.parse::<usize>().ok().filter(|_| !text.starts_with('+'));
    let number = |text: &str| {
        let named = names.iter().position(|name| *name == text).map(|at| least + at);
        named.or_else(|| digits(text)).filter(|number| (least..=greatest).contains(number))
    };
    text.split(',').try_fold(0_u64, |bits, part| {
        let (span, step) = part.split_once('/').map_or((part, None), |(span, step)| (span, Some(step)));
        let (first, last) = match span.split_once('-') {
            Some((first, last)) => (number(first)?, number(last)?),
            None if matches!(span, "*" | "?") => (least, greatest),
            None if step.is_some() => (number(span)?, greatest),
            None => (number(span)?, number(span)?),
        };
        let step = step.map_or(Some(1), digits).filter(|step| *step > 0 && first <= last)?;
        Some((first..=last).step_by(step).fold(bits, |bits, value| bits | (1 << value)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_names_its_minutes() {
        // January 1970 began on a Thursday.
        for (text, times) in [
            ("@daily", 31),
            ("@weekly", 4),
            ("*/15 6-7 2 * *", 8),
            ("50/5 0 * jan thu", 10),
            ("0 0 2 * thu", 6),
            ("* * * feb *", 0),
        ] {
            let cron = Cron::read(text, 777).expect(text);
            assert_eq!(
                (0..31 * 24 * 60).filter(|minute| cron.names(Timestamp(minute * 60_000))).count(),
                times,
                "{text}"
            );
        }
    }
}
