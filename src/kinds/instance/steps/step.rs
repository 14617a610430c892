//! What a member can do to an instance, one step at a time.

use std::fmt;
use std::time::Duration;

use crate::data::DataSource;
use seedbed_host::{ContainerStep, DesiredVolume, Fingerprint, Reservation, VolumeStep};

/// One step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Finds out which image its name stands for, and stores that. The other steps follow with the next generation.
    Resolve,
    /// Gets the image, unless its files are on the machine.
    Fetch(Fingerprint),
    /// Creates the root, or replaces its files.
    Fill(DesiredVolume, DataSource),
    /// Gives up the root.
    Release(DesiredVolume),
    /// Changes the root.
    Root(DesiredVolume, VolumeStep),
    /// The same while the container is frozen. A program's own `Volumes` cannot freeze it, as those of Linux do.
    StillRoot(DesiredVolume, VolumeStep),
    /// Lets the DHCP servers of the machine keep exactly this for it.
    Reserve(Vec<Reservation>),
    /// Changes the container.
    Container(ContainerStep),
    /// Lets the instances wait that start after it.
    Delay(Duration),
    /// Removes the container that it had under its earlier name.
    RemoveEarlier,
    /// Asks the container to end, and kills it after its timeout.
    ShutDown,
    /// The same for an instance that is being deleted.
    ShutDownForGood,
    /// The same for the container that it had under its earlier name.
    ShutDownEarlier,
    /// Waits until it is ready.
    AwaitReady,
    /// Fails while an instance that it starts after is not ready.
    AwaitOthers,
    /// Writes and deletes files, and runs their commands. The text says which.
    Files(String),
    /// Restarts it because it is unhealthy.
    RestartUnhealthy,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Resolve => f.write_str("find its image"),
            Self::Fetch(image) => write!(f, "get the image {image:.12}"),
            Self::Fill(_, source) => write!(f, "root: {source}"),
            Self::Release(_) => f.write_str("root: remove it"),
            Self::Root(_, step) => write!(f, "root: {step}"),
            Self::StillRoot(_, step) => write!(f, "root: {step} while it is frozen"),
            Self::Reserve(all) if all.is_empty() => f.write_str("release its addresses"),
            Self::Reserve(_) => f.write_str("reserve its addresses"),
            Self::Container(step) => step.fmt(f),
            Self::Delay(delay) => write!(f, "let the next one wait {} s", delay.as_secs()),
            Self::RemoveEarlier => f.write_str("remove what is left under its earlier name"),
            Self::ShutDown | Self::ShutDownForGood => f.write_str("shut it down"),
            Self::ShutDownEarlier => f.write_str("shut it down under its earlier name"),
            Self::AwaitReady => f.write_str("wait until it is ready"),
            Self::AwaitOthers => f.write_str("wait for the instances that it starts after"),
            Self::Files(work) => f.write_str(work),
            Self::RestartUnhealthy => f.write_str("restart it, because it is unhealthy"),
        }
    }
}

impl Step {
    pub(crate) fn starts_or_ends(&self) -> bool {
        matches!(self, Self::Container(ContainerStep::Start | ContainerStep::Stop { .. } | ContainerStep::Kill))
            || matches!(self, Self::ShutDown | Self::ShutDownForGood)
    }
}
