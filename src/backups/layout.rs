//! How a backup is stored: its directories, its tags and its description. Pure. `docs/backups.md` documents this format.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use seedbed_kinds::replication::Takeover;
use seedbed_model::{Config, Key, Object, OrderBy as _, Revision, Spec, Timestamp};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use seedbed_api::backup_targets::TargetBackup;
use seedbed_host::backups::StoredBackup;
use seedbed_kinds::backups::BackupRestore;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data;
use seedbed_service::rfc3339;

/// The file with the [`BackupDescription`].
pub const DESCRIPTION: &str = "backup.json";
/// The only file in a backup of the database.
pub const DATABASE: &str = "database.tar";

/// See [`ListedBackup::is_taken_over`].
const TAKEN_OVER: &str = "taken-over";
/// restic splits tags at commas, and reads paths as patterns.
const IN_NAMES: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
const IN_TAGS: &AsciiSet = &IN_NAMES.remove(b'/').remove(b':').remove(b'@');

/// An instance, a volume or the database within a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupPart {
    /// Its key when the backup was made.
    pub key: Key,
    /// The same in all backups of its data, across renames and restores.
    pub series: String,
}

/// A backup in a target.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListedBackup {
    pub target: String,
    pub id: String,
    pub taken_at: Timestamp,
    pub member: String,
    /// The object that it was made of, then the volumes of that.
    pub parts: Vec<BackupPart>,
    /// The image that the root was made from; empty without one.
    pub image: String,
    /// The [cluster that has written it](writer); empty in the backups of release 6b3c8e9a.
    pub writer: String,
    /// The last revision at which a failover, a restore or a rebuild has given other files to one of its objects.
    pub rewound_at: u64,
    /// The digest of its exclusions; empty without any.
    pub excluded: String,
    /// Whether its writer was told to take the series over.
    pub is_taken_over: bool,
}

/// What is needed to create the objects of a backup without their manifests.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct BackupDescription {
    /// The objects, by their keys.
    pub objects: BTreeMap<String, DescribedObject>,
}

/// One of them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DescribedObject {
    /// The fields that a request to create it would have.
    pub spec: Spec,
    /// The fields that only manifests have: `files`, `health` and `after`.
    pub service: Spec,
    /// The keys that its manifest marks as secret.
    pub secrets: Vec<String>,
    /// Its storage pool.
    pub pool: String,
    /// Its size limit, in bytes.
    pub size: Option<u64>,
    /// The disk devices of an instance, with those of its profiles.
    pub disks: BTreeMap<String, Config>,
}

/// The key of the database in backups.
pub fn database_key() -> Key {
    Key::new("cluster", "database")
}

impl BackupPart {
    /// The part for an instance or a volume of the cluster with this id.
    pub fn of(object: &Object, cluster: &str) -> Self {
        let continued = BackupRestore::of(&object.spec).and_then(|restore| restore.series);
        Self { key: object.key.clone(), series: continued.unwrap_or_else(|| Self::own_series(object, cluster)) }
    }

    /// The series that an object has unless it continues that of a restored backup.
    pub fn own_series(object: &Object, cluster: &str) -> String {
        let first = data::predecessors(object).into_iter().next().map(|first| (first.key, first.uid));
        let (key, uid) = first.unwrap_or_else(|| (object.key.clone(), object.uid));

        let member = key.location.as_ref().map(|member| format!("-{}", utf8_percent_encode(member.as_str(), IN_NAMES)));
        digest(&format!("{cluster} {} {uid}", key.unlocated())) + &member.unwrap_or_default()
    }

    /// The part for the database of that cluster.
    pub fn of_database(cluster: &str) -> Self {
        Self { key: database_key(), series: digest(cluster) }
    }

    /// The series without the member. The volumes that one declaration has created on several members share it.
    pub fn family(&self) -> &str {
        self.series.split('-').next().unwrap_or_default()
    }

    /// A number that spreads the schedules of different objects.
    pub fn seed(&self) -> u64 {
        u64::from_str_radix(self.family(), 16).unwrap_or_default()
    }

    /// The directory with its files.
    pub fn directory(&self) -> String {
        let encoded = |name: &str| utf8_percent_encode(name, IN_NAMES).to_string();
        let of_volume = |it: VolumeName<'_>| format!("volumes/{}/{}", encoded(it.pool), encoded(it.name));
        VolumeName::of(&self.key).map_or_else(|| "root".to_owned(), of_volume)
    }

    /// The directory that is `/` in the instance or the volume.
    pub fn top(&self) -> String {
        format!("{}/{}", self.directory(), if VolumeName::of(&self.key).is_some() { "files" } else { "rootfs" })
    }

    /// The tag of the backups that are made of this object.
    fn subject_tag(&self) -> String {
        format!("series={}", self.series)
    }
}

fn digest(text: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(text)[..8])
}

/// The tags of a backup with these parts.
pub fn tags(parts: &[BackupPart], image: &str) -> Vec<String> {
    let part = |it: &BackupPart| format!("part={}={}", it.series, utf8_percent_encode(&it.key.to_string(), IN_TAGS));
    let image = (!image.is_empty()).then(|| format!("image={}", utf8_percent_encode(image, IN_NAMES)));
    parts.first().map(BackupPart::subject_tag).into_iter().chain(parts.iter().map(part)).chain(image).collect()
}

/// How backups name the cluster with this id.
pub fn writer(cluster: &str) -> String {
    digest(cluster)
}

/// The tags that say who has written a backup of these objects, and which data they had.
pub fn origin_tags(objects: &[&Object], cluster: &str) -> Vec<String> {
    let ids = objects.iter().filter_map(|it| data::DataId::of(it)).map(|id| format!("data={id}"));
    let rewound = objects.iter().filter_map(|it| rewound_at(it)).max().map(|revision| format!("rewound={revision}"));
    let taken_over =
        objects.first().and_then(|it| BackupRestore::of(&it.spec)?.taken_over_at).map(|_| TAKEN_OVER.to_owned());
    ids.chain(rewound).chain(taken_over).chain([format!("cluster={}", writer(cluster))]).collect()
}

/// The tag of a backup that leaves these paths out.
pub fn exclusion_tag(excluded: &[String]) -> Option<String> {
    (!excluded.is_empty()).then(|| format!("excluded={}", digest(&excluded.join(","))))
}

/// See [`ListedBackup::rewound_at`].
fn rewound_at(object: &Object) -> Option<Revision> {
    data::last_overwrite(&object.spec).max(Takeover::last_failover(object))
}

impl ListedBackup {
    /// Reads the tags of a backup; `None` when they name no object.
    pub fn read(target: &str, StoredBackup { id, taken_at, member, tags }: StoredBackup) -> Option<Self> {
        let value = |name: &str| tags.iter().find_map(|tag| tag.strip_prefix(name)).unwrap_or_default();
        let part = |tag: &String| {
            let (series, key) = tag.strip_prefix("part=")?.split_once('=')?;
            Some(BackupPart {
                key: percent_decode_str(key).decode_utf8().ok()?.parse().ok()?,
                series: series.to_owned(),
            })
        };
        let mut parts: Vec<BackupPart> = tags.iter().filter_map(part).collect();
        parts.order_by(|part| part.series != value("series="));
        let image = value("image=").to_owned();
        let (writer, rewound_at) = (value("cluster=").to_owned(), value("rewound=").parse().unwrap_or_default());
        (!parts.is_empty()).then(|| Self {
            target: target.to_owned(),
            id,
            taken_at,
            member,
            parts,
            image,
            writer,
            rewound_at,
            excluded: value("excluded=").to_owned(),
            is_taken_over: tags.iter().any(|tag| tag == TAKEN_OVER),
        })
    }

    /// Whether the cluster with this id has written it. One without that tag counts if the cluster `has_begun` its series.
    pub fn is_written_by(&self, cluster: &str, has_begun: bool) -> bool {
        if self.writer.is_empty() { has_begun } else { self.writer == writer(cluster) }
    }

    /// The backup as the API shows it.
    pub fn shown(&self) -> TargetBackup {
        let mut keys = self.parts.iter().map(|part| part.key.to_string());
        TargetBackup {
            id: self.id.clone(),
            target: self.target.clone(),
            taken_at: rfc3339(self.taken_at),
            member: self.member.clone(),
            object: keys.next().unwrap_or_default(),
            volumes: keys.collect(),
            cluster: self.writer.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Revision;

    fn object(key: &str, uid: u64) -> Object {
        Object { uid: Revision(uid), ..Object::blank(key.parse().expect("a key")) }
    }

    #[test]
    fn tags_and_directories_hold_any_name_in_any_order() {
        let parts = ["instance/shop:db", "storage-volume/shop:data/custom/a,b=[c]*@node1"];
        let parts = parts.map(|key| BackupPart::of(&object(key, 7), "cluster"));
        let mut tags = tags(&parts, "abc");
        assert!(tags.iter().all(|tag| !tag.contains(',')), "{tags:?}");
        tags.reverse();
        let stored = StoredBackup { id: "1".into(), taken_at: Timestamp(0), member: "node1".into(), tags };
        let listed = ListedBackup::read("offsite", stored).expect("a backup");
        assert_eq!((listed.parts.as_slice(), listed.image.as_str()), (&parts[..], "abc"));
        assert_eq!(parts.map(|part| part.directory()), ["root", "volumes/data/a%2Cb%3D%5Bc%5D%2A"]);
    }

    #[test]
    fn a_series_follows_a_rename_and_not_a_namesake() {
        let (first, mut renamed) = (object("instance/a", 7), object("instance/b", 9));
        seedbed_kinds::holders::inherit(&mut renamed.spec, &first);
        let series = |object: &Object, cluster| BackupPart::of(object, cluster).series;
        assert_eq!(series(&renamed, "x"), series(&first, "x"));
        for (other, cluster) in [(object("instance/a", 8), "x"), (object("instance/c", 7), "x"), (first.clone(), "y")] {
            assert_ne!(series(&other, cluster), series(&first, "x"));
        }
    }
}
