//! What volumes need from the containers that use them. Containers are built on volumes, so they implement it.

use seedbed_host::{HostFuture, VolumeId};

/// The running containers of this machine.
pub trait VolumeUsers: Send + Sync {
    /// A running container that uses the volume.
    fn user_of(&self, volume: &VolumeId) -> Option<String>;

    /// Freezes a container; `None` when it is stopped.
    fn pause<'a>(&'a self, container: &'a str) -> HostFuture<'a, Option<Box<dyn Paused>>>;

    /// Thaws a container that a daemon has paused before it died.
    fn resume_abandoned<'a>(&'a self, container: &'a str) -> HostFuture<'a, ()>;

    /// Fails while a container can write to an open volume, although its disk was removed.
    fn refuse_lingering_user<'a>(&'a self, volume: &'a VolumeId, doing: &'a str) -> HostFuture<'a, ()>;
}

/// A container that stays frozen until this is ended or dropped.
pub trait Paused: Send + Sync {
    /// Thaws the container, unless it was frozen before or another pause goes on. Fails if it did not stay frozen.
    fn end(self: Box<Self>) -> HostFuture<'static, ()>;
}
