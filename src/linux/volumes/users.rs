//! What volumes need from the containers that use them. Containers are built on volumes, so they implement it.

use seedbed_host::{HostFuture, VolumeId};

/// The running containers of this machine.
pub trait VolumeUsers: Send + Sync {
    /// A running container that uses the volume.
    fn user_of(&self, volume: &VolumeId) -> Option<String>;

    /// Freezes a container; `None` when it is stopped.
    fn pause<'a>(&'a self, container: &'a str) -> HostFuture<'a, Option<Box<dyn Paused>>>;

    /// Freezes the containers that can write to an open volume. The end also fails if another one has got it meanwhile.
    fn pause_writers<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Box<dyn Paused>>;

    /// Fails while a container can write to an open volume, although its disk was removed.
    fn refuse_lingering_user<'a>(&'a self, volume: &'a VolumeId, doing: &'a str) -> HostFuture<'a, ()>;
}

/// Containers that stay frozen until this is ended or dropped.
pub trait Paused: Send + Sync {
    /// Thaws each, unless it was frozen before or another pause goes on. Fails if one did not stay frozen.
    fn end(self: Box<Self>) -> HostFuture<'static, ()>;

    /// Whether there is any.
    fn has_frozen(&self) -> bool {
        true
    }
}
