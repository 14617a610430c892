//! The cluster's part of the preflight check of a join.

use std::collections::BTreeMap;

use crate::cluster::agreement;
use seedbed_api::joining::{JoinPlacement, JoinPreflight, JoinPreview};
use seedbed_api::{ApiError, JoinRequest, MemberConfigKey};
use seedbed_kinds::records::vacancy::Vacancy;
use seedbed_kinds::{self as kinds, Kind};
use seedbed_model::{CollectMap as _, Config, Key, Object, Phase};
use seedbed_plan::{self as plan, read_set};
use seedbed_service::error::store_failed;
use seedbed_service::replica::Replica;

/// What is wrong with the manifest of a joiner, and what it would have to make.
///
/// # Errors
/// When the replica cannot be read.
pub fn preview(replica: &Replica, request: &JoinRequest) -> Result<JoinPreview, ApiError> {
    let (name, desired) = (&request.server_name, &request.desired);
    let mut reads = read_set::of_admission();
    reads.keys.insert(Vacancy::key(name));
    let state = replica.store().part(&|_| reads.clone()).map_err(store_failed)?;
    let mut preflight = JoinPreflight { findings: agreement::differences(replica, desired)?, open_keys: Vec::new() };
    let mut placements = Vec::new();
    for (object, config) in plan::join::placements(name, desired, &state) {
        let wrong = plan::join::wrong_keys(name, object, &config, desired.objects.get(&object.key));
        let is_required = wrong.is_empty() && object.phase == Phase::Created;
        preflight.findings.extend(wrong);
        // The configuration of the server has secrets, and nothing is made of it.
        let Some(kind) = kinds::of(&object.key).filter(|_| object.key != Key::server()) else { continue };
        preflight.open_keys.extend(open_keys(kind, object, &config));
        let (key, spec) = (object.key.clone(), object.spec.clone());
        placements.push(JoinPlacement { key, uid: object.uid, spec, config, is_required });
    }
    Ok(JoinPreview { preflight, placements })
}

/// The keys that other members were given, and the joiner was not.
fn open_keys(kind: &dyn Kind, object: &Object, own: &Config) -> Vec<MemberConfigKey> {
    let (words, name) = (kind.words(), &object.key.name);
    let theirs: BTreeMap<String, String> =
        object.assigned().flat_map(|(_, placement)| kind.declared_config(name, &placement.config).0).collect_map();
    // Members name what they make after the object by themselves.
    let open = theirs.into_iter().filter(|(key, value)| !own.contains_key(key) && value != name);
    open.map(|(key, value)| MemberConfigKey {
        entity: words.kind.to_owned(),
        name: name.clone(),
        description: format!("{key} of the {} {name}", words.spoken),
        key,
        value,
    })
    .collect()
}
