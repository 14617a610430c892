//! Takes back the consent to wipe the disks of a pool.

use serde_json::{Map, Value};

use seedbed_model::Object;

const WIPE: &str = "source.wipe";

/// A machine that has no record of a pool makes it anew, and its disk may be all that has survived.
pub fn forbid(pool: &mut Object) -> Option<String> {
    let before = pool.clone();
    for placement in pool.placements.values_mut() {
        placement.config.remove(WIPE);
    }
    pool.applied.iter_mut().chain([&mut pool.spec]).for_each(|spec| remove_wipe(&mut spec.0));
    let notice = (*pool != before).then(|| format!("{} loses {WIPE}: remove it from your manifests, too.", pool.key));
    // Members that wait for their wave have an earlier configuration there.
    pool.management.waves = None;
    notice
}

fn remove_wipe(fields: &mut Map<String, Value>) {
    fields.remove(WIPE);
    fields.values_mut().filter_map(Value::as_object_mut).for_each(remove_wipe);
}
