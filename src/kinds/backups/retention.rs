//! How many backups are kept: `daily=7,weekly=4`.

/// The periods, as restic names them. `last` counts backups.
const PERIODS: [&str; 6] = ["last", "hourly", "daily", "weekly", "monthly", "yearly"];

/// For each period, how many of the latest ones keep their last backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Retention(pub Vec<(&'static str, u32)>);

impl Retention {
    /// Reads a list of `PERIOD=COUNT`. A number alone stands for `last`. Every rule keeps the latest backup.
    ///
    /// # Errors
    /// What is wrong with the text.
    pub fn read(text: &str) -> Result<Self, String> {
        let mut rules = Vec::new();
        for rule in text.split(',').map(str::trim) {
            let (period, count) = rule.split_once('=').unwrap_or(("last", rule));
            let period = PERIODS.into_iter().find(|known| *known == period.trim());
            let Some((period, count)) = period.zip(count.trim().parse().ok().filter(|count| *count > 0)) else {
                let periods = PERIODS.join(", ");
                return Err(format!("`{rule}` is not PERIOD=COUNT, with a count above 0 and one of {periods}"));
            };
            if rules.iter().any(|(earlier, _)| *earlier == period) {
                return Err(format!("`{period}` is named twice"));
            }
            rules.push((period, count));
        }
        Ok(Self(rules))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_read_and_none_keeps_nothing() {
        assert_eq!(Retention::read("daily=7, weekly = 4"), Ok(Retention(vec![("daily", 7), ("weekly", 4)])));
        assert_eq!(Retention::read("3"), Ok(Retention(vec![("last", 3)])));
        for bad in ["0", "daily=0", "daily", "dayly=7", "daily=-1", "daily=7,", "daily=1,daily=2"] {
            assert!(Retention::read(bad).is_err(), "{bad}");
        }
    }
}
