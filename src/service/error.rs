//! Failures of the store as errors of the API.

use seedbed_api::ApiError;
use seedbed_model::with_causes;
use seedbed_store::StoreError;

/// The API error for a failure of the store: 503 when it may pass by itself, 500 when somebody has to act.
pub fn store_failed(error: StoreError) -> ApiError {
    let status = match &error {
        StoreError::NoLeader { .. }
        | StoreError::Timeout { .. }
        | StoreError::Unknown { .. }
        | StoreError::NotLeader { .. }
        | StoreError::Stopped { .. }
        | StoreError::Closed
        | StoreError::Peer { .. }
        | StoreError::NotFormed => 503,
        StoreError::TooLarge { .. } => 413,
        StoreError::Disk { .. }
        | StoreError::Database { .. }
        | StoreError::Foreign { .. }
        | StoreError::Newer { .. }
        | StoreError::Level { .. }
        | StoreError::OtherMember { .. }
        | StoreError::Damaged { .. }
        | StoreError::InUse { .. }
        | StoreError::Membership { .. }
        | StoreError::Message { .. } => 500,
    };
    ApiError::new(status, with_causes(&error))
}
