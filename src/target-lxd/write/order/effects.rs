//! What the calls of a step do to the objects of a server, as far as its rules look at them.

use serde_json::{Value, json};

use crate::mapping::instance::STATE;
use crate::snapshot::is_on_all_members;
use crate::write::calls::{ApiCall, RESTORE, WriteRequest, edited};
use crate::write::steps::WriteStep;
use seedbed_kinds::instance::{Instance, PowerState, effective};
use seedbed_kinds::profile::Profile;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{Change, ClusterState, Key, Object, Phase, Spec};
use seedbed_plan::{Action, Overlay};

/// An object after a step; `None` when it is gone.
pub struct ObjectWrite {
    pub key: Key,
    pub object: Option<Object>,
}

/// The objects that a step changes.
pub fn of(step: &WriteStep<'_>, state: &ClusterState) -> Vec<ObjectWrite> {
    let (stored_key, new_key) = (step.planned.stored_key(), &step.planned.key);
    if step.planned.action == Action::Delete && step.is_last {
        return vec![ObjectWrite { key: new_key.clone(), object: None }];
    }
    let is_renamed = stored_key != *new_key && step.has_call(&["rename", "move"]);
    let key = if step.is_preparation || is_renamed { &stored_key } else { new_key };
    let mut object = state.get(key).cloned();
    for call in &step.calls {
        apply(call, step, &mut object);
    }
    if !is_renamed {
        return vec![ObjectWrite { key: key.clone(), object }];
    }
    let object = object.map(|object| Object { key: new_key.clone(), ..object });
    let mut writes = heirs_with_new_name(&stored_key, new_key, state);
    writes.extend([ObjectWrite { key: stored_key, object: None }, ObjectWrite { key: new_key.clone(), object }]);
    writes
}

fn apply(call: &ApiCall, step: &WriteStep<'_>, object: &mut Option<Object>) {
    match (call.verb, &call.request, object.as_mut()) {
        ("start", _, Some(instance)) => set_power(instance, PowerState::Running),
        ("stop", _, Some(instance)) => set_power(instance, PowerState::Stopped),
        (_, WriteRequest::Edit { before, after }, Some(stored)) => edit(stored, call, before, after),
        // The default profile of a new project is created by an edit.
        (_, WriteRequest::Edit { .. }, None) | ("move" | "pull" | "import", _, _) => *object = planned(step),
        (RESTORE, _, None) => *object = planned(step),
        ("create", request, _) => {
            *object = planned(step);
            if let (WriteRequest::Post(Value::Object(body)), Some(created)) = (request, object) {
                // Only these lack keys at first, which name objects of later kinds.
                if kinds::project_of(&created.key).is_some() || body.contains_key("members") || !step.is_last {
                    created.spec = Spec(body.clone());
                }
            }
        }
        _ => {}
    }
}

/// The object as the plan leaves it.
fn planned(step: &WriteStep<'_>) -> Option<Object> {
    let change @ Change::Put(put) = step.change.as_ref()? else { return None };
    let created = Overlay::after(&ClusterState::default(), [change]).remove(&put.key)?;
    Some(Object { phase: Phase::Created, ..created })
}

fn edit(stored: &mut Object, call: &ApiCall, before: &Spec, after: &Spec) {
    // A call to one member edits the whole of an object that only this member has.
    let member = call.member.as_ref().filter(|_| is_on_all_members(&stored.key));
    let Some(placement) = member.and_then(|member| stored.placements.get_mut(member)) else {
        stored.spec.0.entry("config").or_insert_with(|| json!({}));
        stored.spec = Spec::of(&edited(&json!(stored.spec), before, after)).unwrap_or_default();
        // A standalone server has the keys of its member among the others.
        let written = [before.config(), after.config()];
        for placement in stored.placements.values_mut() {
            placement.config.retain(|name, _| written[0].get(name) == written[1].get(name));
        }
        return;
    };
    placement.config = after.config();
}

fn set_power(instance: &mut Object, power: PowerState) {
    instance.spec.0.insert(STATE.to_owned(), power.word().into());
}

/// A server gives the instances of a renamed profile its new name.
fn heirs_with_new_name(old: &Key, new: &Key, state: &ClusterState) -> Vec<ObjectWrite> {
    let mut writes = Vec::new();
    for instance in state.of_kind(Instance::KIND).filter(|_| old.kind.as_str() == Profile::KIND) {
        let named = Key { project: instance.key.project.clone(), ..old.clone() };
        let Some(Value::Array(profiles)) = instance.spec.0.get("profiles") else { continue };
        let Some(position) = profiles.iter().position(|name| *name == old.name) else { continue };
        if effective(&named, state) == *old {
            let mut heir = instance.clone();
            heir.spec.0["profiles"][position] = new.name.as_str().into();
            writes.push(ObjectWrite { key: heir.key.clone(), object: Some(heir) });
        }
    }
    writes
}
