//! Completes an entry with an [order](seedbed_kinds::data::DataFate) for each root and volume that it deletes or overwrites.

use super::losses::{heir, overwritten};
use crate::rollback::history::{record, spec_of};
use seedbed_kinds::data::{
    DataFate, DataId, DataState, DeletionOrder, DeletionOrders, KeptData, OverwriteOrder, earlier_images,
};
use seedbed_model::{Change, ClusterState, Key, Object, Phase, ReadSet, Revision, Write};
use sha2::{Digest as _, Sha256};

/// Adds what [`add`] reads: the earlier orders, and their objects.
pub(super) fn read(reads: &mut ReadSet, changes: &[Change], known: &ClusterState) {
    if deleted(changes, known).next().is_some() {
        reads.kinds.insert(DeletionOrders::KIND.into());
        reads.keys.extend(known.of_kind(DeletionOrders::KIND).flat_map(DeletionOrders::of).map(|order| order.key));
    }
}

/// Adds the orders. `retired` has the data that the entry keeps.
pub(super) fn add(write: &mut Write, retired: &[KeptData], state: &ClusterState) {
    let fate = |object: &Object, request: Option<Revision>| {
        let is_kept = retired.iter().any(|kept| {
            kept.object == object.key
                && kept.retirement.as_ref().is_some_and(|retirement| retirement.request == request)
        });
        if is_kept { DataFate::Keep } else { DataFate::Destroy }
    };
    for (object, key, request) in overwrites(&write.changes, state) {
        for change in &mut write.changes {
            if let Change::Put(put) = change
                && put.key == key
            {
                let earlier_images = earlier_images::before(request, object, &put.spec);
                let order =
                    OverwriteOrder { request, fate: fate(object, Some(request)), earlier_images, is_cancelled: false };
                DataState::edit(&mut put.spec, |data| data.disposal = Some(order));
            }
        }
    }
    let order = |object: &Object| DeletionOrder { key: object.key.clone(), uid: object.uid, fate: fate(object, None) };
    let orders: Vec<DeletionOrder> = deleted(&write.changes, state).map(order).collect();
    if !orders.is_empty() {
        let name =
            data_encoding::HEXLOWER.encode(&Sha256::digest(format!("{} {}", write.request, state.revision))[..8]);
        let done = state.of_kind(DeletionOrders::KIND).filter(|earlier| is_carried_out(earlier, state));
        write.changes.extend(done.map(|earlier| Change::Forget { key: earlier.key.clone() }));
        write.changes.push(record(Key::new(DeletionOrders::KIND, &name), spec_of(&DeletionOrders { orders })));
    }
}

/// The instances and volumes whose deletion the changes begin. A member may have created one without having reported it yet.
fn deleted<'a>(changes: &'a [Change], state: &'a ClusterState) -> impl Iterator<Item = &'a Object> {
    let keys = changes.iter().filter_map(|change| if let Change::Delete { key } = change { Some(key) } else { None });
    keys.filter(|key| DataId::applies_to(key)).filter_map(|key| state.get(key)).filter(|it| it.phase != Phase::Deleting)
}

/// The objects that get a new request to replace their files, each with the key that it has afterwards.
fn overwrites<'a>(changes: &[Change], state: &'a ClusterState) -> Vec<(&'a Object, Key, Revision)> {
    let of_change = |change: &Change| {
        let (object, put) = match change {
            Change::Put(put) => (state.get(&put.key).filter(|_| DataId::applies_to(&put.key))?, put),
            Change::Forget { key } => state.get(key).and_then(|old| Some((old, heir(old, changes)?)))?,
            _ => return None,
        };
        let (_, request) = overwritten(&object.spec, &put.spec)?;
        Some((object, put.key.clone(), request?))
    };
    changes.iter().filter_map(of_change).collect()
}

/// Whether no member still needs an order of this record.
fn is_carried_out(record: &Object, state: &ClusterState) -> bool {
    let is_open = |order: &DeletionOrder| {
        state.get(&order.key).is_some_and(|object| object.uid == order.uid && object.phase == Phase::Deleting)
    };
    !DeletionOrders::of(record).iter().any(is_open)
}
