//! What containers do for the volumes that they use.

pub mod copies;
mod writers;

use std::path::PathBuf;
use std::sync::Arc;

use super::lingering_users;
use super::pause::Pause;
use super::record;
use crate::Runner;
use crate::volumes::{Paused, VolumeUsers};
use seedbed_host::{HostFuture, VolumeId};
use writers::PausedWriters;

/// The running containers, as volumes see them.
pub struct RunningContainers {
    /// The state directory.
    pub state: PathBuf,
    /// Runs the tools that freeze and thaw.
    pub runner: Arc<dyn Runner>,
}

impl VolumeUsers for RunningContainers {
    fn user_of(&self, volume: &VolumeId) -> Option<String> {
        record::users_of(&self.state, volume).next()
    }

    fn pause<'a>(&'a self, container: &'a str) -> HostFuture<'a, Option<Box<dyn Paused>>> {
        Box::pin(Pause::begin(&self.state, container, &self.runner))
    }

    fn pause_writers<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Box<dyn Paused>> {
        Box::pin(PausedWriters::begin(&self.state, volume, &self.runner))
    }

    fn refuse_lingering_user<'a>(&'a self, volume: &'a VolumeId, doing: &'a str) -> HostFuture<'a, ()> {
        Box::pin(lingering_users::refuse(&self.state, &self.runner, volume, doing))
    }
}
