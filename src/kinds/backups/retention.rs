//! How many backups are kept: `daily=7,weekly=4`.

/// The periods, as restic names them. `last` counts backups.
const PERIODS: [&str; 6] = ["last", "hourly", "daily", "weekly", "monthly", "yearly"];

/// Which backups of a series stay.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// For each period, how many of the latest ones keep their last backup.
    pub periods: Vec<(&'static str, u32)>,
    /// All backups stay that are at most this many hours older than the latest.
    pub within_hours: Option<u32>,
}

impl Retention {
    /// Reads a list of `PERIOD=COUNT` and `within=TIME`. A number alone stands for `last`. The latest backup always stays.
    ///
    /// # Errors
    /// What is wrong with the text.
    pub fn read(text: &str) -> Result<Self, String> {
        let (mut rules, mut names) = (Self::default(), Vec::new());
        for rule in text.split(',').map(str::trim) {
            let (name, value) =
                rule.split_once('=').map_or(("last", rule), |(name, value)| (name.trim(), value.trim()));
            if names.contains(&name) {
                return Err(format!("`{name}` is named twice"));
            }
            names.push(name);
            if name == "within" {
                rules.within_hours =
                    Some(hours(value).ok_or_else(|| format!("`{rule}` needs a time such as 48h, 30d or 8w"))?);
                continue;
            }
            let known = PERIODS.into_iter().find(|period| *period == name).zip(value.parse().ok());
            rules.periods.push(known.ok_or_else(|| {
                format!("`{rule}` is neither within=TIME nor PERIOD=COUNT, with one of {}", PERIODS.join(", "))
            })?);
        }
        let keeps_any = rules.within_hours.is_some() || rules.periods.iter().any(|(_, count)| *count > 0);
        if keeps_any { Ok(rules) } else { Err(format!("`{text}` would keep no backup")) }
    }

    /// Whether these rules may delete a backup that the `earlier` ones keep. Without rules, all backups stay.
    pub fn is_shorter_than(&self, earlier: Option<&Self>) -> bool {
        let Some(earlier) = earlier else { return true };
        let count =
            |wanted: &str| self.periods.iter().find(|(period, _)| *period == wanted).map_or(0, |(_, count)| *count);
        self.within_hours < earlier.within_hours || earlier.periods.iter().any(|(period, had)| count(period) < *had)
    }
}

fn hours(text: &str) -> Option<u32> {
    let read = |(unit, hours)| text.strip_suffix(unit)?.parse::<u32>().ok()?.checked_mul(hours);
    [('h', 1), ('d', 24), ('w', 168)].into_iter().find_map(read).filter(|hours| *hours > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_read_and_none_keeps_nothing() {
        assert_eq!(Retention::read("daily=7, weekly = 0").unwrap().periods, [("daily", 7), ("weekly", 0)]);
        assert_eq!(
            Retention::read("3,within=2d"),
            Ok(Retention { periods: vec![("last", 3)], within_hours: Some(48) })
        );
        for bad in [
            "within=3",
            "within=0d",
            "within=6m",
            "0",
            "daily=0",
            "daily",
            "dayly=7",
            "daily=-1",
            "daily=7,",
            "daily=1,daily=2",
        ] {
            assert!(Retention::read(bad).is_err(), "{bad}");
        }
    }
}
