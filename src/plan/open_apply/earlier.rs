//! What an instance keeps of its earlier declaration while it waits for its turn.

use std::collections::BTreeSet;

use seedbed_kinds::follow_up::{EarlierValue, InstanceTurn};
use seedbed_kinds::instance::expanded;
use seedbed_kinds::instance::service::{AFTER, HEALTH};
use seedbed_model::{ClusterState, Key, Object, Spec};

/// The keys with which a device takes something that another instance may need in an earlier wave, or that backups go by.
const CLAIMS: [&str; 9] =
    ["pool", "source", "network", "parent", "host_name", "hwaddr", "ipv4.address", "ipv6.address", "listen"];

/// The values in force that `next` changes. Devices and profiles change at once if their claims change, or if they name an object
/// that is `deleted`. Files need no values, because a member writes none before the turn.
pub fn values(stored: &Object, next: &Spec, deleted: &BTreeSet<Key>, state: &ClusterState) -> Vec<EarlierValue> {
    let earlier = InstanceTurn::in_force(&stored.spec);
    let claims = |spec: &Spec| {
        let devices = spec.read().map(|spec| expanded(&stored.key, &spec, state).devices).unwrap_or_default();
        devices
            .into_values()
            .flat_map(|it| it.0)
            .filter(|(key, _)| CLAIMS.contains(&key.as_str()))
            .collect::<BTreeSet<_>>()
    };
    let is_deleted = |key: &Key| deleted.iter().any(|it| (&it.kind, &it.name) == (&key.kind, &key.name));
    let keeps_devices =
        claims(&earlier) == claims(next) && !seedbed_kinds::references(&stored.key, &earlier).iter().any(is_deleted);
    let mut paths = BTreeSet::from([(HEALTH, None), (AFTER, None)]);
    paths.extend(keeps_devices.then_some(("profiles", None)));
    for field in ["config"].into_iter().chain(keeps_devices.then_some("devices")) {
        let maps = [&*earlier, next].into_iter().filter_map(|spec| spec.0.get(field)?.as_object());
        paths.extend(
            maps.flat_map(|map| map.keys())
                .filter(|name| !name.starts_with("security.protection."))
                .map(|name| (field, Some(name))),
        );
    }
    let value = |(field, name): (&str, Option<&String>)| {
        let [was, wrote] = [&*earlier, next]
            .map(|spec| spec.0.get(field).and_then(|it| name.map_or(Some(it), |name| it.get(name))).cloned());
        (was != wrote).then(|| EarlierValue { field: field.to_owned(), name: name.cloned(), was, wrote })
    };
    paths.into_iter().filter_map(value).collect()
}
