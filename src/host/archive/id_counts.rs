//! How many user and group ids a copy needs. LXD and Incus give a container millions, and Seedbed 65,536 unless
//! `security.idmap.size` asks for more. Pure.

use serde_json::Value;

use crate::{IdMap, IdRange};
use seedbed_model::{Config, decode, read_bool};

/// The key that gives a container more ids.
pub const ID_COUNT_KEY: &str = "security.idmap.size";

/// What `nobody` is on some NFS servers. No range reaches it.
const IDS_MAX: u32 = u32::MAX - 1;

/// The ids of one container, there and here.
#[derive(Clone, Debug)]
pub struct IdCounts {
    /// How many it has on the source.
    there: u32,
    /// How many the manifests give it.
    here: u32,
    /// Those of `raw.idmap`, which it has beside these.
    mapped: Vec<IdRange>,
}

impl IdCounts {
    /// Those of a container with this `volatile.idmap.next` there and these keys here; `None` when it loses none.
    pub fn new(map_there: Option<&str>, config: &Config) -> Option<Self> {
        let entries: Vec<Value> = map_there.and_then(|text| decode::text(text).ok()).unwrap_or_default();
        let end = |entry: &Value| entry["Nsid"].as_u64()?.checked_add(entry["Maprange"].as_u64()?)?.try_into().ok();
        let there = entries.iter().filter_map(end).max().unwrap_or(IDS_MAX);
        let here = config.value(ID_COUNT_KEY).and_then(|size| size.parse().ok()).unwrap_or(0).max(IdRange::COUNT);
        let raw = IdMap::read(config.value("raw.idmap").unwrap_or_default()).unwrap_or_default();
        let mapped = raw.users.iter().chain(&raw.groups).map(|it| it.in_container()).collect();
        let is_privileged = config.value("security.privileged").and_then(read_bool) == Some(true);
        (!is_privileged && there > here).then_some(Self { there, here, mapped })
    }

    /// Whether the container has this id on the source, and would not have it here.
    pub fn loses(&self, id: u32) -> bool {
        (self.here..self.there).contains(&id) && !self.mapped.iter().any(|range| range.inside(id).is_some())
    }

    /// The number of ids that includes this one, if the container would lose it. The id may be the root of a nested container,
    /// whose other users have no files yet.
    pub fn count_for(&self, id: u32) -> Option<u32> {
        let count = id.checked_add(IdRange::COUNT).and_then(|count| count.checked_next_multiple_of(IdRange::COUNT));
        self.loses(id).then(|| count.unwrap_or(IDS_MAX).min(self.there))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAP: Option<&str> = Some(r#"[{"Isuid":true,"Hostid":1000000,"Nsid":0,"Maprange":10000000}]"#);

    #[test]
    fn a_copy_gets_more_ids_only_for_an_owner_that_it_had_and_would_lose() {
        let ids = IdCounts::new(MAP, &Config::from([("raw.idmap", "both 5000 7000000")])).expect("it loses some");
        let counts = [65_535, 65_536, 100_000, 7_000_000, 9_999_999, 10_000_000].map(|id| ids.count_for(id));
        assert_eq!(counts, [None, Some(131_072), Some(196_608), None, Some(10_000_000), None]);
        let larger = IdCounts::new(MAP, &Config::from([(ID_COUNT_KEY, "300000")])).expect("it loses some");
        assert_eq!([299_999, 300_000].map(|id| larger.loses(id)), [false, true]);
        assert!(IdCounts::new(MAP, &Config::from([("security.privileged", "true")])).is_none());
        assert!(IdCounts::new(Some(r#"[{"Nsid":0,"Maprange":65536}]"#), &Config::default()).is_none());
    }
}
