//! Lets an instance or a volume be deleted that its member never created because its pool cannot be used.

use seedbed_host::{DesiredVolume, HostError, Lasting, MemberServices, ObservedVolume};
use seedbed_model::ReasonCode;

/// Observes a volume. One that `is_new`, and so holds nobody's data, counts as absent in a pool that cannot be used: an
/// attempt to create it reports the pool's error, and a deletion does not wait for the pool.
pub(super) async fn observe_volume(
    member: &MemberServices,
    volume: &DesiredVolume,
    is_new: bool,
) -> Result<Option<ObservedVolume>, HostError> {
    let is_unusable = |error: &HostError| {
        error.lasting == Lasting::UntilMended
            || ReasonCode::is_any(error.reason, &[ReasonCode::PoolMissing, ReasonCode::PoolNotMounted])
    };
    match member.observe_volume(volume).await {
        Err(error) if is_new && is_unusable(&error) => Ok(None),
        found => found,
    }
}
