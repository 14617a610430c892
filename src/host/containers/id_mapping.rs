//! `raw.idmap`: users and groups of the machine that a container has beside its own range.

use serde::{Deserialize, Serialize};

use super::id_range::IdRange;

/// One line of uid_map(5) or gid_map(5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct IdMapping {
    /// The first number in the container.
    pub inside: u32,
    /// The first number on the machine.
    pub outside: u32,
    /// How many numbers there are.
    pub count: u32,
}

/// The mappings of users and of groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdMap {
    /// Those of users.
    pub users: Vec<IdMapping>,
    /// Those of groups.
    pub groups: Vec<IdMapping>,
}

/// The kernel takes 340 lines, and each mapping may split the container's own range once more.
const MAPPINGS_MAX: usize = 100;

impl IdMapping {
    /// Its numbers on the machine.
    pub fn on_machine(self) -> IdRange {
        IdRange { first: self.outside, count: self.count }
    }

    /// Its numbers in the container.
    pub fn in_container(self) -> IdRange {
        IdRange { first: self.inside, count: self.count }
    }
}

impl IdMap {
    /// Reads lines such as `both 1000 1000` and `uid 50-60 500-510`: the machine's numbers come first.
    ///
    /// # Errors
    /// What is wrong with the first line that cannot be used.
    pub fn read(text: &str) -> Result<Self, String> {
        let mut map = Self::default();
        for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
            let wrong = |why: &str| format!("line {number}: {why}");
            let words: Vec<&str> = line.split_whitespace().collect();
            let [kind @ ("both" | "uid" | "gid"), outside, inside] = words[..] else {
                return Err(wrong("write both, uid or gid, the ID on the member, and the ID in the container"));
            };
            let ranges = range(outside).zip(range(inside)).filter(|(outside, inside)| outside.count == inside.count);
            let (outside, inside) = ranges.ok_or_else(|| wrong("write two IDs, or two ranges of one size"))?;
            let mapping = IdMapping { inside: inside.first, outside: outside.first, count: inside.count };
            for (_, list) in [("gid", &mut map.users), ("uid", &mut map.groups)].into_iter().filter(|it| it.0 != kind) {
                if list.iter().any(|it| it.in_container().overlaps(inside) || it.on_machine().overlaps(outside)) {
                    return Err(wrong("an earlier line maps one of these IDs"));
                }
                if list.len() == MAPPINGS_MAX {
                    return Err(wrong(&format!("at most {MAPPINGS_MAX} lines may map users, and as many groups")));
                }
                list.push(mapping);
            }
        }
        Ok(map)
    }

    /// Whether it maps nothing.
    pub fn is_empty(&self) -> bool {
        self.users.is_empty() && self.groups.is_empty()
    }

    /// These mappings, and the container's own range for all other numbers.
    #[must_use]
    pub fn within(&self, own: IdRange) -> Self {
        Self { users: filled(&self.users, own), groups: filled(&self.groups, own) }
    }
}

fn range(text: &str) -> Option<IdRange> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    // The largest number stands for no user.
    let (first, last): (u32, u32) = (first.parse().ok()?, last.parse().ok().filter(|last| *last < u32::MAX)?);
    Some(IdRange { first, count: last.checked_sub(first)? + 1 })
}

fn filled(custom: &[IdMapping], own: IdRange) -> Vec<IdMapping> {
    let mut custom = custom.to_vec();
    custom.sort();
    let gap = |from: u32, to: u32| {
        let count = to.min(own.count).checked_sub(from).filter(|count| *count > 0)?;
        Some(IdMapping { inside: from, outside: own.outside(from)?, count })
    };
    let (mut all, mut next) = (Vec::new(), 0);
    for mapping in custom {
        all.extend(gap(next, mapping.inside).into_iter().chain([mapping]));
        next = mapping.inside.saturating_add(mapping.count);
    }
    all.extend(gap(next, own.count));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_own_range_fills_the_gaps_between_the_lines() {
        let map = IdMap::read("both 1000 1000\r\n\n uid 50-60  0-10\ngid 7 70000").expect("a map");
        let map = map.within(IdRange { first: 100_000, count: 65_536 });
        let lines = |all: &[IdMapping]| all.iter().map(|it| (it.inside, it.outside, it.count)).collect::<Vec<_>>();
        assert_eq!(lines(&map.users), [(0, 50, 11), (11, 100_011, 989), (1000, 1000, 1), (1001, 101_001, 64_535)]);
        assert_eq!(lines(&map.groups), [(0, 100_000, 1000), (1000, 1000, 1), (1001, 101_001, 64_535), (70_000, 7, 1)]);
        for wrong in ["both 1", "user 1 1", "uid 1-2 1", "uid 2-1 2-1", "uid 4294967295 1", "uid 1 1\nboth 1 2"] {
            assert!(IdMap::read(wrong).is_err(), "{wrong}");
        }
    }
}
