//! The owners of the files in a backup. LXD and Incus may shift them on disk to the id map of a container, and write them into
//! a backup as they are on disk. An import expects them as the container sees them. Pure.

use std::io;

use serde::Deserialize;
use serde_json::Value;
use tar::Header;

use seedbed_host::archive::pax_record;

/// A record of pax(1): a key and its value.
pub type PaxRecord = (String, Vec<u8>);

/// For containers and for volumes: the field and folder of the object, the field and the folder of its snapshots, where the
/// files are below those, and the key with the id map that the files are shifted to.
const LAYOUTS: [(&str, &str, &str, &str, &str); 2] = [
    ("container", "snapshots", "snapshots", "/rootfs", "volatile.last_state.idmap"),
    ("volume", "volume_snapshots", "volume-snapshots", "", "volatile.idmap.last"),
];

/// The entries of an access control list that name a user and a group, as in acl(5).
const ACL_USER: u8 = 2;
const ACL_GROUP: u8 = 8;

/// The id maps of a backup, each with the folder that it holds for.
#[derive(Default)]
pub struct BackupOwners(Vec<(String, Vec<MapEntry>)>);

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
    pub fn of(index: &Value) -> Self {
        let mut maps = Vec::new();
        for (own, snapshots, folder, below, key) in LAYOUTS {
            let all = index["config"][snapshots].as_array().into_iter().flatten();
            let all = all.filter_map(|it| Some((format!("{folder}/{}", it["name"].as_str()?.rsplit('/').next()?), it)));
            for (folder, it) in all.chain([(own.to_owned(), &index["config"][own])]) {
                let map = it["config"][key].as_str().and_then(|text| serde_json::from_str(text).ok());
                maps.extend(map.map(|map| (format!("backup/{folder}{below}"), map)));
            }
        }
        Self(maps)
    }

    /// Shifts back the owner of an entry, and the ids in its access control lists and capabilities.
    pub fn shift_back(&self, header: &mut Header, records: &mut Vec<PaxRecord>) -> io::Result<()> {
        let path = value(records, "path").map_or_else(|| header.path_bytes().into_owned(), <[u8]>::to_vec);
        let is_within =
            |folder: &str| path.strip_prefix(folder.as_bytes()).is_some_and(|it| matches!(it, [] | [b'/', ..]));
        let Some((_, map)) = self.0.iter().find(|(folder, _)| is_within(folder)) else { return Ok(()) };
        header.set_uid(inside(map, number(records, "uid").map_or_else(|| header.uid(), Ok)?, true));
        header.set_gid(inside(map, number(records, "gid").map_or_else(|| header.gid(), Ok)?, false));
        header.set_cksum();
        records.retain(|(key, _)| !["uid", "gid"].contains(&key.as_str()));
        for (key, value) in records {
            match key.strip_prefix("SCHILY.xattr.") {
                Some("system.posix_acl_access" | "system.posix_acl_default") => {
                    for entry in value.get_mut(4..).unwrap_or_default().chunks_exact_mut(8) {
                        if let tag @ (ACL_USER | ACL_GROUP) = entry[0] {
                            shift_field(map, &mut entry[4..], tag == ACL_USER);
                        }
                    }
                }
                // Revision 3 ends with the root that it holds for. Revision 2 holds for the root of any container.
                Some("security.capability") if value.len() == 24 => {
                    shift_field(map, &mut value[20..], true);
                    if value[20..] == [0; 4] {
                        value.truncate(20);
                        value[3] = 2;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}

/// An id as a container sees it. One that is not in the map stays.
fn inside(map: &[MapEntry], id: u64, is_user: bool) -> u64 {
    let of_kind = map.iter().filter(|entry| if is_user { entry.isuid } else { entry.isgid });
    let mut mapped =
        of_kind.filter_map(|it| id.checked_sub(it.hostid).filter(|at| *at < it.maprange)?.checked_add(it.nsid));
    mapped.next().unwrap_or(id)
}

fn shift_field(map: &[MapEntry], field: &mut [u8], is_user: bool) {
    let Ok(id) = (&*field).try_into().map(u32::from_le_bytes) else { return };
    field.copy_from_slice(&u32::try_from(inside(map, id.into(), is_user)).unwrap_or(id).to_le_bytes());
}

fn value<'a>(records: &'a [PaxRecord], key: &str) -> Option<&'a [u8]> {
    records.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_slice())
}

/// The number in a record.
pub fn number(records: &[PaxRecord], key: &str) -> Option<u64> {
    std::str::from_utf8(value(records, key)?).ok()?.parse().ok()
}

/// Reads records.
pub fn records(mut text: &[u8]) -> io::Result<Vec<PaxRecord>> {
    let mut all = Vec::new();
    while !text.is_empty() {
        let (key, value, rest) = pax_record(text).ok_or_else(|| io::Error::other("it has a malformed header"))?;
        all.push((key.to_owned(), value.to_vec()));
        text = rest;
    }
    Ok(all)
}

/// Writes records. The length of each includes its own digits.
pub fn text(records: &[PaxRecord]) -> Vec<u8> {
    let line = |(key, value): &PaxRecord| {
        let rest = key.len() + value.len() + " =\n".len();
        let length = rest + (rest + rest.to_string().len()).to_string().len();
        [format!("{length} {key}=").as_bytes(), value, b"\n"].concat()
    };
    records.iter().flat_map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_any_length_and_content_are_read_as_they_were_written() {
        let all: Vec<PaxRecord> = (0..1100).map(|length| ("key".to_owned(), vec![b'\n'; length])).collect();
        assert!(records(&text(&all)).expect("records") == all);
        assert!(records(b"99 key=value\n").is_err());
    }

    #[test]
    fn lists_and_capabilities_name_the_users_of_the_container() {
        let map = r#"[{"Isuid":true,"Isgid":false,"Hostid":256,"Nsid":0,"Maprange":10},
            {"Isuid":false,"Isgid":true,"Hostid":512,"Nsid":0,"Maprange":10}]"#;
        let owners =
            BackupOwners::of(&serde_json::json!({"config": {"volume": {"config": {"volatile.idmap.last": map}}}}));
        let mut header = Header::new_ustar();
        header.set_path("backup/volume/a").expect("a path");
        header.set_uid(257);
        header.set_gid(257);
        let list = |user: [u8; 2], group: [u8; 2]| {
            vec![2, 0, 0, 0, 2, 0, 6, 0, user[0], user[1], 0, 0, 8, 0, 4, 0, group[0], group[1], 0, 0]
        };
        let capability = |revision: u8, root: &[u8]| [&[1, 0, 0, revision][..], &[7; 16], root].concat();
        let mut records = vec![
            ("SCHILY.xattr.system.posix_acl_access".to_owned(), list([3, 1], [4, 2])),
            ("SCHILY.xattr.security.capability".to_owned(), capability(3, &[0, 1, 0, 0])),
        ];
        owners.shift_back(&mut header, &mut records).expect("shifted");
        assert_eq!((header.uid().expect("a uid"), header.gid().expect("a gid")), (1, 257));
        assert_eq!((&records[0].1, &records[1].1), (&list([3, 0], [4, 0]), &capability(2, &[])));
    }
}
