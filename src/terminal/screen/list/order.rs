//! The order of cells: `node2` before `node10`, `900 kB` before `1.2 MB`, yesterday before today.

use std::cmp::Ordering;
use std::mem::discriminant;

use seedbed_model::{ByteSize, natural_order};

/// What a cell is sorted by.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SortKey {
    /// The cell is empty.
    Empty,
    /// A number, a size or a duration, in thousandths of its base unit.
    Quantity(u128),
    /// A moment.
    Time(jiff::Timestamp),
    /// Other text, as runs of letters with the number after each.
    Text(Vec<(String, Option<u128>)>),
}

impl SortKey {
    /// The key of a cell.
    pub fn of(cell: &str) -> Self {
        if cell.is_empty() {
            return Self::Empty;
        }
        let known = quantity(cell).map(Self::Quantity).or_else(|| time(cell).map(Self::Time));
        known.unwrap_or_else(|| Self::Text(natural_order(cell)))
    }

    /// The order of two keys of one type. A word is neither more nor less than a size.
    pub fn compare(&self, other: &Self) -> Option<Ordering> {
        (discriminant(self) == discriminant(other)).then(|| self.cmp(other))
    }
}

fn quantity(cell: &str) -> Option<u128> {
    let text = cell.split(" (").next()?;
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    let number: f64 = number.parse().ok()?;
    let factor = match unit.trim() {
        "ms" => 0.001,
        "s" | "%" => 1.0,
        "m" | "min" => 60.0,
        "h" => 3_600.0,
        "days" => 86_400.0,
        unit => format!("1{unit}").parse::<ByteSize>().ok()?.0 as f64,
    };
    Some((number * factor * 1_000.0).round() as u128)
}

/// Screens show local times, and those of today without a date.
fn time(cell: &str) -> Option<jiff::Timestamp> {
    let today = || Some(cell.parse::<jiff::civil::Time>().ok()?.to_datetime(jiff::ZonedDateTime::now().date()));
    cell.parse::<jiff::Timestamp>().ok().or_else(|| {
        let local = cell.parse::<jiff::civil::DateTime>().ok().or_else(|| today().filter(|_| cell.contains(':')))?;
        jiff::tz::TimeZone::system().to_timestamp(local).ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_ordered_by_what_they_mean() {
        for (less, more) in [
            ("node2", "Node10"),
            ("10.0.0.9 (eth0)", "10.0.0.10 (eth0)"),
            ("900.50 kB", "1.20 MB"),
            ("1GB", "1GiB"),
            ("90 s (since 14:02:11)", "2 min (since 14:01:00)"),
            ("2023-11-11 10:53", "00:00:01"),
            ("2023-11-11T10:53:00.25Z", "2023-11-11T10:53:00.5Z"),
        ] {
            assert_eq!(SortKey::of(less).compare(&SortKey::of(more)), Some(Ordering::Less), "{less}, {more}");
        }
        assert_eq!(SortKey::of("unknown").compare(&SortKey::of("1GB")), None);
    }
}
