//! The owners of the files in a backup. LXD and Incus may shift them on disk to the id map of a container, and write them into
//! a backup as they are on disk. An import expects them as the container sees them. Pure.

use std::io::Read;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

use super::{ArchiveEntry, ArchiveError};

/// The first file of a backup, and how much of it is read.
const INDEX: &str = "backup/index.yaml";
const INDEX_BYTES_MAX: u64 = 4 << 20;

/// The keys with the id map that the files of a container, and those of a volume, are shifted to.
pub const SHIFT_KEYS: [&str; 2] = ["volatile.last_state.idmap", "volatile.idmap.last"];

/// For containers and for volumes: the field and folder of the object, the field and the folder of its snapshots, where the
/// files are below those, and the key with the id map that the files are shifted to.
const LAYOUTS: [(&str, &str, &str, &str, &str); 2] = [
    ("container", "snapshots", "snapshots", "/rootfs", SHIFT_KEYS[0]),
    ("volume", "volume_snapshots", "volume-snapshots", "", SHIFT_KEYS[1]),
];

/// The entries of an access control list that name a user and a group, as in acl(5).
const ACL_USER: u8 = 2;
const ACL_GROUP: u8 = 8;

/// The id maps of a backup, each with the folder that it holds for.
#[derive(Default)]
pub struct BackupOwners(Vec<(PathBuf, Vec<MapEntry>)>);

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct MapEntry {
    isuid: bool,
    isgid: bool,
    hostid: u64,
    nsid: u64,
    maprange: u64,
}

impl BackupOwners {
    /// The maps in the index of a backup. Files that are not shifted have an empty one, or none.
    fn of(index: &Value) -> Self {
        let mut maps = Vec::new();
        for (own, snapshots, folder, below, key) in LAYOUTS {
            let all = index["config"][snapshots].as_array().into_iter().flatten();
            let all = all.filter_map(|it| Some((format!("{folder}/{}", it["name"].as_str()?.rsplit('/').next()?), it)));
            for (folder, it) in all.chain([(own.to_owned(), &index["config"][own])]) {
                let map = it["config"][key].as_str().and_then(|text| serde_json::from_str(text).ok());
                maps.extend(map.map(|map| (format!("backup/{folder}{below}").into(), map)));
            }
        }
        Self(maps)
    }

    /// Takes the maps from an entry if it is the index. `content` is what the entry holds.
    ///
    /// # Errors
    /// When the index cannot be read.
    pub fn learn(&mut self, entry: &ArchiveEntry, content: impl Read) -> Result<(), ArchiveError> {
        if entry.path == Path::new(INDEX) {
            let text = std::io::read_to_string(content.take(INDEX_BYTES_MAX))?;
            // The error would quote the text, which may have secrets.
            let index = serde_saphyr::from_str(&text).map_err(|_| ArchiveError::refused("its index is not YAML"))?;
            *self = Self::of(&index);
        }
        Ok(())
    }

    /// Shifts back the owner of an entry, and the ids in its access control lists and capabilities.
    pub fn shift_back(&self, entry: &mut ArchiveEntry) {
        let Some((_, map)) = self.0.iter().find(|(folder, _)| entry.path.starts_with(folder)) else { return };
        (entry.uid, entry.gid) = (inside(map, entry.uid, true), inside(map, entry.gid, false));
        for (name, value) in &mut entry.attributes {
            match name.as_str() {
                "system.posix_acl_access" | "system.posix_acl_default" => {
                    for entry in value.get_mut(4..).unwrap_or_default().chunks_exact_mut(8) {
                        if let tag @ (ACL_USER | ACL_GROUP) = entry[0] {
                            shift_field(map, &mut entry[4..], tag == ACL_USER);
                        }
                    }
                }
                // Revision 3 ends with the root that it holds for. Revision 2 holds for the root of any container.
                "security.capability" if value.len() == 24 => {
                    shift_field(map, &mut value[20..], true);
                    if value[20..] == [0; 4] {
                        value.truncate(20);
                        value[3] = 2;
                    }
                }
                _ => {}
            }
        }
    }
}

/// An id as a container sees it. One that is not in the map stays.
fn inside(map: &[MapEntry], id: u32, is_user: bool) -> u32 {
    let of_kind = map.iter().filter(|entry| if is_user { entry.isuid } else { entry.isgid });
    let mut mapped = of_kind.filter_map(|it| {
        let offset = u64::from(id).checked_sub(it.hostid).filter(|offset| *offset < it.maprange)?;
        u32::try_from(offset.checked_add(it.nsid)?).ok()
    });
    mapped.next().unwrap_or(id)
}

fn shift_field(map: &[MapEntry], field: &mut [u8], is_user: bool) {
    let Ok(id) = (&*field).try_into().map(u32::from_le_bytes) else { return };
    field.copy_from_slice(&inside(map, id, is_user).to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::EntryKind;

    fn entry(path: &str, owner: u32) -> ArchiveEntry {
        ArchiveEntry { uid: owner, gid: owner, ..ArchiveEntry::of_root(Path::new(path), EntryKind::Fifo, 0o644) }
    }

    #[test]
    fn each_part_of_a_backup_is_shifted_by_its_own_map() {
        let map =
            |first: u32| format!(r#"'[{{"Isuid":true,"Isgid":true,"Hostid":{first},"Nsid":0,"Maprange":65536}}]'"#);
        let index = format!(
            "config: {{container: {{config: {{volatile.last_state.idmap: {}}}}}, snapshots: [{{name: plain, config: {{}}}},
              {{name: web/old, config: {{volatile.last_state.idmap: {}}}}}]}}",
            map(3_000_000),
            map(2_999_999)
        );
        let mut owners = BackupOwners::default();
        owners.learn(&entry(INDEX, 0), index.as_bytes()).expect("an index");
        for (path, expected) in [
            ("backup/container/rootfs", 7),
            ("backup/container/rootfs/etc", 7),
            ("backup/container/metadata.yaml", 3_000_007),
            ("backup/snapshots/old/rootfs/etc", 8),
            ("backup/snapshots/plain/rootfs/etc", 3_000_007),
        ] {
            let mut entry = entry(path, 3_000_007);
            owners.shift_back(&mut entry);
            assert_eq!((entry.uid, entry.gid), (expected, expected), "{path}");
        }
    }

    #[test]
    fn lists_and_capabilities_name_the_users_of_the_container() {
        let map = r#"[{"Isuid":true,"Isgid":false,"Hostid":256,"Nsid":0,"Maprange":10},
            {"Isuid":false,"Isgid":true,"Hostid":512,"Nsid":0,"Maprange":10}]"#;
        let owners =
            BackupOwners::of(&serde_json::json!({"config": {"volume": {"config": {"volatile.idmap.last": map}}}}));
        let list = |user: [u8; 2], group: [u8; 2]| {
            vec![2, 0, 0, 0, 2, 0, 6, 0, user[0], user[1], 0, 0, 8, 0, 4, 0, group[0], group[1], 0, 0]
        };
        let capability = |revision: u8, root: &[u8]| [&[1, 0, 0, revision][..], &[7; 16], root].concat();
        let mut entry = entry("backup/volume/a", 257);
        entry.attributes = vec![
            ("system.posix_acl_access".to_owned(), list([3, 1], [4, 2])),
            ("security.capability".to_owned(), capability(3, &[0, 1, 0, 0])),
        ];
        owners.shift_back(&mut entry);
        assert_eq!((entry.uid, entry.gid), (1, 257));
        assert_eq!((&entry.attributes[0].1, &entry.attributes[1].1), (&list([3, 0], [4, 0]), &capability(2, &[])));
    }
}
