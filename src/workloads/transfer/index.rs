//! What a backup of LXD says of itself, and where its files stand. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use seedbed_api::ApiError;
use seedbed_host::archive::{BACKUP_SNAPSHOTS_MAX, Section, shown, to_first_version};
use seedbed_kinds::instance::RootVolume;
use seedbed_kinds::lenient;
use seedbed_model::{Config, Revision, decode, suggest};

/// The first file of every backup.
pub const INDEX: &str = "backup/index.yaml";
/// The description of an instance once more. Older versions of LXD have only this one.
pub const DESCRIPTION: &str = "backup/container/backup.yaml";

/// What is in a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupType {
    /// An instance.
    Container,
    /// A custom volume.
    Custom,
}

/// The file [`INDEX`].
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Index {
    /// The name of the instance or volume.
    pub name: String,
    #[serde(rename = "type")]
    kind: String,
    optimized: bool,
    #[serde(deserialize_with = "lenient")]
    snapshots: Vec<String>,
    /// Its description.
    pub config: Option<Description>,
}

/// An instance or a volume with its snapshots.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Description {
    container: Option<Described>,
    #[serde(deserialize_with = "lenient")]
    snapshots: Vec<Described>,
    volume: Option<Described>,
    #[serde(deserialize_with = "lenient")]
    volume_snapshots: Vec<Described>,
}

/// An instance, a volume, or a snapshot of either: the fields of LXD's API that an import takes over.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Described {
    pub name: String,
    pub description: String,
    pub architecture: String,
    pub content_type: String,
    #[serde(deserialize_with = "lenient")]
    pub config: Config,
    #[serde(deserialize_with = "lenient")]
    pub devices: BTreeMap<String, Config>,
    #[serde(deserialize_with = "lenient")]
    pub expanded_devices: BTreeMap<String, Config>,
    #[serde(deserialize_with = "lenient")]
    pub profiles: Vec<String>,
    /// The keys that are marked as secret in an instance or its snapshots. Only Seedbed writes them.
    pub secrets: Vec<String>,
    pub ephemeral: bool,
    pub created_at: Option<String>,
    pub expires_at: Option<String>,
    /// What is noted at the root of an instance or of its snapshot. The backup has it beside them.
    #[serde(skip)]
    pub root: RootVolume,
}

impl BackupType {
    /// Its name in an index.
    pub fn word(self) -> &'static str {
        match self {
            Self::Container => "container",
            Self::Custom => "custom",
        }
    }

    /// Where the files stand, for these snapshots with their requests.
    pub fn sections<'a>(self, snapshots: impl Iterator<Item = (&'a String, Revision)>) -> Vec<Section> {
        let (own, folder) = match self {
            Self::Container => ("backup/container", "backup/snapshots"),
            Self::Custom => ("backup/volume", "backup/volume-snapshots"),
        };
        let snapshots =
            snapshots.map(|(name, request)| Section::snapshot(format!("{folder}/{name}"), request.to_string()));
        snapshots.chain([Section::volume(own)]).collect()
    }
}

impl Described {
    /// Some versions write the name of the instance or volume before that of a snapshot.
    fn short_name(&self) -> &str {
        self.name.rsplit('/').next().unwrap_or_default()
    }

    fn with_root(self, volume: Option<&Self>) -> Self {
        let Self { description, mut config, .. } = volume.cloned().unwrap_or_default();
        config.retain(|key, _| key.starts_with(RootVolume::KEYS));
        Self { root: RootVolume { description, config }, ..self }
    }
}

impl Index {
    /// What is in the backup, and its snapshots, the oldest first.
    ///
    /// # Errors
    /// When it is of another type, when only one storage driver can read it, and when it lists what it does not describe.
    pub fn contents(self, wanted: BackupType) -> Result<(Described, Vec<Described>), ApiError> {
        let kind = if self.kind.is_empty() { BackupType::Container.word() } else { &self.kind };
        if kind != wanted.word() {
            let hint = match kind {
                "custom" => format!("; to import a volume: {}", suggest!("storage volume import POOL FILE")),
                "container" => format!("; to import an instance: {}", suggest!("backup import FILE")),
                _ => String::new(),
            };
            return Err(refusal(&format!(
                "it has the type `{}`, not `{}`{hint}",
                shown(kind.as_bytes()),
                wanted.word()
            )));
        }
        if self.optimized {
            return Err(refusal("it is in the format of a storage driver: export it without --optimized-storage"));
        }
        if self.snapshots.len() > BACKUP_SNAPSHOTS_MAX
            || BTreeSet::from_iter(&self.snapshots).len() < self.snapshots.len()
        {
            return Err(refusal(&format!("it lists a snapshot twice, or more than {BACKUP_SNAPSHOTS_MAX}")));
        }
        let all = self.config.unwrap_or_default();
        let (own, described) = match wanted {
            BackupType::Container => {
                let with_its_root = |snapshot: Described| {
                    let volume = all.volume_snapshots.iter().find(|it| it.short_name() == snapshot.short_name());
                    snapshot.with_root(volume)
                };
                let snapshots = all.snapshots.into_iter().map(with_its_root).collect();
                (all.container.map(|own| own.with_root(all.volume.as_ref())), snapshots)
            }
            BackupType::Custom => (all.volume, all.volume_snapshots),
        };
        let own = own.ok_or_else(|| refusal("it does not describe what is in it"))?;
        let find = |name: String| {
            let found = described.iter().find(|snapshot| snapshot.short_name() == name);
            let missing = || refusal(&format!("it does not describe its snapshot `{}`", shown(name.as_bytes())));
            found.ok_or_else(missing).map(|found| Described { name, ..found.clone() })
        };
        Ok((own, self.snapshots.into_iter().map(find).collect::<Result<_, _>>()?))
    }
}

/// Reads the text of [`INDEX`] or [`DESCRIPTION`], in either version of the format.
///
/// # Errors
/// 400 with what is wrong.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, ApiError> {
    let unreadable = |cause: String| {
        refusal(&format!("its description cannot be read: {}", cause.lines().next().unwrap_or_default()))
    };
    let mut value: Value = serde_saphyr::from_str(text).map_err(|cause| unreadable(cause.to_string()))?;
    let description = if value.get("config").is_some() { &mut value["config"] } else { &mut value };
    to_first_version(description).map_err(|cause| refusal(&cause.to_string()))?;
    decode::value(&value).map_err(|cause| unreadable(cause.to_string()))
}

/// The refusal of a backup.
pub fn refusal(why: &str) -> ApiError {
    ApiError::bad_request(format!("the backup cannot be imported: {why}"))
}
