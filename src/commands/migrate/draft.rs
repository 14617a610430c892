//! The export of the source as a manifest for this cluster: without what belongs to the source's machines.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::origin::SourceServer;
use crate::session::{Session, failure};
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::directives::{self, IMAGE};
use seedbed_kinds::instance::Instance;
use seedbed_kinds::network::Network;
use seedbed_kinds::project::Project;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{self as kinds, Export, Resource as _};
use seedbed_model::{Config, Declared, Desired, Key, MemberName, PlacementPolicy, ProjectName, Spec, plural, suggest};
use seedbed_terminal::failure::Failure;

/// How the keys for the features of a project begin.
const FEATURES: &str = "features.";

/// The cluster that is migrated to.
pub struct Arrival {
    pub is_clustered: bool,
    /// For each member of the source, the member that gets its instances and volumes.
    pub places: BTreeMap<MemberName, MemberName>,
    /// What it has already.
    pub held: BTreeMap<Key, Spec>,
}

/// The manifest for it, and what is not in there.
#[derive(Default)]
pub struct MigrationDraft {
    pub desired: Desired,
    /// The declarations that it cannot have.
    pub refused: Desired,
    pub remarks: Remarks,
}

/// What the user has to know before anything is copied.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Remarks {
    /// The objects that cannot come along, by their keys, with the reasons.
    pub left_behind: BTreeMap<String, Vec<String>>,
    /// What is different afterwards.
    pub notes: Vec<String>,
}

impl Arrival {
    /// Reads the cluster. A member of the source goes to the one that is `named` for it, else to its namesake, else to the
    /// member that answers.
    pub async fn read(named: &[(String, String)], origin: &SourceServer, session: &Session) -> Result<Self, Failure> {
        let cluster = session.client.cluster().await.map_err(failure)?;
        let objects = session.client.objects(&[]).await.map_err(failure)?.objects;
        let stored_as = |key: Key| if cluster.enabled { key } else { key.unlocated() };
        let held: BTreeMap<Key, Spec> = objects.into_iter().map(|it| (stored_as(it.key), it.spec)).collect();
        let is_member = |name: &MemberName| held.contains_key(&Key::member(name));
        let usual = |old: &MemberName| if is_member(old) { old.clone() } else { cluster.server_name.as_str().into() };
        let mut places: BTreeMap<_, _> = origin.snapshot.members.iter().map(|old| (old.clone(), usual(old))).collect();
        for (old, new) in named {
            let all = Vec::from_iter(places.keys().map(MemberName::as_str)).join(", ");
            let unknown = || Failure::usage(format!("the source has no member `{old}`")).hint(format!("it has: {all}"));
            let (place, new) = (places.get_mut(&MemberName(old.clone())).ok_or_else(unknown)?, MemberName(new.clone()));
            if !is_member(&new) {
                return Err(Failure::usage(format!("this cluster has no member `{new}`"))
                    .hint(suggest!("cluster list").to_string()));
            }
            *place = new;
        }
        Ok(Self { is_clustered: cluster.enabled, places, held })
    }
}

impl MigrationDraft {
    /// Moves an object out of the manifest.
    pub fn refuse(&mut self, key: &Key, reason: String) {
        self.refused.objects.extend(self.desired.objects.remove_entry(key));
        let reasons = self.remarks.left_behind.entry(key.to_string()).or_default();
        if !reasons.contains(&reason) {
            reasons.push(reason);
        }
    }

    fn note(&mut self, key: &Key, text: &str) {
        self.remarks.notes.push(format!("{key}: {text}"));
    }
}

/// Whether an object has files that are copied.
pub fn is_workload(key: &Key) -> bool {
    is_of(key, Instance::KIND) || VolumeName::of(key).is_some()
}

/// Whether an object is of a kind.
pub fn is_of(key: &Key, kind: &str) -> bool {
    key.kind.as_str() == kind
}

/// Why an instance or a volume of the source is of no use here, however it is declared.
pub fn unusable(answer: &Value) -> Option<String> {
    let config = &answer["config"];
    let why = if answer["type"] == "virtual-machine" {
        "it is a virtual machine, and Seedbed runs only system containers"
    } else if config["volatile.container.oci"] == "true" || config["image.type"] == "oci" {
        "it is an OCI container, and Seedbed runs only system containers"
    } else if answer["content_type"].as_str().is_some_and(|content| !["", "filesystem"].contains(&content)) {
        "it is a disk image, and Seedbed's volumes hold files"
    } else {
        return None;
    };
    Some(why.to_owned())
}

/// The first draft.
pub fn of(origin: &SourceServer, arrival: &Arrival) -> MigrationDraft {
    let mut draft = MigrationDraft::default();
    for (key, declared) in origin.export.desired.objects.clone() {
        let Some(kind) = kinds::of(&key).filter(|kind| kind.handling().export != Export::Clustered) else { continue };
        let is_of_hosts = is_of(&key, StoragePool::KIND) || is_of(&key, Network::KIND);
        if is_of(&key, DeclaredImage::KIND) {
            draft.note(&key, "its image is copied, and is no longer updated: declare it under `images` for that");
        } else if is_of_hosts && arrival.held.contains_key(&key) {
            draft.note(&key, "this cluster has one of that name, which is used as it is");
        } else if matches!(kind.placement_policy(), PlacementPolicy::One | PlacementPolicy::Fixed) {
            place(&mut draft, (&key, declared), origin, arrival);
        } else {
            let declared = for_all_members(&mut draft, (&key, declared), arrival);
            draft.desired.objects.insert(key, declared);
        }
    }
    for key in &origin.snapshot.unnamed {
        draft.refuse(key, "its name has `:` or `@`: rename it on the source".to_owned());
    }
    for (key, names) in origin.export.secrets.iter().filter(|(key, _)| !directives::has(key, directives::SECRETS)) {
        draft.note(key, &format!("secrets are not copied: {}", names.join(", ")));
    }
    if let count @ 1.. = origin.keys(Certificate::KIND).count() {
        let text = format!(
            "the trust store ({}) is not copied: {}",
            plural(count, Certificate::WORDS.spoken),
            suggest!("config trust add")
        );
        draft.remarks.notes.push(text);
    }
    draft
}

/// Puts an object that is on one member on the member that takes its place.
fn place(draft: &mut MigrationDraft, (key, mut declared): (&Key, Declared), origin: &SourceServer, arrival: &Arrival) {
    let old = declared.members.keys().next().or(origin.snapshot.members.first());
    let new = old.and_then(|old| arrival.places.get(old)).filter(|_| arrival.is_clustered);
    declared.members = new.map(|member| (member.clone(), Config::default())).into_iter().collect();
    declared.here = Config::default();
    if is_of(key, Instance::KIND) {
        // Its root comes from the source, and it must not start while the original runs.
        declared.spec.0.retain(|field, _| field != IMAGE && field != "state");
        declared.spec.0.insert("profiles".to_owned(), origin.answer(key)["profiles"].clone());
    }
    let (unusable, host_paths) = (unusable(origin.answer(key)), host_paths(key, origin));
    let key = match new.filter(|_| kinds::is_local(key)) {
        Some(member) => key.clone().located(member),
        None => key.unlocated(),
    };
    let is_doubled =
        draft.refused.objects.contains_key(&key) | draft.desired.objects.insert(key.clone(), declared).is_some();
    if let Some(why) = unusable {
        draft.refuse(&key, why);
    } else if is_doubled {
        draft.refuse(&key, "several members have one of that name: give each its own member with --member".to_owned());
    } else if arrival.held.contains_key(&key) {
        draft.refuse(&key, "this cluster has one of that name already: rename one of them".to_owned());
    } else if !host_paths.is_empty() {
        let paths = host_paths.join(", ");
        draft.note(
            &key,
            &format!("paths of the source's machine are not copied, and must exist on its member: {paths}"),
        );
    }
}

/// The paths of the source's machine that an instance has as disks.
fn host_paths(instance: &Key, origin: &SourceServer) -> Vec<String> {
    let disks =
        origin.devices(instance).filter(|(_, it)| it.value("type") == Some("disk") && it.value("pool").is_none());
    disks.filter_map(|(_, disk)| disk.value("source").filter(|path| path.starts_with('/')).map(str::to_owned)).collect()
}

/// Replaces the keys of the source's members by keys for the members of this cluster.
fn for_all_members(draft: &mut MigrationDraft, (key, mut declared): (&Key, Declared), arrival: &Arrival) -> Declared {
    let mut own = std::mem::take(&mut declared.members);
    own.extend(Some(std::mem::take(&mut declared.here)).filter(|it| !it.is_empty()).map(|it| (every(), it)));
    // Addresses, disks and directories are in use by the source, which may be on the same machine.
    let stays = |name: &str| *key == Key::server() || (is_of(key, StoragePool::KIND) && name != "size");
    let mut left: Vec<String> = own.values().flat_map(|it| it.keys()).filter(|name| stays(name)).cloned().collect();
    own.values_mut().for_each(|config| config.retain(|name, _| !stays(name)));
    if *key == Key::server() {
        let mut config = declared.spec.config();
        left.extend(config.keys().filter(|name| name.starts_with("cluster.")).cloned());
        config.retain(|name, _| !left.contains(name));
        declared.spec.set_config(&config);
    }
    // Features separate other projects from the default one. On that one they mean nothing, and cannot be changed.
    if let Some(held) = arrival.held.get(key).filter(|_| *key == Project::key(ProjectName::DEFAULT)) {
        let (mut config, mut features) = (declared.spec.config(), held.config());
        config.retain(|name, _| !name.starts_with(FEATURES));
        features.retain(|name, _| name.starts_with(FEATURES));
        declared.spec.set_config(&config.overlaid(&features));
    }
    left.sort();
    left.dedup();
    if !left.is_empty() {
        draft.note(key, &format!("keys for the machines of the source are not copied: {}", left.join(", ")));
    }
    let first = own.values().next().cloned().unwrap_or_default();
    if !arrival.is_clustered {
        declared.here = first;
    } else if own.values().all(|config| *config == first) {
        declared.members.extend((!first.is_empty()).then(|| (every(), first)));
    } else {
        declared.members.extend(own.into_iter().filter_map(|(old, it)| Some((arrival.places.get(&old)?.clone(), it))));
    }
    // The members of its groups are those of the source.
    if declared.spec.0.remove("members").is_some() {
        draft.note(key, "its members are not copied");
    }
    declared
}

fn every() -> MemberName {
    MemberName::EVERY.into()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_system_containers_and_volumes_with_files_are_usable() {
        for (answer, expected) in [
            (json!({"type": "virtual-machine"}), "virtual machine"),
            (json!({"type": "container", "config": {"volatile.container.oci": "true"}}), "OCI container"),
            (json!({"type": "custom", "content_type": "iso"}), "disk image"),
        ] {
            assert!(unusable(&answer).is_some_and(|why| why.contains(expected)), "{answer}");
        }
        assert_eq!(unusable(&json!({"type": "container", "config": {"image.type": "squashfs"}})), None);
        assert_eq!(unusable(&json!({"type": "custom", "content_type": "filesystem"})), None);
    }
}
