//! Custom volumes in instances: found on the member of the instance, which is chosen where they are.

use serde_json::json;

use super::*;
use crate::instance::{Instance, InstanceSpec};
use crate::registry::{Actuator, Kind};
use seedbed_host::{Device, DiskSource};
use seedbed_model::{Assignment, ClusterState, Condition, Generation, Object, Placement, PlacementPhase, Timestamp};

/// The instance `c1` with the volume `home` of the pool `data`, and these keys of the device beside.
fn with_volume(more: Value) -> Work {
    let mut home = json!({"type": "disk", "pool": "data", "source": "home", "path": "/home"});
    home.as_object_mut().expect("an object").extend(spec(more).0);
    instance(json!({"devices": {"root": {"type": "disk", "path": "/", "pool": "data"}, "home": home}}))
}

/// Gives an instance what the store would give it as the input for its volume.
fn found(mut work: Work, project: &str, is_there: bool) -> Work {
    let named = Key::new("storage-volume", "data/custom/home");
    let key = Key { project: project.into(), ..named.clone() }.located(&"node1".into());
    let content = is_there.then(|| InputContent { spec: Spec::default(), config: Config::default() });
    work.local.inputs.insert(named, ContentInput { key, content });
    work
}

fn devices(work: &Work) -> Result<Vec<String>, &'static str> {
    let Local { key, uid, member, spec, config, known, declared, inputs } = work.local.clone();
    let spec: InstanceSpec = spec.read().expect("a spec");
    let local = Local { key, uid, member, spec, config, known, declared, inputs };
    let asked = crate::instance::desired::desired(&local).map_err(|error| error.reason)?;
    let volume = |device: &Device| match device {
        Device::Disk(disk) => match &disk.source {
            DiskSource::Volume(id) => Some(format!("{id} at {}", disk.path)),
            DiskSource::Path { .. } => None,
        },
        _ => None,
    };
    Ok(asked.devices.values().filter_map(volume).collect())
}

#[test]
fn a_volume_is_that_of_the_member_and_of_the_project_that_has_it() {
    let home = with_volume(json!({}));
    assert_eq!(
        devices(&found(home.clone(), "default", true)),
        Ok(vec!["data/custom/default_home at /home".to_owned()])
    );
    assert_eq!(devices(&found(home.clone(), "shop", true)), Ok(vec!["data/custom/shop_home at /home".to_owned()]));
    assert_eq!(devices(&found(home.clone(), "default", false)), Err("VolumeMissing"));
    assert_eq!(devices(&home), Err("VolumeMissing"));
    let optional = found(with_volume(json!({"required": "false"})), "default", false);
    assert_eq!(devices(&optional).map(|devices| devices.len()), Ok(1), "its machine leaves it out");
}

#[test]
fn volumes_of_an_instance_and_of_its_profiles_are_inputs() {
    let home = json!({"type": "disk", "pool": "data", "source": "logs", "path": "/logs"});
    let work = with_profile(with_volume(json!({})), "web", json!({"devices": {"logs": home}}));
    let spec: InstanceSpec = work.local.spec.read().expect("a spec");
    let inputs = Actuator::inputs(&InstanceActuator, &work.local.key, &spec, &work.local.inputs);
    let inputs: Vec<String> = inputs.iter().map(Key::to_string).collect();
    assert_eq!(inputs, ["profile/web", "storage-volume/data/custom/home", "storage-volume/data/custom/logs"]);
}

/// A cluster with the volume `home` on these members.
fn cluster(members: &[&str]) -> ClusterState {
    let volume = |member: &&str| Key::new("storage-volume", "data/custom/home").located(&(*member).into());
    let objects = members.iter().map(volume).map(|key| (key.clone(), Object::blank(key))).collect();
    ClusterState { objects, ..ClusterState::default() }
}

/// The same with the instance on a member.
fn with_instance_on(mut state: ClusterState, work: &Work, member: &str) -> ClusterState {
    let placement = Placement {
        config: Config::default(),
        assignment: Assignment::Assigned,
        phase: PlacementPhase::Created,
        observed: Generation(1),
        applied_generation: Generation(1),
        inputs: String::new(),
        condition: Condition::ready(Timestamp(0)),
    };
    let (key, spec) = (work.local.key.clone(), work.local.spec.clone());
    let object = Object { spec, placements: [(member.into(), placement)].into(), ..Object::blank(key.clone()) };
    state.objects.insert(key, object);
    state
}

#[test]
fn an_instance_goes_where_its_volumes_are_and_uses_no_others() {
    let work = with_volume(json!({}));
    let (key, spec) = (&work.local.key, &work.local.spec);
    let told = |state: &ClusterState| {
        let problems = Kind::check_with_others(&Instance, key, spec, &mut &*state);
        problems.into_iter().map(|problem| problem.message).collect::<Vec<_>>().join("; ")
    };
    let state = cluster(&["node1", "node3"]);
    let members = Kind::requirements(&Instance, key, spec, &state).with_volumes.expect("not any member");
    assert_eq!(members.iter().map(|member| member.as_str()).collect::<Vec<_>>(), ["node1", "node3"]);
    assert_eq!(told(&state), "");
    assert_eq!(told(&with_instance_on(state.clone(), &work, "node3")), "");
    assert_eq!(
        told(&with_instance_on(state, &work, "node2")),
        "device `home`: the volume `home` of the storage pool `data` is on node1, node3, and the instance on node2"
    );
    assert_eq!(told(&cluster(&[])), "device `home`: there is no volume `home` in the storage pool `data`");
    assert_eq!(Kind::requirements(&Instance, key, spec, &cluster(&[])).with_volumes, None);
}
