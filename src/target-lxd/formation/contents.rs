//! What a joining server holds. A join erases all but pools and networks, which Incus also keeps after a join that has failed.

use serde_json::Value;

use super::reading::FutureMember;
use crate::extensions::some_of;
use crate::snapshot::{ObjectAnswers, ServerSnapshot, is_on_all_members};
use crate::{mapping, state};
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::network_zone::NetworkZone;
use seedbed_kinds::project::default_profile_key;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::treatment::KeyTreatment;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{Config, Finding, Key, Object, ProjectName};

/// The drivers of pools that only their own server has.
const LOCAL_DRIVERS: [&str; 4] = ["btrfs", "dir", "lvm", "zfs"];

/// The refusal of a server with objects that its join would erase.
pub fn refusal(member: &FutureMember, cluster: &ServerSnapshot) -> Option<Finding> {
    let is_held = |(key, answers): &(&Key, &ObjectAnswers)| {
        **key != Key::server() && !is_client(key) && !is_left_by_join(key, &answers.shared, cluster)
    };
    let held: Vec<(&Key, &ObjectAnswers)> = member.snapshot.objects.iter().filter(is_held).collect();
    let keys = held.iter().map(|(key, _)| *key).chain(&member.snapshot.unnamed);
    let mut names: Vec<String> = keys.map(|key| key.unlocated().to_string()).collect();
    names.extend(member.unmanaged.iter().map(|objects| format!("{} ({})", objects.spoken, objects.names.join(", "))));
    let refusal = member.refusal(&format!("a join erases the server, and it has {}", some_of(names)?));
    Some(match held.iter().find(|(_, answers)| is_shared_pool(&answers.shared)) {
        Some((pool, _)) => refusal.helping(shared_storage_hint(pool)),
        None => refusal.helping(
            "move or delete these; only the first member of a new cluster, which --remote names, keeps its data",
        ),
    })
}

/// The refusal of a server that has a pool already, with another value of a key that cannot change than the declared one.
pub fn other_pool(pool: &Key, declared: &Config, member: &FutureMember) -> Option<Finding> {
    let (stored, kind) = (created_pool(pool, member)?, kinds::of(pool)?);
    let own = &stored.placements.values().next()?.config;
    let (entities, created_with) = (kind.entities(&stored.spec), kind.declared_config(&pool.name, own));
    let (name, _) = declared.iter().find(|(name, value)| {
        let is_fixed = KeyTreatment::of(&entities, name) == KeyTreatment::Fixed;
        is_fixed && own.get(*name) != Some(value) && created_with.get(*name) != Some(value)
    })?;
    let refusal = member.refusal(&format!("it has {pool} already, with another `{name}` than the declared one"));
    if is_shared_pool(&member.snapshot.objects.get(pool)?.shared) {
        return Some(refusal.helping(shared_storage_hint(pool)));
    }
    let (program, remote) = (member.snapshot.info.client_program(), &member.remote);
    Some(refusal.helping(format!(
        "the pool has no volumes; on the server of `{remote}`, run: {program} storage delete {}",
        pool.name
    )))
}

/// The `member_config` of an object. For a pool that the server has already, it lacks the keys that only its creation needs.
pub fn without_created_keys(object: &Key, declared: &Config, member: &FutureMember) -> Config {
    let mut config = declared.clone();
    if let Some((stored, kind)) = created_pool(object, member).zip(kinds::of(object)) {
        let entities = kind.entities(&stored.spec);
        config.retain(|name, _| !KeyTreatment::of(&entities, name).may_be_set_by_server());
    }
    config
}

fn created_pool(key: &Key, member: &FutureMember) -> Option<Object> {
    let is_created = key.kind.as_str() == StoragePool::KIND && member.snapshot.objects.contains_key(key);
    if is_created { state::of(&member.snapshot).objects.remove(key) } else { None }
}

pub fn is_client(key: &Key) -> bool {
    mapping::of(key).is_some_and(|api| api.is(Certificate::KIND))
}

pub fn names(map: &Value) -> impl Iterator<Item = &String> {
    map.as_object().into_iter().flat_map(|map| map.keys())
}

/// Whether an object is empty, and either built in or one that a join to this cluster creates.
fn is_left_by_join(key: &Key, answer: &Value, cluster: &ServerSnapshot) -> bool {
    let of_cluster = cluster.objects.get(key).map(|answers| &answers.shared);
    let mut keys = names(&answer["config"]);
    if *key == default_profile_key(key.project.as_str()) {
        return keys.chain(names(&answer["devices"])).next().is_none();
    }
    if kinds::project_of(key).is_some() {
        return (key.name == ProjectName::DEFAULT || of_cluster.is_some())
            && keys.all(|name| name.starts_with("features."));
    }
    if key.kind.as_str() == NetworkZone::KIND {
        return zones(cluster).contains(&key.name) && keys.next().is_none();
    }
    let is_unused = answer["used_by"].as_array().is_none_or(Vec::is_empty);
    let is_same_variant = |other: &Value| other["driver"] == answer["driver"] && other["type"] == answer["type"];
    is_on_all_members(key) && is_unused && of_cluster.is_some_and(is_same_variant)
}

/// The zones that the bridges of a cluster name. A joining Incus looks for them in its own database.
pub fn zones(cluster: &ServerSnapshot) -> Vec<String> {
    let networks =
        cluster.objects.iter().filter(|(key, answers)| is_on_all_members(key) && answers.shared["type"] == "bridge");
    let settings = networks.filter_map(|(_, answers)| answers.shared["config"].as_object()).flatten();
    let lists = settings.filter(|(name, _)| name.starts_with("dns.zone.")).filter_map(|(_, list)| list.as_str());
    let mut zones: Vec<String> = lists.flat_map(|list| list.split(',')).map(|name| name.trim().to_owned()).collect();
    zones.sort();
    zones.dedup();
    zones
}

fn is_shared_pool(answer: &Value) -> bool {
    answer["driver"].as_str().is_some_and(|driver| !LOCAL_DRIVERS.contains(&driver))
}

fn shared_storage_hint(pool: &Key) -> String {
    format!(
        "deleting {pool} there would destroy storage that other servers share: stop that server, and give it an empty state directory"
    )
}
