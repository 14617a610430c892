//! The configuration of one member: the shared keys, overlaid with its own.

use crate::error::store_failed;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::server::offline_threshold_ms;
use seedbed_model::{Config, Key, MemberName};

/// The configuration of one member.
pub fn configuration(replica: &Replica, member: &MemberName) -> Result<Config, ApiError> {
    let Some(object) = replica.store().get(&Key::server()).map_err(store_failed)? else {
        return Ok(Config::default());
    };
    let own = object.placements.get(member).map(|placement| placement.config.clone()).unwrap_or_default();
    Ok(object.spec.config().overlaid(&own))
}

/// `cluster.offline_threshold` in milliseconds.
pub fn offline_after_ms(replica: &Replica) -> Result<u64, ApiError> {
    let config = replica.store().get(&Key::server()).map_err(store_failed)?.map(|object| object.spec.config());
    Ok(offline_threshold_ms(&config.unwrap_or_default()))
}
