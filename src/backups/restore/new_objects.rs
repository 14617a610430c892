//! Creates instances and volumes from a backup, with the configuration that it describes.

use seedbed_kinds::data::DataState;
use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{forget_predecessors, request};
use crate::coverage::{self, attached, is_instance, with_data};
use crate::layout::{BackupPart, DescribedObject};
use crate::records::AUTHOR;
use crate::search::ChosenBackup;
use seedbed_api::ApiError;
use seedbed_api::backup_targets::BackupRestorePost;
use seedbed_kinds::backup_target::BackupTarget;
use seedbed_kinds::backups::{BackupRestore, TARGET};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::{Resource as _, secrets};
use seedbed_model::{Change, ClusterState, Command, Config, Key, MemberName, PartialState, Spec, suggest};
use seedbed_plan::{read_set, requests};
use seedbed_service::commit::commit_changes;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::{Caller, ServerCore, SystemRng};

/// An object to create.
struct NewObject<'a> {
    key: Key,
    part: &'a BackupPart,
    described: DescribedObject,
}

/// Creates the object of a backup with its volumes. Returns their keys, and warnings. After a refusal, none is left.
pub async fn restore(
    server: &ServerCore,
    caller: &Caller,
    (named, state): (&Key, &ClusterState),
    chosen: &ChosenBackup,
    post: &BackupRestorePost,
) -> Result<(Vec<Key>, Vec<String>), ApiError> {
    let (cluster, description) = (server.replica.cluster_id()?, chosen.description(&server.host).await?);
    let member = member_for(server, (named, state), chosen, post);
    let (mut objects, mut warnings) = (Vec::new(), Vec::new());
    for part in chosen.parts() {
        let described = description.objects.get(&part.key.to_string()).cloned().unwrap_or_default();
        let key = new_key(if *part == chosen.part { named } else { &part.key }, *part == chosen.part, post, &member);
        match state.get(&key).filter(|_| *part != chosen.part && post.name.is_empty()) {
            Some(_) => warnings.push(format!(
                "{key} exists, so it keeps its files and its other users; for a separate copy, restore with --as NAME"
            )),
            None => objects.push(NewObject { key, part, described }),
        }
    }
    let volumes: BTreeMap<Key, Key> =
        chosen.parts().iter().map(|part| (part.key.unlocated(), new_key(&part.key, false, post, &member))).collect();
    let mut keys = Vec::new();
    for object in objects.iter().rev() {
        let spec = object.spec(&volumes, state, (&chosen.backup.target, &post.pool));
        if object.key.name != object.part.key.name {
            warnings.extend(address_warnings(&object.key, &spec));
        }
        let restore = request(
            &chosen.backup,
            object.part,
            &object.key,
            (state, &cluster),
            post.take_over.then(|| server.replica.now()),
        );
        if let Err(error) = object.create(server, caller, (&spec, &restore), &member).await {
            for path in keys.iter().filter_map(ObjectPath::of) {
                change::delete(server, caller, &path).await?;
            }
            return Err(ApiError { message: format!("cannot create {}: {}", object.key, error.message), ..error });
        }
        keys.push(object.key.clone());
    }
    let forget = || {
        let state = coverage::read(&server.replica)?;
        Ok(keys.iter().flat_map(|key| forget_predecessors(key, &state)).unzip())
    };
    commit_changes(server, AUTHOR, forget).await?;
    Ok((keys, warnings))
}

/// A warning for each static address that a copy has from its original.
fn address_warnings(copy: &Key, spec: &Spec) -> Vec<String> {
    let mut warnings = Vec::new();
    for (name, device) in spec.0.get("devices").and_then(Value::as_object).into_iter().flatten() {
        for key in ["hwaddr", "ipv4.address", "ipv6.address"] {
            if let Some(address) = device[key].as_str().filter(|it| !matches!(*it, "" | "none")) {
                warnings.push(format!(
                    "{copy} has the address {address} of its original; before both run: {}",
                    suggest!("config device unset {} {} {} {}", copy.name, name, key, copy.project.option_words())
                ));
            }
        }
    }
    warnings
}

/// The member of the request, or else that of a volume which still exists, or the one that wrote the backup, or this one.
fn member_for(
    server: &ServerCore,
    (named, state): (&Key, &ClusterState),
    chosen: &ChosenBackup,
    post: &BackupRestorePost,
) -> MemberName {
    if !post.member.is_empty() {
        return post.member.as_str().into();
    }
    let is_included = |key: &Key| chosen.parts().iter().any(|part| part.key.unlocated() == key.unlocated());
    let existing =
        with_data(state).filter(|it| is_included(&it.key) && !it.is_lost()).filter_map(|it| it.key.location.clone());
    let mut candidates =
        named.location.clone().into_iter().chain(existing).chain([chosen.backup.member.as_str().into()]);
    let (members, liveness) = (state.members(), server.replica.liveness());
    let found = candidates.find(|member| members.contains(member) && liveness.is_reachable(member));
    found.unwrap_or_else(|| server.replica.node().name.clone())
}

/// The key that an object gets. The volumes of a copy have its name in front of theirs.
fn new_key(key: &Key, is_subject: bool, post: &BackupRestorePost, member: &MemberName) -> Key {
    let renamed = |name: &str| match (post.name.as_str(), is_subject) {
        ("", _) => name.to_owned(),
        (new, true) => new.to_owned(),
        (new, false) => format!("{new}-{name}"),
    };
    match VolumeName::of(key) {
        Some(VolumeName { pool, name }) => {
            let pool = if post.pool.is_empty() { pool } else { &post.pool };
            VolumeName { pool, name: &renamed(name) }.key(&key.project).located(member)
        }
        None => Key { name: renamed(&key.name), ..key.clone() },
    }
}

impl NewObject<'_> {
    /// Its fields. `volumes` has the new key of each volume of the backup.
    fn spec(&self, volumes: &BTreeMap<Key, Key>, state: &ClusterState, (target, pool): (&str, &str)) -> Spec {
        let (mut spec, mut config) = (self.described.spec.clone(), self.described.spec.config());
        config.retain(|key, _| !key.starts_with("volatile."));
        // Another cluster may know the target under another name.
        if config.value(TARGET).is_some_and(|name| state.get(&BackupTarget::key(name)).is_none()) {
            config.insert(TARGET.to_owned(), target.to_owned());
        }
        spec.set_config(&config);
        let is_copy = self.key.name != self.part.key.name;
        let moved = |device: &Config| {
            let volume =
                attached(device, &self.part.key.project, state).and_then(|key| VolumeName::of(volumes.get(&key)?));
            let place = match volume {
                Some(volume) => volume.as_device_keys(),
                None if device.value("path") == Some("/") && !pool.is_empty() => Config::from([("pool", pool)]),
                // The backup has skipped this volume, and a copy must not share it with the original.
                None if is_copy && attached(device, &self.part.key.project, state).is_some() => {
                    return Some(Config::from([("type", "none")]));
                }
                None => return None,
            };
            Some(device.overlaid(&place)).filter(|moved| moved != device)
        };
        for (name, device) in self.described.disks.iter().filter_map(|(name, device)| Some((name, moved(device)?))) {
            if let Value::Object(devices) = spec.0.entry("devices").or_insert_with(|| json!({})) {
                devices.insert(name.clone(), json!(device));
            }
        }
        spec
    }

    async fn create(
        &self,
        server: &ServerCore,
        caller: &Caller,
        (spec, restore): (&Spec, &BackupRestore),
        member: &MemberName,
    ) -> Result<(), ApiError> {
        let path =
            ObjectPath::of(&self.key).ok_or_else(|| ApiError::bad_request("this version does not know its kind"))?;
        let mut marks = Spec::default();
        secrets::mark(&mut marks, self.described.secrets.clone());
        let extent = |key: &Key, known: &PartialState| read_set::of_request(key, spec, true, known);
        let decide = |request: &requests::ApiRequest<'_>| {
            let mut command =
                requests::create_on(request, spec, is_instance(request.key).then_some(member), &mut SystemRng)?;
            if let Command::Write(write) = &mut command
                && let Some(Change::Put(put)) = write.changes.first_mut()
            {
                put.spec.0.extend(self.described.service.0.clone());
                DataState::edit(&mut put.spec, |data| data.from_backup = Some(restore.clone()));
                put.applied = (!marks.0.is_empty()).then(|| marks.clone());
            }
            Ok(command)
        };
        change::begin(server, caller, &path, &extent, decide).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::{Key, Spec, address_warnings, json};

    #[test]
    fn a_copy_with_a_static_address_gets_a_warning() {
        let nic = json!({"type": "nic", "ipv4.address": "10.0.0.9", "ipv6.address": "none"});
        let spec = Spec::of(&json!({"devices": {"eth0": nic}})).expect("a spec");
        let warnings = address_warnings(&Key::new("instance", "copy"), &spec);
        assert!(warnings.len() == 1 && warnings[0].contains("unset copy eth0 ipv4.address"), "{warnings:?}");
    }
}
