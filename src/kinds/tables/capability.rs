//! The table of capabilities: whether a key, a device, a driver or a type works on Seedbed's members, has no effect, or is
//! refused. The key table says which of them LXD and Incus have.
//!
//! The first row that matches decides. Each configuration map ends with a row for all other keys, so that a key that is new in
//! the key table is never ignored silently.

use std::sync::LazyLock;

use super::fx_hash::FxHashMap;
use super::key_table;
use super::value::read_bool;
use seedbed_model::{Code, Config};

/// What Seedbed does with a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// It is carried out.
    Works,
    /// It is stored, with a warning.
    NoEffect,
    /// It is an error, because the object would be less safe or unusable without it.
    Refused,
}

/// One row.
#[derive(Clone, Copy, Debug)]
pub struct CapabilityRow {
    /// The configuration map or the group of fields.
    pub of: &'static str,
    /// The key; a final `*` matches any text.
    pub key: &'static str,
    /// The condition on the value: `-`, `on`, `off`, `is WORD`, `not WORD|WORD` or `has TEXT`.
    pub when: &'static str,
    /// The result.
    pub support: Support,
    /// The code of the finding; `-` in a row that gives none.
    pub code: Code,
    message: &'static str,
}

static TABLE: LazyLock<Vec<CapabilityRow>> =
    LazyLock::new(|| include_str!("capabilities.tsv").lines().skip(1).filter_map(CapabilityRow::read).collect());

/// The rows of each map, in their order. Every key of every manifest is looked up several times.
static BY_MAP: LazyLock<FxHashMap<&'static str, Vec<&'static CapabilityRow>>> = LazyLock::new(|| {
    let mut maps: FxHashMap<_, Vec<_>> = FxHashMap::default();
    TABLE.iter().for_each(|row| maps.entry(row.of).or_default().push(row));
    maps
});

impl CapabilityRow {
    fn read(line: &'static str) -> Option<Self> {
        let [of, key, when, support, code, message] = line.split('\t').collect::<Vec<_>>().try_into().ok()?;
        let support = match support {
            "works" => Support::Works,
            "no-effect" => Support::NoEffect,
            "refused" => Support::Refused,
            _ => return None,
        };
        Some(Self { of, key, when, support, code: Code::read(code), message })
    }

    fn names(&self, key: &str) -> bool {
        self.key.strip_suffix('*').map_or(self.key == key, |start| key.starts_with(start))
    }

    fn holds_for(&self, value: &str) -> bool {
        let is_off = read_bool(value) == Some(false);
        match self.when.split_once(' ').unwrap_or((self.when, "")) {
            ("on", _) => !is_off && value != "none",
            ("off", _) => is_off,
            ("is", word) => value == word,
            ("not", words) => words.split('|').all(|word| word != value),
            ("has", part) => value.contains(part),
            _ => true,
        }
    }

    /// The message for a key, as it is to be shown, and its value.
    pub fn message(&self, key: &str, value: &str) -> String {
        self.message.replace("{key}", key).replace("{value}", value)
    }

    /// The condition in words, with a space before it; empty for a row that holds whenever the key is set or on.
    pub fn condition(&self) -> String {
        match self.when.split_once(' ').unwrap_or((self.when, "")) {
            ("off", _) => " when false".to_owned(),
            ("is", word) => format!(" when `{word}`"),
            ("not", words) => format!(" unless `{}`", words.replace('|', "`, `")),
            ("has", part) => format!(" with `{part}`"),
            _ => String::new(),
        }
    }
}

/// The row that decides on a setting; `None` for an empty value, and where the value asks for nothing.
pub fn of(map: &str, key: &str, value: &str) -> Option<&'static CapabilityRow> {
    let rows = BY_MAP.get(map).filter(|_| !value.is_empty())?;
    rows.iter().copied().find(|row| row.names(key) && row.holds_for(value))
}

/// The keys of a configuration map that have this support, with their values and rows. Keys that none of `entities` has are
/// left out: they are errors of the key table.
pub fn with_support<'a>(
    support: Support,
    (map, entities): (&'a str, &'a [&'a str]),
    config: &'a Config,
) -> impl Iterator<Item = (&'a str, &'a str, &'static CapabilityRow)> {
    config.iter().filter_map(move |(key, value)| {
        let row = of(map, key, value).filter(|row| row.support == support)?;
        (!row.key.ends_with('*') || key_table::lookup_any(entities, key).is_some()).then_some((&**key, &**value, row))
    })
}

/// Whether Seedbed's own members can have objects of this kind. The other kinds are for LXD and Incus.
pub fn has_kind(kind: &str) -> bool {
    of("kind", kind, "any").is_none()
}

/// Whether findings with this code are about what Seedbed cannot host. They say nothing about LXD or Incus.
pub fn is_about_seedbed(code: Code) -> bool {
    code.is_any(&[Code::DefaultSourceOfLxd, Code::RefusedDnsmasq])
        || TABLE.iter().any(|row| row.support != Support::Works && row.code == code)
}

/// What Seedbed does with a key of the key table, in words.
pub fn summary(entity: &str, key: &str) -> String {
    let maps: &[&str] = match entity {
        "instance" | "kernel" => &["instance"],
        "device-disk" if key == "size" => &["root-disk"],
        "device-disk" => &["device", "disk"],
        "device-nic-bridged" | "device-nic-p2p" => &["device", "nic"],
        "device-nic-macvlan" | "device-nic-physical" | "device-nic-routed" => &["device", "direct-nic"],
        "device-gpu-physical" | "device-usb" | "device-unix-usb" => &["device", "node"],
        "device-unix-char" | "device-unix-block" | "device-unix-char-block" => &["node"],
        "network-bridge" => &["bridge"],
        "storage-dir" | "storage-btrfs" | "storage-zfs" | "storage-lvm" => &["pool"],
        "project" => &["project"],
        "server" => &["server"],
        "cluster" | "device-proxy" | "network-macvlan" | "network-physical" | "network-sriov" => return String::new(),
        "storage-volume-dir" | "storage-volume-btrfs" | "storage-volume-zfs" | "storage-volume-lvm" => &["volume"],
        _ => return "not supported".to_owned(),
    };
    let mut parts = Vec::new();
    for row in maps.iter().flat_map(|map| TABLE.iter().filter(move |row| row.of == *map && row.names(key))) {
        let condition = row.condition();
        parts.push(format!("{}{condition}", row.support.words()));
        if condition.is_empty() {
            break;
        }
    }
    parts.reverse();
    parts.join("; ")
}

impl Support {
    fn words(self) -> &'static str {
        match self {
            Self::Works => "works",
            Self::NoEffect => "no effect",
            Self::Refused => "refused",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use super::*;
    use crate::tables::meaning;

    const SECTIONS: [(&str, &[&str]); 12] = [
        ("Instances and profiles", &["instance"]),
        ("Disks", &["device-disk"]),
        ("Bridged interfaces", &["device-nic-bridged"]),
        (
            "Macvlan, physical and routed interfaces",
            &["device-nic-macvlan", "device-nic-physical", "device-nic-routed"],
        ),
        ("Device nodes", &["device-unix-char-block"]),
        ("GPUs", &["device-gpu-physical"]),
        ("USB devices", &["device-usb"]),
        ("Bridges", &["network-bridge"]),
        ("Storage pools", &["storage-dir", "storage-btrfs", "storage-zfs", "storage-lvm"]),
        ("Volumes", &["storage-volume-dir", "storage-volume-btrfs", "storage-volume-zfs", "storage-volume-lvm"]),
        ("Projects", &["project"]),
        ("The server", &["server"]),
    ];

    fn page() -> String {
        let mut page = "# Capabilities\n\n<!-- Generated from src/kinds/tables: SEEDBED_BLESS=1 cargo test -p seedbed-kinds capability -->\n\n\
            A setting works, has no effect, or is refused. One without effect is stored, and `validate` and `plan` warn of it.\n\
            `seedbed explain KEY` shows the same for one key.\n\n## Types and drivers\n\n| Field | Seedbed |\n|---|---|\n"
            .to_owned();
        let fields = [
            ("device", "a device"),
            ("network", "a network"),
            ("nic-network", "the network of an interface"),
            ("forward-network", "the network of a forward"),
            ("pool-driver", "a storage pool"),
            ("volume-field", "a volume"),
        ];
        for (map, what) in fields {
            for row in TABLE.iter().filter(|row| row.of == map && row.support == Support::Refused) {
                writeln!(page, "| `{}` of {what} | refused{} |", row.key, row.condition()).unwrap();
            }
        }
        for (title, entities) in SECTIONS {
            write!(
                page,
                "\n## {title}\n\n| Key | Meaning | Default | Seedbed | LXD | Incus |\n|---|---|---|---|---|---|\n"
            )
            .unwrap();
            let mut keys: Vec<_> = entities.iter().flat_map(|entity| key_table::keys_of(entity)).collect();
            keys.retain(|info| !info.key.starts_with("volatile."));
            keys.sort_by_key(|info| info.key);
            keys.dedup_by_key(|info| info.key);
            for info in keys {
                let has = |product| match info.dialect {
                    "old" => "removed",
                    dialect if dialect == product || dialect == "both" => "yes",
                    _ => "no",
                };
                let own = summary(info.entity, info.key);
                let having = entities.iter().filter(|entity| key_table::lookup(entity, info.key).is_some());
                let variants: Vec<&str> = having.filter_map(|entity| entity.rsplit('-').next()).collect();
                let only =
                    if variants.len() < entities.len() { format!(" ({})", variants.join(", ")) } else { String::new() };
                let [text, default] = [meaning::of(info).text, info.default].map(|text| text.replace('|', "\\|"));
                writeln!(
                    page,
                    "| `{}`{only} | {text} | {default} | {own} | {} | {} |",
                    info.key,
                    has("lxd"),
                    has("incus")
                )
                .unwrap();
            }
        }
        page
    }

    #[test]
    fn the_page_of_capabilities_is_current() {
        let path = &seedbed_test_support::repository_file("docs/capabilities.md");
        if std::env::var_os("SEEDBED_BLESS").is_some() {
            std::fs::write(path, page()).unwrap();
        }
        assert!(
            std::fs::read_to_string(path).unwrap() == page(),
            "SEEDBED_BLESS=1 cargo test -p seedbed-kinds capability"
        );
    }

    #[test]
    fn every_row_is_read_and_every_key_has_one() {
        assert_eq!(TABLE.len(), include_str!("capabilities.tsv").lines().count() - 1);
        for info in SECTIONS.iter().flat_map(|(_, entities)| *entities).flat_map(|entity| key_table::keys_of(entity)) {
            assert!(!summary(info.entity, info.key).is_empty(), "{} {}", info.entity, info.key);
        }
    }

    #[test]
    fn the_value_decides_where_a_key_works_in_part() {
        let support = |map, key, value| of(map, key, value).map(|row| row.support);
        assert_eq!(support("instance", "security.protection.start", "true"), Some(Support::Refused));
        assert_eq!(support("instance", "security.protection.start", "false"), None);
        assert_eq!(support("instance", "limits.memory.hugepages", "false"), Some(Support::NoEffect));
        assert_eq!(support("instance", "snapshots.schedule", "@daily"), Some(Support::Works));
        assert_eq!(support("instance", "snapshots.schedule", "@daily,@startup"), Some(Support::Works));
        assert_eq!(support("server", "storage.images_volume", "data/images"), Some(Support::NoEffect));
        assert_eq!(summary("network-bridge", "bridge.driver"), "works; refused when `openvswitch`");
    }
}
