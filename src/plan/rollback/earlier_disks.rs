//! An instance that stays on another member must not get a volume there that only has the name of its earlier one.

use std::collections::BTreeMap;

use crate::diff::subject::ObjectFinding;
use crate::overlay::Overlay;
use crate::report::Plan;
use seedbed_kinds::data::{self, DataId};
use seedbed_kinds::holders;
use seedbed_model::{ClusterState, Code, Key, Object};

/// The volume that a device of an instance had.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EarlierDisk {
    instance: DataId,
    device: String,
    volume: Key,
    data: DataId,
}

/// The volumes of an instance, each with the name of its device.
fn attached(instance: &Object, state: &ClusterState) -> Vec<(Key, String)> {
    let all = instance.assigned().next().map(|(member, _)| holders::attached_volumes(instance, member, state));
    all.unwrap_or_default().into_iter().map(|(key, (device, _))| (key, device)).collect()
}

/// Those of the instances among these earlier objects.
pub(super) fn of(earlier: &BTreeMap<Key, Option<Object>>, state: &ClusterState) -> Vec<EarlierDisk> {
    let mut disks = Vec::new();
    for was in earlier.values().flatten() {
        for (volume, device) in attached(was, state) {
            let data = earlier.get(&volume).map_or(state.get(&volume), Option::as_ref).and_then(DataId::of);
            disks.extend(DataId::of(was).zip(data).map(|(instance, data)| EarlierDisk {
                instance,
                device,
                volume,
                data,
            }));
        }
    }
    disks
}

/// An error for each of them to which a plan newly attaches other data.
pub(super) fn check(disks: &[EarlierDisk], plan: &Plan, state: &ClusterState) -> Vec<ObjectFinding> {
    if disks.is_empty() {
        return Vec::new();
    }
    let after = Overlay::after(state, &plan.planned_write.changes).into_state();
    let [present, next] = [state, &after].map(|state| (data::holders(state), state));
    let refusal = |disk: &EarlierDisk| {
        let [old, new] = [&present, &next].map(|(holders, state)| {
            let (key, _) =
                attached(holders.get(&disk.instance)?, state).into_iter().find(|(_, it)| *it == disk.device)?;
            Some((DataId::of(state.get(&key)?)?, key))
        });
        let (data, key) = new.filter(|(data, key)| *data != disk.data && key.location != disk.volume.location)?;
        let error = Code::NoRollback.error(format!("would get {key}, without the files of {}", disk.volume));
        let error = error.helping("move the instance to the member of that volume first");
        old.is_none_or(|(it, _)| it != data).then(|| ObjectFinding::predicate(&next.0[&disk.instance].key, error))
    };
    disks.iter().filter_map(refusal).collect()
}
