//! Backup targets: restic repositories outside of the cluster.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backups::{self, NEVER, Retention};
use super::registry::{CellFormat, Column, Handling, KindNames, Problem, Resource, UnknownFields, lenient};
use super::tables::cron::Cron;
use super::tables::value;
use seedbed_host::backups::BackupRepository;
use seedbed_model::{Code, CollectMap as _, Config, Key, MemberName, PlacementPolicy, Spec, suggest};

/// The stores of restic, as the prefixes of their addresses.
const STORES: [&str; 8] = ["sftp", "rest", "s3", "swift", "b2", "azure", "gs", "rclone"];

/// The kind.
pub struct BackupTarget;

/// One backup target. Its secrets are in files of the members, because the database stores text as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "backup-target")]
pub struct BackupTargetSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The restic repository: a directory that every member has mounted, or an address such as `s3:https://HOST/BUCKET`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub repository: String,
    /// The file on every member with the password of the repository.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub password_file: String,
    /// A file on every member with environment variables for restic, such as `AWS_SECRET_ACCESS_KEY=…`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub environment_file: String,
    /// Extended options of restic, such as `s3.region` or `sftp.command`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<String, String>,
    /// When the database of the cluster is backed up: a cron line in UTC, `@daily` (the default) and the like, or `@never`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub database_schedule: String,
    /// How many backups of the database are kept, as in `daily=7,weekly=4`; all when it is left out.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub database_keep: String,
    /// When `restic check` runs on the repository: a cron line in UTC, or `@weekly` and the like; never when it is left out.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub check_schedule: String,
    /// Whether this cluster only restores from it, and neither writes nor deletes backups.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    /// The ids of the backups that neither a rule nor `backup delete` deletes.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub protected_backups: Vec<String>,
    /// `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

impl BackupTargetSpec {
    /// The repository of the target with this name.
    pub fn repository(&self, name: &str) -> BackupRepository {
        BackupRepository {
            target: name.to_owned(),
            location: self.repository.clone(),
            password_file: self.password_file.clone().into(),
            environment_file: (!self.environment_file.is_empty()).then(|| self.environment_file.clone().into()),
            options: self.options.clone(),
            is_read_only: self.read_only,
            is_uncached: false,
        }
    }

    /// Whether the backup with this short id is protected.
    pub fn protects(&self, id: &str) -> bool {
        self.protected_backups.iter().any(|it| it.starts_with(id))
    }
}

impl Resource for BackupTarget {
    type Spec = BackupTargetSpec;

    const WORDS: KindNames = KindNames {
        kind: backups::TARGET_KIND,
        section: "backup_targets",
        collection: "backup-targets",
        noun: "backup target",
        spoken: "backup target",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const HANDLING: Handling = Handling { in_lxd: false, ..Handling::USUAL };
    const COLUMNS: &'static [Column] = &[
        Column::NAME,
        Column::new("REPOSITORY", "/repository", CellFormat::Text),
        Column::DESCRIPTION,
        Column::USED_BY,
    ];

    fn example(&self) -> Spec {
        let fields = [("repository", "/mnt/backups"), ("password_file", "/etc/seedbed/restic.key")];
        Spec(fields.map(|(field, value)| (field.to_owned(), value.into())).into_iter().collect_map())
    }

    fn check(&self, key: &Key, spec: &BackupTargetSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let name = value::path_name_fault(&key.name).map(|fault| {
            Problem::in_value(
                Code::InvalidName,
                &["name"],
                format!("`{}` cannot name a backup target: {fault}", key.name),
            )
        });
        let required = [("repository", &spec.repository), ("password_file", &spec.password_file)];
        let missing = required.into_iter().filter(|(_, text)| text.is_empty()).map(|(field, _)| {
            Problem::in_value(Code::MissingField, &["name"], format!("a backup target needs `{field}`"))
        });
        let faults: [(&str, &str, FaultOf); 6] = [
            ("repository", &spec.repository, repository_fault),
            ("password_file", &spec.password_file, file_fault),
            ("environment_file", &spec.environment_file, file_fault),
            ("database_schedule", &spec.database_schedule, schedule_fault),
            ("check_schedule", &spec.check_schedule, schedule_fault),
            ("database_keep", &spec.database_keep, |text| Retention::read(text).err()),
        ];
        let invalid = faults.into_iter().filter(|(_, text, _)| !text.is_empty()).filter_map(|(field, text, fault)| {
            Some(Problem::in_value(Code::InvalidServerValue, &[field], format!("`{field}`: {}", fault(text)?)))
        });
        let unknown = spec.config.keys().filter(|key| !key.starts_with("user.")).map(|key| {
            Problem::in_key(Code::UnknownKey, &["config", key], format!("unknown key `{key}` for a backup target"))
        });
        let is_id = |text: &str| {
            (8..=64).contains(&text.len()) && text.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f'))
        };
        let malformed = spec.protected_backups.iter().filter(|text| !is_id(text)).map(|text| {
            let text = format!("`{text}` is not the id of a backup; to see them: {}", suggest!("backup list --all"));
            Problem::in_value(Code::InvalidServerValue, &["protected_backups"], text)
        });
        name.into_iter().chain(missing).chain(invalid).chain(malformed).chain(unknown).collect()
    }
}

/// Finds what is wrong with the text of a field.
type FaultOf = fn(&str) -> Option<String>;

/// The message never contains the address, which may have a password in it.
fn repository_fault(address: &str) -> Option<String> {
    if value::url_password(address).is_some() {
        return Some("a password in the address would be stored and shown; put it into `environment_file`".to_owned());
    }
    let is_of_store = address.split_once(':').is_some_and(|(store, rest)| STORES.contains(&store) && !rest.is_empty());
    let fault = || format!("write an absolute path, or an address that begins with one of {}:", STORES.join(":, "));
    (!is_of_store && !address.starts_with('/')).then(fault)
}

fn file_fault(path: &str) -> Option<String> {
    (!path.starts_with('/')).then(|| "write the absolute path of a file that every member has".to_owned())
}

fn schedule_fault(schedules: &str) -> Option<String> {
    match schedules.split(", ").find(|text| *text != NEVER && Cron::read(text, 0).is_none()) {
        Some(text) => Some(format!("`{text}` is neither a cron line nor a keyword such as @daily")),
        None => backups::unreachable_day(schedules),
    }
}
