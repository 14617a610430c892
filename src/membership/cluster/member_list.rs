//! The record of the member list, whether this daemon may become part of a cluster, and which keys a joining member
//! brings along.

use seedbed_api::{ApiError, ClusterPut, MemberConfigKey};
use seedbed_kinds as kinds;
use seedbed_model::{Key, Object, PlacementPolicy};
use seedbed_service::error::store_failed;
use seedbed_service::replica::Replica;
use seedbed_store::Store;

/// The record of the member list.
pub fn record(store: &Store) -> Result<Object, ApiError> {
    let list = store.get(&Key::membership()).map_err(store_failed)?;
    list.ok_or_else(|| ApiError::failed("the record of the member list is missing"))
}

/// Refuses what LXD refuses before it starts, with the same messages.
pub fn check(replica: &Replica, request: &ClusterPut) -> Result<(), ApiError> {
    let refused = |message: &str| Err(ApiError::bad_request(message));
    match (request.enabled, request.server_name.as_str()) {
        (true, "") => return refused("ServerName is required when enabling clustering"),
        (true, name) if name.starts_with('@') => return refused("ServerName may not start with \"@\""),
        (false, "") => return Ok(()),
        (false, _) => return refused("ServerName must be empty when disabling clustering"),
        (true, _) => {}
    }
    if !request.cluster_address.is_empty() && request.cluster_certificate.is_empty() {
        return refused("No target cluster member certificate provided");
    }
    if replica.is_clustered()? {
        return refused("This server is already clustered");
    }
    Ok(())
}

/// The member-specific keys that a joining member may set.
pub fn member_config(replica: &Replica) -> Result<Vec<MemberConfigKey>, ApiError> {
    let mut keys = Vec::new();
    for kind in kinds::all().iter().filter(|kind| kind.placement_policy() == PlacementPolicy::Everywhere) {
        let words = kind.words();
        // The keys of the server itself are not part of a join.
        if words.collection.is_empty() {
            continue;
        }
        for object in replica.store().list(words.kind).map_err(store_failed)? {
            let entities = kind.entities(&object.spec);
            let rows = entities.iter().flat_map(|entity| kinds::tables::key_table::keys_of(entity));
            let own = rows.filter(|row| {
                row.scope == kinds::tables::key_table::KeyScope::Member && !row.key.starts_with("volatile.")
            });
            keys.extend(own.map(|row| MemberConfigKey {
                entity: words.kind.to_owned(),
                name: object.key.name.clone(),
                key: row.key.to_owned(),
                value: String::new(),
                description: format!("{:?} property for {} {:?}", row.key, words.spoken, object.key.name),
            }));
        }
    }
    Ok(keys)
}
