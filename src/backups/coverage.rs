//! What is backed up: the objects that name a target, each with the volumes that belong to it. Pure, but for [`read`].

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::backups::{AwaitedRestore, BackupRestore, BackupStatus, TARGET, covers_all, exclusions};
use seedbed_kinds::instance::service::{AFTER, FILES, HEALTH};
use serde_json::json;

use crate::layout::{BackupDescription, BackupPart, DescribedObject};
use seedbed_api::ApiError;
use seedbed_host::backups::BackupRepository;
use seedbed_kinds::backup_target::{BackupTarget, BackupTargetSpec};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::OPEN_APPLY_KINDS;
use seedbed_kinds::instance::{self, Expanded, Instance};
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_kinds::tables::value::read_size;
use seedbed_kinds::{Resource as _, directives, effective_key, secrets};
use seedbed_model::{
    ClusterState, CollectMap as _, Config, Generation, Key, MemberName, Object, Phase, ProjectName, ReadSet, Spec,
    suggest,
};
use seedbed_service::blocking::block_in_place;
use seedbed_service::{Replica, store_failed};

/// The kinds that backups depend on.
pub const KINDS: [&str; 10] = [
    OPEN_APPLY_KINDS[0],
    OPEN_APPLY_KINDS[1],
    BackupTarget::KIND,
    BackupStatus::KIND,
    AwaitedRestore::KIND,
    Instance::KIND,
    StorageVolume::KIND,
    Profile::KIND,
    Project::KIND,
    Key::MEMBER,
];

/// The fields that a restored object gets.
const DESCRIBED: [&str; 6] = ["description", "architecture", directives::IMAGE, "profiles", "config", "devices"];
const OF_SERVICES: [&str; 3] = [FILES, HEALTH, AFTER];

/// The objects of [`KINDS`].
pub fn read(replica: &Replica) -> Result<ClusterState, ApiError> {
    let reads = ReadSet { kinds: KINDS.map(Into::into).into(), ..ReadSet::default() };
    block_in_place(|| replica.store().part(&|_| reads.clone())).map_err(store_failed)
}

/// An instance with its attached volumes, or a volume alone.
pub struct BackupSet<'a> {
    pub subject: &'a Object,
    /// Its keys and devices, with those of its profiles.
    pub expanded: Expanded,
    pub volumes: Vec<&'a Object>,
    /// The attached volumes that `backups.exclude` covers as a whole. They are neither backed up nor restored with it.
    pub skipped: Vec<&'a Object>,
}

impl<'a> BackupSet<'a> {
    pub fn of(subject: &'a Object, state: &'a ClusterState) -> Self {
        let Some(spec) = is_instance(&subject.key).then(|| subject.spec.read().ok()).flatten() else {
            let expanded = Expanded { config: subject.spec.config(), ..Expanded::default() };
            return Self { subject, expanded, volumes: Vec::new(), skipped: Vec::new() };
        };
        let expanded = instance::expanded(&subject.key, &spec, state);
        let volume = |device| state.get(&attached(device, &subject.key.project, state)?.located(member_of(subject)?));
        let is_skipped = |device: &Config| {
            device.value("path").is_some_and(|path| {
                exclusions(&expanded.config)
                    .filter_map(|it| it.strip_prefix(path.trim_end_matches('/')))
                    .any(covers_all)
            })
        };
        let [volumes, skipped] = [false, true].map(|skips| {
            let devices = expanded.devices.values().filter(|device| is_skipped(device) == skips);
            let by_key: BTreeMap<&Key, &Object> = devices.filter_map(volume).map(|it| (&it.key, it)).collect_map();
            by_key.into_values().collect()
        });
        Self { subject, volumes, skipped, expanded }
    }

    /// The sets that name a target.
    pub fn all(state: &'a ClusterState) -> impl Iterator<Item = Self> {
        with_data(state).map(|object| Self::of(object, state)).filter(|set| set.target().is_some())
    }

    pub fn value(&self, key: &str) -> Option<&str> {
        self.expanded.config.value(key)
    }

    /// The name of its target.
    pub fn target(&self) -> Option<&str> {
        self.value(TARGET)
    }

    /// The subject, then its volumes.
    pub fn objects(&self) -> impl Iterator<Item = &'a Object> {
        [self.subject].into_iter().chain(self.volumes.clone())
    }

    pub fn parts(&self, cluster: &str) -> Vec<BackupPart> {
        self.objects().map(|object| BackupPart::of(object, cluster)).collect()
    }

    /// The patterns that are left out, as paths in the backup. One of an instance that begins with the path of a volume is
    /// about that volume.
    pub fn excluded(&self, state: &ClusterState) -> Vec<String> {
        let below = |object, pattern: &str| format!("{}{pattern}", BackupPart::of(object, "").top());
        let mut all: BTreeSet<String> = exclusions(&self.expanded.config).map(|it| below(self.subject, it)).collect();
        for volume in &self.volumes {
            all.extend(exclusions(&volume.spec.config()).map(|it| below(volume, it)));
            let attaches =
                |device: &&Config| attached(device, &self.subject.key.project, state) == Some(volume.key.unlocated());
            for path in self.expanded.devices.values().filter(attaches).filter_map(|it| it.value("path")) {
                let inner =
                    exclusions(&self.expanded.config).filter_map(|it| it.strip_prefix(path.trim_end_matches('/')));
                all.extend(inner.filter(|it| it.starts_with('/')).map(|it| below(volume, it)));
            }
        }
        all.into_iter().collect()
    }

    pub fn description(&self) -> BackupDescription {
        let describe = |object: &Object| {
            let fields = |names: &[&str]| {
                Spec(
                    names
                        .iter()
                        .filter_map(|it| Some(((*it).to_owned(), json!(object.spec.0.get(*it)?))))
                        .collect_map(),
                )
            };
            let mut described = DescribedObject {
                spec: fields(&DESCRIBED),
                service: fields(&OF_SERVICES),
                secrets: object.applied.iter().flat_map(secrets::marked).map(str::to_owned).collect(),
                ..DescribedObject::default()
            };
            let limits = match VolumeName::of(&object.key) {
                Some(volume) => object.spec.config().overlaid(&Config::from([("pool", volume.pool)])),
                None => {
                    described.disks = self.expanded.devices.clone();
                    described.disks.retain(|_, device| device.value("type") == Some("disk"));
                    self.expanded.roots().next().cloned().unwrap_or_default()
                }
            };
            limits.value("pool").unwrap_or_default().clone_into(&mut described.pool);
            described.size = limits.value("size").and_then(read_size).filter(|size| *size > 0);
            (object.key.to_string(), described)
        };
        BackupDescription { objects: self.objects().map(describe).collect_map() }
    }
}

/// The instances and volumes that are not being deleted.
pub fn with_data(state: &ClusterState) -> impl Iterator<Item = &Object> {
    state.of_kind(Instance::KIND).chain(state.of_kind(StorageVolume::KIND)).filter(|it| it.phase != Phase::Deleting)
}

/// The other objects whose files the open restore of an object replaces.
pub fn restored_with<'a>(object: &Object, state: &'a ClusterState) -> Vec<(&'a Object, BackupRestore)> {
    let open = |it: &Object| BackupRestore::of(&it.spec).filter(|_| BackupRestore::is_open(it) && has_files(it));
    let Some(own) = open(object) else { return Vec::new() };
    let others = with_data(state).filter(|it| it.key != object.key && member_of(it) == member_of(object));
    let is_same = |it: &BackupRestore| (it.request, &it.backup) == (own.request, &own.backup);
    others.filter_map(|it| Some((it, open(it).filter(is_same)?))).collect()
}

/// The key of the volume that a device attaches, without its member.
pub fn attached(device: &Config, project: &ProjectName, state: &ClusterState) -> Option<Key> {
    Some(effective(&VolumeName::attached(|key| device.value(key))?.key(project), state))
}

/// The key under which an object of a project is stored.
pub fn effective(key: &Key, state: &ClusterState) -> Key {
    let config = |project: &ProjectName| Some(state.get(&Project::key(project.as_str()))?.spec.config());
    if key.project.is_default() || config(&key.project).is_none() { key.clone() } else { effective_key(key, config) }
}

pub fn is_instance(key: &Key) -> bool {
    key.kind.as_str() == Instance::KIND
}

pub fn member_of(object: &Object) -> Option<&MemberName> {
    object.assigned().next().map(|(member, _)| member)
}

/// Whether a member has the files of an object.
pub fn has_files(object: &Object) -> bool {
    object.is_moving() || object.assigned().any(|(_, placement)| placement.applied_generation > Generation(0))
}

/// The repository of a stored target.
pub fn repository_of(target: Option<&Object>, name: &str) -> Result<BackupRepository, ApiError> {
    let spec = target.and_then(|target| target.spec.read::<BackupTargetSpec>().ok());
    let missing = || {
        ApiError::not_found(format!(
            "there is no backup target `{name}`; to see all: {}",
            suggest!("backup target list")
        ))
    };
    spec.map(|spec| spec.repository(name)).ok_or_else(missing)
}

/// The same by its name.
pub fn repository(state: &ClusterState, name: &str) -> Result<BackupRepository, ApiError> {
    repository_of(state.get(&BackupTarget::key(name)), name)
}

/// The same for a change of its content.
pub fn writable(state: &ClusterState, name: &str) -> Result<BackupRepository, ApiError> {
    let refusal = || {
        ApiError::conflict(format!(
            "the backup target `{name}` has `read_only: true`; see: {}",
            suggest!("backup target show {}", name)
        ))
    };
    Some(repository(state, name)?).filter(|it| !it.is_read_only).ok_or_else(refusal)
}
