//! The state that workloads have on one member.

use std::sync::Arc;

use crate::images::queue::ImageQueue;
use crate::instances::recordings::Recordings;
use seedbed_host::Locks;
use seedbed_service::ServerCore;

/// The state of this feature.
pub struct Workloads {
    /// The shared parts of the member.
    pub server: Arc<ServerCore>,
    /// What programs in this member's instances have written for later.
    pub recordings: Arc<Recordings>,
    /// Held by its name while a backup is written or imported on this member.
    pub backup_locks: Arc<Locks>,
    /// The images that this member's controller waits for.
    pub image_queue: Arc<ImageQueue>,
}
