//! Disk filters: a source that says which disks will do, so that one rule fits machines with different device names.

use std::cmp::Ordering;
use std::str::FromStr;

use crate::tables::value::read_size;
use seedbed_host::hardware::PhysicalDisk;
use seedbed_model::{Config, read_bool};

/// The beginning of a source that is a filter. `{find: FILTER}` in a manifest is stored in this form.
pub const FIND: &str = "find:";

/// Longer operators come first, because shorter ones are part of them.
const OPERATORS: [(&str, &[Ordering]); 6] = [
    ("==", &[Ordering::Equal]),
    ("!=", &[Ordering::Less, Ordering::Greater]),
    (">=", &[Ordering::Greater, Ordering::Equal]),
    ("<=", &[Ordering::Less, Ordering::Equal]),
    (">", &[Ordering::Greater]),
    ("<", &[Ordering::Less]),
];

const FIELDS: &str = "size, type, id, model, serial, wwn, device_id, device_path, rotational and removable";

/// Comparisons joined by `&&` and `||`, of which `&&` binds more tightly: `size > 10GiB && type == nvme`.
#[derive(Debug)]
pub struct DiskFilter(Vec<Vec<Comparison>>);

#[derive(Debug)]
struct Comparison {
    field: String,
    accepted: &'static [Ordering],
    operand: Operand,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Operand {
    Size(u64),
    Flag(bool),
    Text(String),
}

/// The text of the filter, if the source among these keys is one.
pub fn filter_in(config: &Config) -> Option<&str> {
    config.value("source")?.strip_prefix(FIND)
}

impl DiskFilter {
    /// The paths of the writable disks without partitions that match, the smallest first.
    pub fn select(&self, disks: &[PhysicalDisk]) -> Vec<String> {
        let is_usable = |disk: &&PhysicalDisk| {
            !disk.read_only && disk.size > 0 && disk.partitions.is_empty() && disk.kind != "cdrom"
        };
        let mut found: Vec<&PhysicalDisk> = disks.iter().filter(is_usable).filter(|disk| self.matches(disk)).collect();
        found.sort_by_key(|disk| disk.size);
        found.into_iter().map(stable_path).collect()
    }

    fn matches(&self, disk: &PhysicalDisk) -> bool {
        self.0.iter().any(|all| all.iter().all(|comparison| comparison.holds(disk)))
    }
}

impl FromStr for DiskFilter {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let all = |part: &str| part.split("&&").map(Comparison::read).collect::<Result<Vec<_>, String>>();
        text.split("||").map(all).collect::<Result<Vec<_>, String>>().map(Self)
    }
}

impl Comparison {
    fn read(text: &str) -> Result<Self, String> {
        let found = OPERATORS.iter().find_map(|(sign, accepted)| Some((*sign, *accepted, text.split_once(*sign)?)));
        let (sign, accepted, (field, value)) = found.ok_or_else(|| format!("`{}` is not a comparison", text.trim()))?;
        let (field, value) = (field.trim(), value.trim().trim_matches(['"', '\'']));
        // A mistyped `&&` must not become part of a text, with which `!=` would match every disk.
        if value.is_empty() || value.contains(['=', '<', '>', '&', '|', '(', ')']) {
            return Err(format!("`{}` does not compare with one value", text.trim()));
        }
        let operand = match value_of(&PhysicalDisk::default(), field) {
            None => return Err(format!("disks have no `{field}`, only {FIELDS}")),
            Some(Operand::Size(_)) => {
                Operand::Size(read_size(value).ok_or_else(|| format!("`{value}` is not a size"))?)
            }
            Some(_) if !matches!(sign, "==" | "!=") => return Err(format!("`{field}` takes only == and !=")),
            Some(Operand::Flag(_)) => {
                Operand::Flag(read_bool(value).ok_or_else(|| format!("`{field}` is true or false"))?)
            }
            Some(Operand::Text(_)) => Operand::Text(value.to_owned()),
        };
        Ok(Self { field: field.to_owned(), accepted, operand })
    }

    fn holds(&self, disk: &PhysicalDisk) -> bool {
        value_of(disk, &self.field).is_some_and(|value| self.accepted.contains(&value.cmp(&self.operand)))
    }
}

fn value_of(disk: &PhysicalDisk, field: &str) -> Option<Operand> {
    let text = match field {
        "size" => return Some(Operand::Size(disk.size)),
        "rotational" => return Some(Operand::Flag(disk.rpm > 0)),
        "removable" => return Some(Operand::Flag(disk.removable)),
        "type" => &disk.kind,
        "id" => &disk.id,
        "model" => &disk.model,
        "serial" => &disk.serial,
        "wwn" => &disk.wwn,
        "device_id" => &disk.device_id,
        "device_path" => &disk.device_path,
        _ => return None,
    };
    Some(Operand::Text(text.clone()))
}

fn stable_path(disk: &PhysicalDisk) -> String {
    if disk.device_id.is_empty() { format!("/dev/{}", disk.id) } else { format!("/dev/disk/by-id/{}", disk.device_id) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disk(id: &str, kind: &str, size_gib: u64) -> PhysicalDisk {
        PhysicalDisk { id: id.to_owned(), kind: kind.to_owned(), size: size_gib << 30, ..PhysicalDisk::default() }
    }

    #[test]
    fn a_filter_selects_whole_writable_disks_from_the_smallest() {
        let disks = [
            PhysicalDisk { partitions: vec![Default::default()], ..disk("sda", "sata", 50) },
            PhysicalDisk { rpm: 7200, ..disk("sdb", "sata", 900) },
            PhysicalDisk { read_only: true, ..disk("sdc", "sata", 50) },
            disk("sdd", "usb", 10),
            PhysicalDisk { device_id: "x".to_owned(), ..disk("nvme0n1", "nvme", 200) },
        ];
        for (filter, expected) in [
            ("size > 10GiB", "/dev/disk/by-id/x /dev/sdb"),
            ("size>=10GiB && type != 'nvme'", "/dev/sdd /dev/sdb"),
            ("type == usb || size > 1GiB && rotational == true", "/dev/sdd /dev/sdb"),
            ("size < 10GiB", ""),
        ] {
            assert_eq!(filter.parse::<DiskFilter>().expect(filter).select(&disks).join(" "), expected, "{filter}");
        }
    }

    #[test]
    fn a_mistyped_filter_is_refused() {
        for filter in
            ["", "size", "size > big", "sise > 1GiB", "type > a", "id != a & size > 1GiB", "id == a &&", "id !="]
        {
            assert!(filter.parse::<DiskFilter>().is_err(), "{filter}");
        }
    }
}
