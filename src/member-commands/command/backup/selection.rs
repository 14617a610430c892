//! The arguments that name an object and one of its backups.

use clap::Args;

use crate::instance::InProject;
use seedbed_api::backup_targets::{BackupSelector, DATABASE_OBJECT};
use seedbed_api::paths;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_model::Key;
use seedbed_terminal::failure::Failure;

/// An instance, a volume or the database.
#[derive(Args, Debug)]
pub struct BackupObject {
    /// The instance, with its attached volumes
    #[arg(value_name = "INSTANCE", conflicts_with_all = ["volume", "database"])]
    pub name: Option<String>,
    /// A custom volume instead; add @MEMBER if several members have one of the name
    #[arg(long, value_name = "POOL/NAME", conflicts_with = "database")]
    volume: Option<String>,
    /// The database of the cluster instead
    #[arg(long)]
    database: bool,
    /// The backup target; without it, that of the object, or else all. A new backup of an instance or a volume always goes to its backups.target
    #[arg(long, visible_alias = "to", value_name = "TARGET")]
    pub from: Option<String>,
    #[command(flatten)]
    place: InProject,
}

/// One backup of an object.
#[derive(Args, Debug)]
pub struct OneBackup {
    #[command(flatten)]
    pub object: BackupObject,
    /// The id of the backup; without it, the latest
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
}

impl BackupObject {
    /// Whether the command line names an object.
    pub fn is_named(&self) -> bool {
        self.name.is_some() || self.volume.is_some() || self.database
    }

    /// The selector of its backups.
    pub fn selector(&self) -> Result<BackupSelector, Failure> {
        let object = match (&self.name, &self.volume) {
            (Some(name), _) if name.contains(['/', ':', '@']) => {
                return Err(Failure::usage(format!("`{name}` is not the name of an instance"))
                    .hint("write NAME, --volume POOL/NAME or --database, and --project PROJECT"));
            }
            (Some(name), _) => self.place.key(name).to_string(),
            (None, Some(volume)) => self.volume_key(volume)?.to_string(),
            (None, None) if self.database => DATABASE_OBJECT.to_owned(),
            (None, None) => return Err(Failure::usage("name an instance, or add --volume POOL/NAME or --database")),
        };
        Ok(BackupSelector { object, backup: String::new(), from: self.from.clone().unwrap_or_default() })
    }

    fn volume_key(&self, text: &str) -> Result<Key, Failure> {
        let (volume, member) = text.split_once('@').map_or((text, None), |(volume, member)| (volume, Some(member)));
        let (pool, name) =
            volume.split_once('/').ok_or_else(|| Failure::usage(format!("`{text}` is not POOL/NAME")))?;
        let key =
            VolumeName { pool, name: name.strip_prefix("custom/").unwrap_or(name) }.key(&self.place.key("").project);
        Ok(Key { location: member.map(Into::into), ..key })
    }
}

impl OneBackup {
    /// The selector of that backup.
    pub fn selector(&self) -> Result<BackupSelector, Failure> {
        Ok(BackupSelector { backup: self.backup.clone().unwrap_or_default(), ..self.object.selector()? })
    }
}

/// A path with a selector as its query.
pub fn with_selector(path: &str, BackupSelector { object, backup, from }: &BackupSelector) -> String {
    format!("{path}?object={}&backup={}&from={}", paths::escape(object), paths::escape(backup), paths::escape(from))
}
