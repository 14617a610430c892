//! Converts the answers of a server to the state that the planner reads.

pub mod declared;
pub(crate) mod implied;
pub(crate) mod kept;
pub(crate) mod past;
pub(crate) mod server_keys;
pub(crate) mod service;
pub mod unknown;

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::mapping::{self, ApiKind, instance};
use crate::records::secret_parts;
use crate::snapshot::{ObjectAnswers, ServerSnapshot, is_on_all_members};
use seedbed_kinds::instance::Instance;
use seedbed_kinds::secrets::SecretValues;
use seedbed_kinds::tables::key_table::{self, KeyScope};
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{
    Assignment, ClusterState, CollectMap as _, Condition, ConditionState, Config, Generation, Key, LastSeen, Liveness,
    MemberName, Object, Phase, Placement, PlacementPhase, PlacementPolicy, ReasonCode, Revision, Spec, Timestamp,
};

/// Stands for a value that the server reports only as set.
pub(crate) const HIDDEN: &str = "(hidden by the server)";

/// The `source` with which a pool was created.
const INITIAL_SOURCE: &str = "volatile.initial_source";

/// The objects and members of a server, as if no manifest had been applied.
pub fn of(snapshot: &ServerSnapshot) -> ClusterState {
    let members = snapshot.members.iter().map(|member| record(Key::member(member), Spec::default()));
    let enabled = Spec([("enabled".to_owned(), json!(true))].into_iter().collect_map());
    let cluster = snapshot.info.is_clustered.then(|| record(Key::membership(), enabled));
    let objects =
        snapshot.objects.iter().filter_map(|(key, answers)| Some(object(mapping::of(key)?, key, answers, snapshot)));
    let objects = members.chain(cluster).chain(objects).map(|object| (object.key.clone(), object)).collect_map();
    ClusterState { objects, ..ClusterState::default() }
}

/// Which members have answered.
pub(crate) fn liveness(snapshot: &ServerSnapshot) -> Liveness {
    let seen = |member: &MemberName| {
        (member.clone(), LastSeen { heard: snapshot.at, reachable: !snapshot.unknown.contains_key(member) })
    };
    Liveness { at: snapshot.at, members: snapshot.members.iter().map(seen).collect_map() }
}

/// An object that is on no member.
pub(crate) fn record(key: Key, spec: Spec) -> Object {
    let (uid, generation, placement_policy) = (Revision(1), Generation(1), PlacementPolicy::Record);
    Object { uid, generation, placement_policy, phase: Phase::Created, spec, ..Object::blank(key) }
}

fn object(api: &ApiKind, key: &Key, answers: &ObjectAnswers, snapshot: &ServerSnapshot) -> Object {
    let (spec, _) = split(api, key, &answers.shared, &answers.shared);
    let placement_policy = api.kind.placement_policy();
    let mut own: BTreeMap<MemberName, (Config, &Value)> = answers
        .own
        .iter()
        .map(|(member, own)| (member.clone(), (split(api, key, own, &answers.shared).1, &own["status"])))
        .collect_map();
    if is_on_all_members(key) {
        own.extend(snapshot.unknown.keys().map(|member| (member.clone(), (Config::default(), &Value::Null))));
    } else if placement_policy != PlacementPolicy::Record {
        let config = if api.is(Instance::KIND) { instance::own_keys(&answers.shared) } else { Config::default() };
        own.insert(snapshot.location(&answers.shared), (config, &Value::Null));
    }
    let phase = match answers.shared["status"].as_str() {
        Some("Pending") => Phase::Pending,
        Some("Errored") => Phase::Errored,
        _ => Phase::Created,
    };
    let generation = generation(&json!([spec, own, phase]));
    let placements = own.into_iter().map(|(member, (config, status))| (member, placement(config, status, generation)));
    let references = kinds::references(key, &spec);
    Object {
        generation,
        phase,
        placement_policy,
        placements: placements.collect_map(),
        references,
        ..record(key.clone(), spec)
    }
}

/// A server counts no generations. A number derived from the content makes a plan stale in the same cases.
fn generation(content: &Value) -> Generation {
    let digest = Sha256::digest(content.to_string());
    Generation(digest.iter().take(6).fold(0, |number, byte| number << 8 | u64::from(*byte)) | 1)
}

/// One object of [`of`]. Its generation covers its secrets, so it is neither shown nor stored.
pub(crate) fn object_in(key: &Key, snapshot: &ServerSnapshot) -> Option<Object> {
    Some(object(mapping::of(key)?, key, snapshot.objects.get(key)?, snapshot))
}

/// Derives a generation from all but the secrets of an object and the secret parts of its values, which could be guessed from it.
/// `declarations` mark the secrets that no name gives away. No member-specific key is a secret.
pub(crate) fn generation_without_secrets(object: &Object, declarations: [Option<&Spec>; 2]) -> Generation {
    let mut spec = object.spec.clone();
    let mut hidden = Vec::new();
    for declaration in declarations {
        hidden.extend(SecretValues::take(&object.key, &mut spec, declaration).names());
    }
    let masked = secret_parts::masked_map(&spec.0);
    if hidden.is_empty() && masked.is_none() {
        return object.generation;
    }
    let spec = masked.map_or(spec, Spec);
    hidden.sort_unstable();
    let own: Vec<Value> = object
        .placements
        .iter()
        .map(|(member, placement)| json!([member, placement.config, placement.phase]))
        .collect();
    generation(&json!([spec, hidden, own, object.phase]))
}

/// Gives an object the generation that plans, their digests and the status show.
pub(crate) fn exclude_secrets_from_generation(object: &mut Object, declarations: [Option<&Spec>; 2]) {
    let shown = generation_without_secrets(object, declarations);
    if shown == object.generation {
        return;
    }
    object.generation = shown;
    for placement in object.placements.values_mut() {
        placement.observed = object.generation;
        if placement.phase == PlacementPhase::Created {
            placement.applied_generation = object.generation;
        }
    }
}

fn placement(config: Config, status: &Value, generation: Generation) -> Placement {
    let (phase, applied_generation, condition) = match status.as_str() {
        Some("Pending" | "Errored") => {
            let condition =
                Condition::plain(ConditionState::Stalled, ReasonCode::NotCreated.as_str(), Timestamp::default());
            (PlacementPhase::Pending, Generation(0), condition)
        }
        _ => (PlacementPhase::Created, generation, Condition::ready(Timestamp::default())),
    };
    let (assignment, inputs) = (Assignment::Assigned, String::new());
    Placement { config, assignment, phase, observed: generation, applied_generation, inputs, condition }
}

/// The part of an answer that all members share, and its member-specific keys. `common` is the answer for no member.
fn split(api: &ApiKind, key: &Key, answer: &Value, common: &Value) -> (Spec, Config) {
    let stored = api.fields.iter().filter(|field| **field != "config" && !answer[field].is_null());
    let mut spec = Spec(stored.map(|field| ((*field).to_owned(), answer[field].clone())).collect_map());
    (api.read)(answer, &mut spec);
    let entities = if is_on_all_members(key) { api.kind.entities(&spec) } else { Vec::new() };
    let (mut shared, mut own) = (Config::default(), Config::default());
    // Where the key table leaves it open, the server shows a key of one member only in the answer for that member.
    let is_own = |name: &str| match key_table::lookup_any(&entities, name).map(|info| info.scope) {
        Some(KeyScope::Member) => true,
        Some(KeyScope::Global) => false,
        _ if *key == Key::server() => mapping::is_own_server_key(name),
        Some(KeyScope::Either) | None => common["config"].get(name).is_none(),
    };
    for (name, value) in answer["config"].as_object().into_iter().flatten() {
        let is_volatile = name.starts_with("volatile.");
        let part = match name.as_str() {
            INITIAL_SOURCE => &mut own,
            _ if is_volatile && !(api.is(Instance::KIND) && instance::is_declarable(name)) => continue,
            _ if is_own(name) => &mut own,
            _ => &mut shared,
        };
        part.insert(name.clone(), value.as_str().unwrap_or(HIDDEN).to_owned());
    }
    if api.fields.contains(&"config") {
        spec.set_config(&shared);
    }
    api.canonical(key, &mut spec);
    (api.kind.normalise(&spec, Some(&spec)).unwrap_or(spec), own)
}
