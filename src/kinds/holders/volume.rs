//! Where the data of a stored object is.

use crate::custom_volume::VolumeName;
use crate::effective_key_of;
use crate::instance::{Instance, expanded, machine_name};
use crate::registry::Resource;
use crate::tables::value::read_size;
use seedbed_host::{DesiredVolume, VolumeId, VolumeKind};
use seedbed_model::{ClusterState, Config, Key, MemberName, Object};

/// The volume with the files of an instance or a custom volume. `state` has the profiles of the instance.
pub fn volume_of(object: &Object, state: &ClusterState) -> Option<DesiredVolume> {
    let (id, limits) = match VolumeName::of(&object.key) {
        Some(name) => (name.id(&object.key.project), object.spec.config()),
        None => {
            let root = expanded(&object.key, &object.spec.read().ok()?, state).roots().next()?.clone();
            let pool = root.value("pool")?.to_owned();
            (VolumeId { pool, kind: VolumeKind::Container, name: machine_name(&object.key) }, root)
        }
    };
    Some(DesiredVolume { id, uid: object.uid, size: limits.value("size").and_then(read_size).filter(|size| *size > 0) })
}

/// The volumes that an instance attaches on a member, also through its profiles, each with its device.
pub fn attached_volumes(instance: &Object, member: &MemberName, state: &ClusterState) -> Vec<(Key, (String, Config))> {
    let spec = instance.spec.read().ok().filter(|_| instance.key.kind.as_str() == Instance::KIND);
    let devices = spec.map(|spec| expanded(&instance.key, &spec, state).devices).unwrap_or_default();
    let attached = |device: (String, Config)| {
        let named = VolumeName::attached(|key| device.1.value(key))?.key(&instance.key.project);
        Some((effective_key_of(&named, |key| Ok::<_, ()>(state.get(key).cloned())).ok()?.located(member), device))
    };
    devices.into_iter().filter_map(attached).collect()
}
