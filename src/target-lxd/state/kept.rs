//! Kept data in the form in which a Seedbed cluster stores it, so that the planner gives it back by the same rules.

use serde_json::Value;

use crate::mapping::instance::STATE;
use crate::mapping::{self, kept::former};
use crate::records::digests;
use crate::records::inventory::{Inventory, declarations};
use crate::records::kept::{KeptEntry, KeptPhase};
use crate::records::undo::RootUuids;
use crate::snapshot::{ObjectAnswers, ServerSnapshot};
use crate::state;
use seedbed_host::{DesiredVolume, VolumeId, VolumeKind};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{self, DataId, KeptData, KeptRecord, KeptStage, LossCause, Retirement};
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::{Instance, power};
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_kinds::replication::ReplicatedPart;
use seedbed_kinds::{Resource as _, holders};
use seedbed_model::{ClusterState, Declared, Desired, Key, Object, PriorAction, Spec};

/// Adds the records. For a rollback, `roots` are those that it returns to, and no other replaced root is offered.
pub fn add(
    state: &mut ClusterState,
    (snapshot, inventory): (&ServerSnapshot, &Inventory),
    desired: &Desired,
    roots: Option<&RootUuids>,
) {
    if inventory.kept.is_empty() {
        return;
    }
    let declarations = declarations(desired, state);
    for (id, entry) in &inventory.kept {
        let answer = snapshot.kept.get(&entry.kept_key(id)).filter(|answer| entry.identity.is_of(answer));
        let Some(answer) = answer.filter(|answer| !snapshot.is_on_unknown_member(answer)) else { continue };
        let declared = declarations.get(&entry.key).or_else(|| declarations.get(&entry.key.unlocated()));
        let Some(object) = as_it_was(entry, answer, declared.copied(), snapshot) else { continue };
        let Some(kept) = kept_data(entry, &object, answer, snapshot) else { continue };
        if entry.cause == LossCause::Deleted || is_offered(entry, &object, &kept, roots, state) {
            let prior = PriorObject { key: object.key.clone(), action: PriorAction::Retire, object: Some(object) };
            let objects = Spec::of(&PriorObjects { objects: vec![prior] }).unwrap_or_default();
            for (kind, spec) in [(KeptData::KIND, kept.spec()), (KeptRecord::OBJECTS_KIND, objects)] {
                let record = Object { uid: entry.revision, ..state::record(Key::new(kind, id), spec) };
                state.objects.insert(record.key.clone(), record);
            }
        }
    }
}

/// Whether a replaced root may return. A rename takes it to no other pool.
fn is_offered(
    entry: &KeptEntry,
    was: &Object,
    kept: &KeptData,
    roots: Option<&RootUuids>,
    state: &ClusterState,
) -> bool {
    let id = DataId::of(was);
    let is_meant = roots.is_none_or(|roots| id.as_ref().and_then(|id| roots.get(id)) == entry.identity.uuid.as_ref());
    let holder = state.of_kind(Instance::KIND).find(|instance| DataId::of(instance) == id);
    let root = holder.and_then(|holder| holders::volume_of(holder, state));
    let has_pool = root.is_none_or(|root| kept.parts.iter().all(|part| part.volume.id.pool == root.id.pool));
    is_meant && has_pool && entry.phase == KeptPhase::Kept
}

/// The object before it was set aside.
fn as_it_was(
    entry: &KeptEntry,
    answer: &Value,
    declared: Option<&Declared>,
    snapshot: &ServerSnapshot,
) -> Option<Object> {
    let answers = ObjectAnswers { shared: former(answer, &entry.before_rename), ..ObjectAnswers::default() };
    let mut object = state::object(mapping::of(&entry.key)?, &entry.key, &answers, snapshot);
    let recorded = entry.entry.digests.as_ref();
    state::exclude_secrets_from_generation(&mut object, [recorded, declared.map(|declared| &declared.spec)]);
    object.management = entry.entry.management.clone();
    object.applied = recorded.map(|digests| digests::restored(&object, digests, declared));
    data::set_origin(&mut object, entry.entry.origin.as_ref()?, &entry.entry.lineage());
    if !entry.power.is_empty() && !power::is_up(&object) {
        object.spec.0.insert(STATE.to_owned(), entry.power.as_str().into());
    }
    if entry.cause == LossCause::Rebuilt {
        let name = recorded.map(|digests| digests.text(IMAGE)).filter(|name| !name.is_empty());
        let image = Some(name.unwrap_or(object.spec.text(IMAGE)).to_owned());
        InstanceTurn { rebuild: image.clone(), earlier_image: image, ..InstanceTurn::default() }
            .write(&mut object.spec);
    }
    Some(object)
}

fn kept_data(entry: &KeptEntry, object: &Object, answer: &Value, snapshot: &ServerSnapshot) -> Option<KeptData> {
    let kind = if VolumeName::of(&entry.key).is_some() { VolumeKind::Custom } else { VolumeKind::Container };
    let id = VolumeId { pool: pool_of(&entry.key, answer)?.to_owned(), kind, name: entry.key.name.clone() };
    let retirement = Retirement {
        data: DataId::of(object)?,
        cause: entry.cause,
        request: (entry.cause != LossCause::Deleted).then_some(entry.revision),
        version: object.version(),
        until: entry.until,
        held_by: Vec::new(),
        after_apply_ms: None,
        has_default_time: entry.has_default_time,
        earlier_names: entry.entry.lineage().into_iter().map(|earlier| earlier.key.name).collect(),
        is_forgotten: false,
        fulfilled: None,
    };
    Some(KeptData {
        object: entry.key.clone(),
        uid: object.uid,
        member: snapshot.location(answer),
        parts: vec![ReplicatedPart {
            key: entry.key.clone(),
            volume: DesiredVolume { id, uid: object.uid, size: None },
        }],
        at: entry.at,
        stage: KeptStage::Kept,
        bytes: entry.bytes,
        retirement: Some(retirement),
    })
}

/// The pool of a volume, or of the root in an answer about an instance.
pub fn pool_of<'a>(key: &'a Key, answer: &'a Value) -> Option<&'a str> {
    let of_root = || {
        let mut devices = answer["expanded_devices"].as_object()?.values();
        devices.find(|device| device["type"] == "disk" && device["path"] == "/")?["pool"].as_str()
    };
    VolumeName::of(key).map(|volume| volume.pool).or_else(of_root)
}

/// The kept objects as the rules of a project see them.
pub fn as_stored(snapshot: &ServerSnapshot) -> Vec<Object> {
    let object = |(key, answer): (&Key, &Value)| {
        let answers = ObjectAnswers { shared: answer.clone(), ..ObjectAnswers::default() };
        Some(state::object(mapping::of(key)?, key, &answers, snapshot))
    };
    snapshot.kept.iter().filter_map(object).collect()
}
