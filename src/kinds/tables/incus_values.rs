//! Values that later releases of Incus accept beyond the forms of the key table. LXD and Seedbed's members refuse them.

use super::form::Base;
use super::key_table::KeyInfo;

/// A release as its three numbers.
pub type ReleaseNumbers = [u32; 3];

/// Further values of one key.
pub struct IncusValues {
    /// The beginning of the names of the entities.
    pub entity: &'static str,
    /// The key.
    pub key: &'static str,
    /// One such value.
    pub example: &'static str,
    /// A regular expression that all of them match, for schemas.
    pub pattern: &'static str,
    /// The first release with them in each long-term series that has gained them, and then the first of all others.
    pub since: &'static [ReleaseNumbers],
    accepts: fn(&str) -> bool,
}

const SCHEDULES: IncusValues = IncusValues {
    entity: "instance",
    key: "snapshots.schedule",
    example: "0 3 L * 7",
    pattern: r"\S+(?: \S+){4}(?:, .+)*",
    since: &[[6, 0, 5], [6, 10, 0]],
    accepts: is_schedule,
};

const IPV4_PREFIXES: IncusValues = IncusValues {
    entity: "device-nic-bridged",
    key: "ipv4.address",
    example: "10.7.0.5/24",
    pattern: "[0-9.]+/[0-9]+",
    since: &[[7, 0, 1], [7, 1, 0]],
    accepts: |value| Base::Prefix4.fits(value),
};

/// All of them.
pub static ALL: [IncusValues; 9] = [
    IncusValues {
        entity: "instance",
        key: "boot.autostart",
        example: "last-state",
        pattern: "last-state",
        since: &[[6, 0, 6], [6, 21, 0]],
        accepts: |value| value == "last-state",
    },
    IncusValues {
        entity: "instance",
        key: "cluster.evacuate",
        example: "refresh-migrate",
        pattern: "refresh-migrate",
        since: &[[7, 0, 2], [7, 4, 0]],
        accepts: |value| value == "refresh-migrate",
    },
    IncusValues {
        entity: "instance",
        key: "limits.cpu",
        example: "sockets=2,cores=4,threads=2",
        pattern: "(?:(?:sockets|cores|threads)=[0-9]+,?)+",
        since: &[[7, 0, 1], [7, 1, 0]],
        accepts: is_topology,
    },
    IncusValues {
        entity: "instance",
        key: "raw.lxc",
        example: "lxc.net.1.type=veth",
        pattern: r"[\s\S]*",
        since: &[[6, 0, 5], [6, 15, 0]],
        accepts: is_lxc_with_interfaces,
    },
    SCHEDULES,
    IncusValues { entity: "storage-volume-", ..SCHEDULES },
    IPV4_PREFIXES,
    IncusValues {
        key: "ipv6.address",
        example: "fd42::5/64",
        pattern: "[0-9a-fA-F:.]+/[0-9]+",
        accepts: |value| Base::Prefix6.fits(value),
        ..IPV4_PREFIXES
    },
    IncusValues {
        entity: "network-bridge",
        key: "ipv4.dhcp.gateway",
        example: "none",
        pattern: "none",
        since: &[[7, 0, 2], [7, 4, 0]],
        accepts: |value| value == "none",
    },
];

impl IncusValues {
    /// The further values of a key.
    pub fn of_key(info: &KeyInfo) -> Option<&'static Self> {
        ALL.iter().find(|values| values.key == info.key && info.entity.starts_with(values.entity))
    }

    /// The same, if they have this value and the key table does not.
    pub fn of_value(info: &KeyInfo, value: &str) -> Option<&'static Self> {
        Self::of_key(info).filter(|values| (values.accepts)(value) && !info.takes(value))
    }
}

fn is_topology(text: &str) -> bool {
    text.split(',').all(|part| {
        let Some((name, number)) = part.split_once('=') else { return false };
        ["sockets", "cores", "threads"].contains(&name) && number.parse::<u32>().is_ok_and(|number| number > 0)
    })
}

fn is_lxc_with_interfaces(text: &str) -> bool {
    let is_of_interface = |line: &str| line.trim_start().starts_with("lxc.net.") && line.contains('=');
    text.split('\n').all(|line| is_of_interface(line) || Base::Lxc.fits(line))
}

/// Incus also knows 7 for Sunday, and `L`, `W` and `#` for the last day, the nearest working day and the nth weekday.
fn is_schedule(text: &str) -> bool {
    text.split(", ").all(|schedule| {
        let fields: Vec<&str> = schedule.split(' ').collect();
        let [minute, hour, day, month, weekday] = fields[..] else { return Base::Cron.fits(schedule) };
        let day = if day == "L" { "1" } else { day.trim_end_matches('W') };
        let weekday = weekday.split('#').next().unwrap_or_default().trim_end_matches('L').replace('7', "6");
        Base::Cron.fits(&format!("{minute} {hour} {day} {month} {weekday}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::key_table;

    #[test]
    fn each_example_is_beyond_the_key_table_and_nonsense_is_not_accepted() {
        for values in &ALL {
            let mut entities = key_table::entities().filter(|entity| entity.starts_with(values.entity));
            let info = entities.find_map(|entity| key_table::lookup(entity, values.key)).expect(values.key);
            assert!(IncusValues::of_value(info, values.example).is_some(), "{}", values.key);
            assert!(IncusValues::of_value(info, "banana").is_none(), "{}", values.key);
        }
    }
}
