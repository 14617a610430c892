//! The users of an object that is renamed or moved.

use seedbed_kinds::{self as kinds, Resource as _, effective_key, secrets};
use serde_json::Value;

use super::successor::Succession;
use crate::change::PlannedChange;
use crate::context::{Mode, WantedObjects};
use crate::diff::implied::stored_features;
use crate::diff::merge::merge_stored;
use crate::diff::subject::ObjectFinding;
use crate::overlay::Overlay;
use crate::rules::ownership::is_left_alone;
use crate::rules::references;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::{Instance, expanded, power};
use seedbed_kinds::profile::{Profile, is_heritable};
use seedbed_model::{Change, ClusterState, Code, Config, Finding, Key, Object, Phase, Spec};

const DEVICES: &str = "devices";

/// The objects that refer to the earlier one, and the instances that have it through a profile.
pub fn affected<'a>(it: &Succession<'_>, state: &'a ClusterState) -> Vec<&'a Object> {
    let direct = direct(&it.old.key, state);
    let is_affected = |user: &&Object| direct.contains(&user.key) || has_volume(user, &user.spec, &it.old.key, state);
    state.objects.values().filter(|user| user.phase != Phase::Deleting).filter(is_affected).collect()
}

/// Whether a user is shut down for the succession.
pub fn is_interrupted(it: &Succession<'_>, user: &Object, state: &ClusterState) -> bool {
    power::is_up(user) && has_volume(user, &user.spec, &it.old.key, state)
}

/// Whether an instance has the volume after the plan, under either name and on whichever member.
pub fn keeps(it: &Succession<'_>, user: &Key, after: &ClusterState) -> bool {
    let is_it = |device: &Config| {
        let named = VolumeName::attached(|key| device.value(key)).map(|named| named.key(&user.project));
        named.is_some_and(|named| [&it.old.key, &it.new].iter().any(|volume| is_meant(&named, volume, after)))
    };
    let spec = after.get(user).and_then(|user| user.spec.read().ok());
    spec.is_none_or(|spec| expanded(user, &spec, after).devices.values().any(is_it))
}

/// Gives the users that no manifest declares the new name, and so the undeclared devices of the others.
pub fn follow(it: &Succession<'_>, state: &ClusterState, assumed: &mut Overlay<'_>, wanted: &WantedObjects<'_>) {
    for key in &direct(&it.old.key, state) {
        let Some(user) = assumed.get_mut(key) else { continue };
        let declarations: Vec<&Spec> = state
            .get(key)
            .and_then(secrets::declaration)
            .into_iter()
            .chain(wanted.get(key).map(|it| &it.spec))
            .collect();
        let mut renamed = rename_in(key, user.spec.clone(), it, state);
        if declarations.is_empty() {
            user.spec = renamed;
        } else if let (Some(Value::Object(held)), Some(Value::Object(devices))) =
            (user.spec.0.get_mut(DEVICES), renamed.0.remove(DEVICES))
        {
            let is_declared =
                |name: &str| declarations.iter().any(|it| it.0.get(DEVICES).is_some_and(|all| all.get(name).is_some()));
            held.extend(devices.into_iter().filter(|(name, _)| !is_declared(name)));
        }
        user.references = kinds::references(key, &user.spec);
    }
}

/// The spec of a user with the new name in its references to the earlier object.
pub fn rename_in(user: &Key, spec: Spec, it: &Succession<'_>, state: &ClusterState) -> Spec {
    let (needs, mut spec) = (references::needs(user, &spec), Value::Object(spec.0));
    for need in needs.iter().filter(|need| is_meant(&need.key, &it.old.key, state)) {
        let mut set = |path: &[String], text: &str| {
            spec.pointer_mut(&seedbed_model::pointer(path)).into_iter().for_each(|value| *value = text.into());
        };
        match (VolumeName::of(&it.new), need.path.split_last()) {
            (Some(volume), Some((_, device))) => {
                set(&need.path, volume.name);
                set(&[device, &["pool".to_owned()]].concat(), volume.pool);
            }
            _ => set(&need.path, &it.new.name),
        }
    }
    Spec(spec.as_object_mut().map(std::mem::take).unwrap_or_default())
}

/// Names the new member of a volume for the declared instances that keep it, and that name no member themselves.
pub fn take_along(it: &Succession<'_>, all: &[Succession<'_>], state: &ClusterState, wanted: &mut WantedObjects<'_>) {
    let Some((from, to)) = it.old.key.location.as_ref().zip(it.new.location.as_ref()).filter(|(from, to)| from != to)
    else {
        return;
    };
    let (new_here, after) = (it.new.unlocated().located(from), with_declared_profiles(all, state, wanted));
    for user in state.of_kind(Instance::KIND).filter(|user| has_volume(user, &user.spec, &it.old.key, state)) {
        let Some(declared) = wanted.get_mut(&user.key).filter(|it| it.members.keys().all(|member| member.is_every()))
        else {
            continue;
        };
        let spec = merge_stored(&Instance, user, &declared.spec, Mode::Declarative);
        if [&it.old.key, &new_here].iter().any(|volume| has_volume(user, &spec, volume, after.state())) {
            declared.to_mut().members.insert(to.clone(), Config::default());
        }
    }
}

/// The state with the profiles as they are declared, also under new names.
fn with_declared_profiles<'a>(
    all: &[Succession<'_>],
    state: &'a ClusterState,
    wanted: &WantedObjects<'_>,
) -> Overlay<'a> {
    let mut after = Overlay::of(state);
    for (key, declared) in wanted.iter().filter(|(key, _)| is_heritable(key)) {
        let stored = state.get(key).or_else(|| all.iter().find(|it| it.new == *key).map(|it| it.old));
        if !is_left_alone(declared, state.get(key)) {
            let merged = stored.map(|stored| merge_stored(&Profile, stored, &declared.spec, Mode::Declarative));
            after.set_spec(key, merged.unwrap_or_else(|| declared.spec.clone()));
        }
    }
    after
}

/// An error for each object that would still use an earlier one after the changes, and is not `removed` then.
pub fn left_behind(
    all: &[Succession<'_>],
    assumed: &ClusterState,
    changes: &[(PlannedChange, Change)],
    removed: &[Key],
) -> Vec<ObjectFinding> {
    if all.is_empty() {
        return Vec::new();
    }
    let after = Overlay::before_removals(assumed, changes.iter().map(|(_, change)| change)).into_state();
    let goes = |user: &Object| {
        removed.contains(&user.key)
            || changes.iter().any(|(_, it)| matches!(it, Change::Delete { key } if *key == user.key))
    };
    let mut errors = Vec::new();
    for it in all {
        // A profile names a volume for all members, and some of them may keep theirs.
        let stays_elsewhere = !references::meant(&it.old.key.unlocated(), &after).is_empty();
        let counts = |user: &&Object| !stays_elsewhere || has_volume(user, &user.spec, &it.old.key, &after);
        let at = changes.iter().find(|(planned, _)| planned.key == it.new).and_then(|(planned, _)| planned.at.clone());
        for user in affected(it, &after).into_iter().filter(counts).filter(|user| !goes(user)) {
            let text = format!("{} cannot become {}: {} would still use it", it.old.key, it.new, user.key);
            let finding = Code::ImpossibleRename.error(text).helping(format!("change {} in the same apply", user.key));
            errors.push(ObjectFinding::verbatim(&it.new, Finding { place: at.clone(), ..finding }));
        }
    }
    errors
}

fn direct(key: &Key, state: &ClusterState) -> Vec<Key> {
    references::users(std::slice::from_ref(key), state).into_values().flatten().collect()
}

/// Whether an instance with this spec has a volume as a disk, also through a profile.
fn has_volume(instance: &Object, spec: &Spec, volume: &Key, state: &ClusterState) -> bool {
    let is_there = instance.assigned().any(|(member, _)| Some(member) == volume.location.as_ref());
    let is_it = |device: &Config| {
        VolumeName::attached(|key| device.value(key))
            .is_some_and(|named| is_meant(&named.key(&instance.key.project), volume, state))
    };
    is_there
        && crate::rules::effective::is_instance(&instance.key)
        && spec.read().is_ok_and(|spec| expanded(&instance.key, &spec, state).devices.values().any(is_it))
}

fn is_meant(reference: &Key, key: &Key, state: &ClusterState) -> bool {
    effective_key(reference, |project| stored_features(project, state)) == key.unlocated()
}
