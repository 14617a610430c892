//! The metrics of sources.

use crate::requests::source_status_now;
use seedbed_api::ApiError;
use seedbed_http::figures::{MetricFamily, gauge, state_set};
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::SourceKind;
use seedbed_service::{Replica, store_failed};

const SOURCE_STATUSES: [&str; 4] = ["ready", "reconciling", "stalled", "suspended"];

/// The status of each source.
///
/// # Errors
/// When the replica cannot be read.
pub fn metrics(replica: &Replica) -> Result<Vec<MetricFamily>, ApiError> {
    let mut samples = Vec::new();
    for source in replica.store().list(SourceKind::KIND).map_err(store_failed)? {
        let status = format!("{:?}", source_status_now(replica, &source)?.state);
        samples.extend(state_set(&vec![("name", source.key.name)], "status", &SOURCE_STATUSES, &[status]));
    }
    Ok(vec![gauge("seedbed_source_status", "1 for the status of the source, 0 for all others.", samples)])
}
