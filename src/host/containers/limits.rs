//! How much of a machine a container may use, as LXD's keys `limits.*` say it.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use seedbed_model::{ByteSize, ByteSizeError};

/// The limits of a container. What is `None` has none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// The processors that it may use: `limits.cpu`.
    pub cpus: Option<Cpus>,
    /// The memory that it may use: `limits.memory`.
    pub memory: Option<Memory>,
    /// How many processes and threads it may have: `limits.processes`.
    pub processes: Option<u64>,
}

/// Processors, as `4`, `0-3` or `1,5`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cpus {
    /// As many as this. The machine chooses those that fewest containers use.
    Count(u32),
    /// These.
    Set(BTreeSet<u32>),
}

/// Memory, as `512MiB` or `50%`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Memory {
    /// So many bytes.
    Bytes(u64),
    /// So many hundredths of the machine's.
    Percent(u8),
}

/// Text that is no limit.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LimitError {
    /// It names no processors.
    #[error("`{0}` is not a CPU limit: write a count such as 2, or a set such as 0-3 or 1,5")]
    Cpus(String),
    /// It is no part of a whole.
    #[error("`{0}` is not a share of the memory: write a percentage from 1% to 100%")]
    Percent(String),
    /// It is no size.
    #[error(transparent)]
    Size(#[from] ByteSizeError),
}

/// No machine has as many: what is larger is a mistake, and would be counted out one by one.
const CPUS_MAX: u32 = 8192;

impl Cpus {
    /// The processors of a container: those that were named, or of the machine's those that fewest `others` have, lowest
    /// numbers first.
    pub fn choose(&self, machine: &BTreeSet<u32>, others: &[BTreeSet<u32>]) -> BTreeSet<u32> {
        match self {
            Self::Set(cpus) => cpus.clone(),
            Self::Count(count) => {
                let users = |cpu: u32| others.iter().filter(|other| other.contains(&cpu)).count();
                let mut by_use: Vec<(usize, u32)> = machine.iter().map(|cpu| (users(*cpu), *cpu)).collect();
                by_use.sort_unstable();
                by_use.into_iter().take(*count as usize).map(|(_, cpu)| cpu).collect()
            }
        }
    }

    /// Processors in the form of the kernel: `0-3,8`.
    pub fn list(cpus: &BTreeSet<u32>) -> String {
        let mut ranges: Vec<(u32, u32)> = Vec::new();
        for cpu in cpus {
            match ranges.last_mut() {
                Some((_, last)) if *last + 1 == *cpu => *last = *cpu,
                _ => ranges.push((*cpu, *cpu)),
            }
        }
        let range = |(first, last): &(u32, u32)| match first == last {
            true => first.to_string(),
            false => format!("{first}-{last}"),
        };
        ranges.iter().map(range).collect::<Vec<_>>().join(",")
    }

    /// Processors from the form of the kernel.
    pub fn of_list(text: &str) -> Option<BTreeSet<u32>> {
        let mut cpus = BTreeSet::new();
        for range in text.trim().split(',') {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let (first, last): (u32, u32) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
            if first > last || last >= CPUS_MAX {
                return None;
            }
            cpus.extend(first..=last);
        }
        Some(cpus)
    }
}

impl FromStr for Cpus {
    type Err = LimitError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.trim().parse() {
            Ok(0) => Err(LimitError::Cpus(text.to_owned())),
            Ok(count) => Ok(Self::Count(count)),
            Err(_) => Self::of_list(text).map(Self::Set).ok_or_else(|| LimitError::Cpus(text.to_owned())),
        }
    }
}

impl Memory {
    /// The limit in bytes, of a machine that has `total`.
    pub fn bytes(self, total: u64) -> u64 {
        match self {
            Self::Bytes(bytes) => bytes,
            Self::Percent(percent) => total / 100 * u64::from(percent),
        }
    }
}

impl FromStr for Memory {
    type Err = LimitError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let Some(percent) = text.trim().strip_suffix('%') else { return Ok(Self::Bytes(text.parse::<ByteSize>()?.0)) };
        let percent = percent.trim().parse().ok().filter(|percent| (1..=100).contains(percent));
        percent.map(Self::Percent).ok_or_else(|| LimitError::Percent(text.to_owned()))
    }
}

impl fmt::Display for Cpus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Count(count) => count.fmt(f),
            Self::Set(cpus) => f.pad(&Self::list(cpus)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processors_are_a_number_or_a_list() {
        assert_eq!("2".parse(), Ok(Cpus::Count(2)));
        assert_eq!("0-2,7".parse(), Ok(Cpus::Set([0, 1, 2, 7].into())));
        assert_eq!("7,0-2,1".parse::<Cpus>().expect("a list").to_string(), "0-2,7");
        for text in ["", "0", "-1", "3-1", "a", "0-4000000000", "1,,2"] {
            assert!(text.parse::<Cpus>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_container_gets_the_processors_that_fewest_others_use() {
        let machine = BTreeSet::from([0, 1, 2, 3]);
        let others = [BTreeSet::from([0, 1]), BTreeSet::from([0, 2])];
        assert_eq!(Cpus::Count(2).choose(&machine, &others), BTreeSet::from([1, 3]));
        assert_eq!(Cpus::Count(9).choose(&machine, &others), machine, "as many as there are");
        assert_eq!(Cpus::Set([5].into()).choose(&machine, &others), BTreeSet::from([5]));
    }

    #[test]
    fn memory_is_a_size_or_a_part_of_the_machine() {
        assert_eq!("512MiB".parse(), Ok(Memory::Bytes(512 << 20)));
        assert_eq!("25%".parse::<Memory>().expect("a part").bytes(4_000), 1_000);
        for text in ["0%", "101%", "%", "x", "-1%"] {
            assert!(text.parse::<Memory>().is_err(), "{text}");
        }
    }
}
