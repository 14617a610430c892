//! New objects that begin with a copy of kept data, beside those that had it.

use seedbed_kinds::data::{KeptData, KeptRecord, KeptUse, LossCause};
use seedbed_kinds::holders;
use seedbed_kinds::{self as kinds, data, secrets};
use seedbed_model::{ClusterState, Code, Config, Key, Object, Put, Stage, suggest};
use serde_json::{Value, json};

use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::directives::IMAGE;

/// The fields that a copy gets. It is stopped, and takes part in no service.
const COPIED: [&str; 8] =
    ["description", "architecture", IMAGE, "profiles", "config", "devices", "snapshots", "root_volume"];
/// The keys of a device that two instances cannot share.
const ADDRESSES: [&str; 3] = ["ipv4.address", "ipv6.address", "hwaddr"];

/// The copies of all parts, the volumes first. Those of an instance are called `NAME-VOLUME`.
pub fn of(record: &KeptRecord<'_>, name: &str, state: &ClusterState) -> Result<Vec<Put>, String> {
    let unknown =
        || format!("its settings are not stored; to read its files: {}", suggest!("kept export {}", record.id()));
    let (objects, mut puts) = (originals(record, state).ok_or_else(unknown)?, Vec::new());
    for (index, (object, part)) in objects.iter().zip(&record.kept.parts).enumerate() {
        let own = VolumeName::of(&part.key).map(|volume| {
            let name = &if index == 0 { name.to_owned() } else { format!("{name}-{}", volume.name) };
            VolumeName { name, ..volume }.key(&part.key.project).located(&record.kept.member)
        });
        let mut put =
            copy(object, own.unwrap_or_else(|| Key { name: name.to_owned(), ..part.key.clone() }), &record.kept);
        must_be_new(&put, state)?;
        record.request(index, KeptUse::Copy).ok_or_else(unknown)?.write(&mut put.spec);
        puts.push(put);
    }
    let (first, volumes) = puts.split_first_mut().ok_or_else(unknown)?;
    // The copy must not write to the volumes that the original has now.
    for (key, (device, config)) in holders::attached_volumes(&objects[0], &record.kept.member, state) {
        let copied = record.kept.parts[1..].iter().zip(&*volumes).find(|(part, _)| part.key == key);
        let attached =
            copied.and_then(|(_, copy)| VolumeName::of(&copy.key)).map(|it| config.overlaid(&it.as_device_keys()));
        first.spec.0.entry("devices").or_insert_with(|| json!({}))[device] =
            attached.map_or_else(|| json!({"type": "none"}), |it| json!(it));
    }
    first.references = kinds::references(&first.key, &first.spec);
    puts.rotate_left(1);
    Ok(puts)
}

/// The objects as they were, or else as they are now.
fn originals(record: &KeptRecord<'_>, state: &ClusterState) -> Option<Vec<Object>> {
    let (stored, parts) = (record.objects(state), &record.kept.parts);
    let now = parts
        .iter()
        .map(|part| state.objects.values().find(|it| data::includes(it, &part.key, part.volume.uid)).cloned());
    if stored.len() == parts.len() { Some(stored) } else { now.collect() }
}

fn copy(object: &Object, key: Key, kept: &KeptData) -> Put {
    let (mut spec, mut config) = (object.spec.clone(), object.spec.config());
    // Snapshots stay with an object whose files are replaced.
    let has_snapshots = matches!(kept.cause(), None | Some(LossCause::Deleted));
    spec.0.retain(|field, _| COPIED.contains(&field.as_str()) && (has_snapshots || field != "snapshots"));
    config.retain(|key, _| {
        !(key.starts_with("volatile.") || key.starts_with("backups.") || kinds::replication::is_key(key))
    });
    spec.set_config(&config);
    let devices = spec.0.get_mut("devices").and_then(Value::as_object_mut).into_iter().flat_map(|all| all.values_mut());
    devices
        .filter_map(Value::as_object_mut)
        .for_each(|device| device.retain(|key, _| !ADDRESSES.contains(&key.as_str())));
    Put {
        references: kinds::references(&key, &spec),
        key,
        placement_policy: object.placement_policy,
        stage: Stage::Live,
        spec,
        applied: secrets::only_marks(object.applied.as_ref()),
        management: None,
        placements: [(kept.member.clone(), Config::default())].into(),
    }
}

fn must_be_new(put: &Put, state: &ClusterState) -> Result<(), String> {
    if state.get(&put.key).is_some() {
        return Err(format!("{} exists: choose another name", put.key));
    }
    let problems =
        kinds::of(&put.key).map(|kind| kinds::check(kind, &put.key, &put.spec, &put.placements, &Config::default()));
    problems.into_iter().flatten().find(|it| it.code == Code::InvalidName).map_or(Ok(()), |it| Err(it.message))
}
