//! The owners of the files in a backup. LXD and Incus may shift them on disk to the id map of a container, and write them into
//! a backup as they are on disk. An import expects them as the container sees them. Pure.

use std::io::Read;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

use super::{ArchiveEntry, ArchiveError, to_first_version};
use seedbed_model::decode;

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

/// The id maps of a backup.
#[derive(Default)]
pub struct BackupOwners {
    /// Each map with the folder that it holds for.
    maps: Vec<(PathBuf, Vec<MapEntry>)>,
    /// The map of the container. The server has shifted the ids in attributes back by it, also those of snapshots.
    undone: Vec<MapEntry>,
    has_index: bool,
}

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
        let map_of = |it: &Value, key| it["config"][key].as_str().and_then(|text| decode::text(text).ok());
        let mut maps = Vec::new();
        for (own, snapshots, folder, below, key) in LAYOUTS {
            let all = index["config"][snapshots].as_array().into_iter().flatten();
            let all = all.filter_map(|it| Some((format!("{folder}/{}", it["name"].as_str()?.rsplit('/').next()?), it)));
            for (folder, it) in all.chain([(own.to_owned(), &index["config"][own])]) {
                maps.extend(map_of(it, key).map(|map| (format!("backup/{folder}{below}").into(), map)));
            }
        }
        Self { maps, undone: map_of(&index["config"]["container"], SHIFT_KEYS[0]).unwrap_or_default(), has_index: true }
    }

    /// Whether the archive has shown itself to be a backup.
    pub fn is_backup(&self) -> bool {
        self.has_index
    }

    /// Takes the maps from an entry if it is the index. `content` is what the entry holds.
    ///
    /// # Errors
    /// When the index cannot be read.
    pub fn learn(&mut self, entry: &ArchiveEntry, content: impl Read) -> Result<(), ArchiveError> {
        if entry.path == Path::new(INDEX) {
            let text = std::io::read_to_string(content.take(INDEX_BYTES_MAX))?;
            // The error would quote the text, which may have secrets.
            let mut index: Value =
                serde_saphyr::from_str(&text).map_err(|_| ArchiveError::refused("its index is not YAML"))?;
            index.get_mut("config").map_or(Ok(()), to_first_version)?;
            *self = Self::of(&index);
        }
        Ok(())
    }

    /// Shifts back the owner of an entry, and the ids in its access control lists and capabilities.
    pub fn shift_back(&self, entry: &mut ArchiveEntry) {
        let Some((_, map)) = self.maps.iter().find(|(folder, _)| entry.path.starts_with(folder)) else { return };
        entry.uid = inside(map, entry.uid, true).unwrap_or(entry.uid);
        entry.gid = inside(map, entry.gid, false).unwrap_or(entry.gid);
        for (name, value) in &mut entry.attributes {
            match name.as_str() {
                "system.posix_acl_access" | "system.posix_acl_default" => {
                    for entry in value.get_mut(4..).unwrap_or_default().as_chunks_mut::<8>().0 {
                        if let tag @ (ACL_USER | ACL_GROUP) = entry[0] {
                            self.shift_field(map, &mut entry[4..], tag == ACL_USER);
                        }
                    }
                }
                // Revision 3 ends with the root that it holds for. Revision 2 holds for the root of any container.
                "security.capability" if value.len() == 24 => {
                    self.shift_field(map, &mut value[20..], true);
                    if value[20..] == [0; 4] {
                        value.truncate(20);
                        value[3] = 2;
                    }
                }
                _ => {}
            }
        }
    }

    /// Shifts back an id in an attribute. One that the server has shifted back is not shifted twice.
    fn shift_field(&self, map: &[MapEntry], field: &mut [u8], is_user: bool) {
        let Ok(id) = (&*field).try_into().map(u32::from_le_bytes) else { return };
        let left_alone = Some(id).filter(|id| inside(&self.undone, *id, is_user).is_none());
        let mut on_disk = left_alone.into_iter().chain(outside(&self.undone, id, is_user));
        field.copy_from_slice(&on_disk.find_map(|id| inside(map, id, is_user)).unwrap_or(id).to_le_bytes());
    }
}

/// The users and groups of an entry: its owners, and those in its access control lists.
pub fn named_ids(entry: &ArchiveEntry) -> impl Iterator<Item = u32> {
    let lists = entry.attributes.iter().filter(|(name, _)| name.starts_with("system.posix_acl_"));
    let rules = lists.flat_map(|(_, list)| list.get(4..).unwrap_or_default().as_chunks::<8>().0);
    let named = rules.filter(|rule| matches!(rule[0], ACL_USER | ACL_GROUP));
    named.map(|[.., a, b, c, d]| u32::from_le_bytes([*a, *b, *c, *d])).chain([entry.uid, entry.gid])
}

/// An id of the machine as a container sees it.
fn inside(map: &[MapEntry], id: u32, is_user: bool) -> Option<u32> {
    map.iter().find_map(|it| it.shifted(id, is_user, (it.hostid, it.nsid)))
}

/// An id of a container as the machine sees it.
fn outside(map: &[MapEntry], id: u32, is_user: bool) -> Option<u32> {
    map.iter().find_map(|it| it.shifted(id, is_user, (it.nsid, it.hostid)))
}

impl MapEntry {
    fn shifted(&self, id: u32, is_user: bool, (from, to): (u64, u64)) -> Option<u32> {
        let is_of_kind = if is_user { self.isuid } else { self.isgid };
        let offset = u64::from(id).checked_sub(from).filter(|offset| is_of_kind && *offset < self.maprange)?;
        u32::try_from(offset.checked_add(to)?).ok()
    }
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
    fn a_list_that_the_server_has_shifted_back_is_not_shifted_twice() {
        let map = |first: u32| {
            let map = format!(r#"[{{"Isuid":true,"Isgid":true,"Hostid":{first},"Nsid":0,"Maprange":9000000}}]"#);
            serde_json::json!({"volatile.last_state.idmap": map})
        };
        let index = serde_json::json!({"config": {"version": 2, "instance": {"config": map(1_000_000)}, "snapshots": [
            {"name": "near", "config": map(2_000_000)}, {"name": "far", "config": map(50_000_000)},
        ]}});
        let mut owners = BackupOwners::default();
        owners.learn(&entry(INDEX, 0), index.to_string().as_bytes()).expect("an index");
        for (folder, owner, written, expected) in [
            ("container", 1_000_007, 1_500_000_u32, 1_500_000),
            ("container", 1_000_007, 33, 33),
            ("snapshots/near", 2_000_007, 1_000_033, 33),
            ("snapshots/far", 50_000_007, 50_000_033, 33),
        ] {
            let mut entry = entry(&format!("backup/{folder}/rootfs/a"), owner);
            let list = [[2, 0, 0, 0], [1, 0, 6, 0], [255; 4], [2, 0, 6, 0], written.to_le_bytes()].concat();
            entry.attributes = vec![("system.posix_acl_access".to_owned(), list)];
            owners.shift_back(&mut entry);
            assert_eq!(Vec::from_iter(named_ids(&entry)), [expected, 7, 7], "{folder}");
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
