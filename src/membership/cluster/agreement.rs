//! The manifest of a joining member is compared with the cluster and never applied.

use seedbed_api::ApiError;
use seedbed_model::{Code, Desired, Finding};
use seedbed_plan::{self as plan, read_set};
use seedbed_service::error::store_failed;
use seedbed_service::replica::Replica;

/// The refusal of a join for differences alone.
pub const CANNOT_JOIN: &str = "this member cannot join: its file and the cluster differ";

/// Refuses a manifest that differs from the cluster. The error has all differences.
pub fn check(replica: &Replica, desired: &Desired, refusal: &str) -> Result<(), ApiError> {
    let found = differences(replica, desired)?;
    if found.is_empty() { Ok(()) } else { Err(ApiError::bad_request(refusal).with_findings(found)) }
}

/// All differences between a manifest and the cluster.
pub fn differences(replica: &Replica, desired: &Desired) -> Result<Vec<Finding>, ApiError> {
    let state = replica.store().part(&|_| read_set::of_comparison(desired)).map_err(store_failed)?;
    Ok(plan::join::compare(desired, &state).iter().map(finding).collect())
}

fn finding(difference: &plan::join::Difference) -> Finding {
    let plan::join::Difference { key, path, file, cluster, place } = difference;
    let what = if path.is_empty() { key.to_string() } else { format!("{key} {path}") };
    Code::ClusterDiffers.error(format!("{what}: file: {file}, cluster: {cluster}")).at(place.clone())
}
