//! Resolves a stored object into the input of an actuator, including everything that it takes from other objects. `get`
//! reads one object of the state.

use super::actuator::{AnyActuator, Local};
use super::effective_project::effective_key;
use super::inputs::{ContentInput, Inputs};
use seedbed_model::{Generation, Key, MemberName, Object, PlacementPolicy, Spec};

/// The object for the actuator on `member`; `None` without a placement.
///
/// # Errors
/// Those of `get`.
pub fn local_of<E>(
    object: &Object,
    member: &MemberName,
    get: impl Fn(&Key) -> Result<Option<Object>, E>,
) -> Result<Option<Local<Spec>>, E> {
    let Some(local) = Local::of(object, member) else { return Ok(None) };
    let inputs = match crate::of(&object.key).and_then(crate::Kind::actuator) {
        Some(actuator) => inputs_of(actuator, (&object.key, &local.spec), member, get)?,
        None => Inputs::default(),
    };
    let has_data = crate::of(&object.key).is_some_and(|kind| !kind.handling().moves);
    Ok(Some(Local { inputs: inputs.moving(has_data && object.is_moving()).restoring(object), ..local }))
}

/// All inputs of an object on `member`.
///
/// # Errors
/// Those of `get`.
pub fn inputs_of<E>(
    actuator: &dyn AnyActuator,
    (key, spec): (&Key, &Spec),
    member: &MemberName,
    get: impl Fn(&Key) -> Result<Option<Object>, E>,
) -> Result<Inputs, E> {
    let mut found = Inputs::default();
    loop {
        let named = actuator.inputs(key, spec, &found);
        let new: Vec<Key> = named.into_iter().filter(|key| !found.has(key)).collect();
        if new.is_empty() {
            found.retain(|input| actuator.depends_on(input));
            found.grants = crate::host_access::check((key, spec), &found, &get)?;
            return Ok(found);
        }
        for named in new {
            let key = effective_key_of(&named, &get)?;
            let key = if is_local(&key) { key.located(member) } else { key };
            let object = get(&key)?;
            let placement = object.as_ref().and_then(|it| it.placements.get(member));
            found.unmade.extend(placement.filter(|it| it.applied_generation == Generation(0)).map(|_| key.clone()));
            found.insert(named, ContentInput::of(key, object.as_ref(), member));
        }
    }
}

/// Whether a reference means the object of this name on the member of whoever refers to it: what belongs to single
/// members is named without one.
pub fn is_local(reference: &Key) -> bool {
    let policy = crate::of(reference).map(crate::Kind::placement_policy);
    reference.location.is_none() && policy == Some(PlacementPolicy::Fixed)
}

/// The effective key of an object that was written as `key`.
///
/// # Errors
/// Those of `get`.
pub fn effective_key_of<E>(key: &Key, get: impl Fn(&Key) -> Result<Option<Object>, E>) -> Result<Key, E> {
    let project = match key.project.is_default() {
        true => None,
        false => get(&Key::new("project", key.project.as_str()))?,
    };
    Ok(effective_key(key, |_| project.as_ref().map(|project| project.spec.config())))
}
