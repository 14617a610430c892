//! The files of a volume at one moment, while a container may run with it.

use super::drivers::Driver;
use super::place::{SlotRole, VolumeSlot};
use super::step::StepGuard;
use super::users::{Paused, VolumeUsers};
use seedbed_host::{HostError, VolumeKind};

/// A slot that does not change while it is read.
pub struct Still {
    slot: VolumeSlot,
    pause: Option<Box<dyn Paused>>,
}

impl Still {
    /// A slot that needs no precaution.
    pub fn of(slot: VolumeSlot) -> Self {
        Self { slot, pause: None }
    }

    /// Clones the root of a running container where that takes no time, and freezes the container elsewhere.
    pub async fn begin(
        users: &dyn VolumeUsers,
        driver: &Driver,
        slot: VolumeSlot,
        guard: &StepGuard<'_>,
    ) -> Result<Self, HostError> {
        let is_root = slot.id.kind == VolumeKind::Container && slot.role == SlotRole::Volume;
        let Some(container) = users.user_of(&slot.id).filter(|_| is_root) else { return Ok(Self::of(slot)) };
        if !driver.abilities().is_copy_on_write {
            return Ok(Self { slot, pause: users.pause(&container).await? });
        }
        driver.remove(&slot.staging(), guard).await?;
        driver.copy(&slot, &slot.staging(), None, guard.context).await?;
        Ok(Self::of(slot.staging()))
    }

    /// The open slot with the files.
    pub fn slot(&self) -> &VolumeSlot {
        &self.slot
    }

    /// Removes the clone, or thaws the container.
    ///
    /// # Errors
    /// When the container was thawed meanwhile, so that the files may have changed.
    pub async fn end(self, driver: &Driver, guard: &StepGuard<'_>) -> Result<(), HostError> {
        if self.slot.role == SlotRole::Staging {
            driver.discard(&self.slot, guard).await;
        }
        match self.pause {
            Some(pause) => pause.end().await,
            None => Ok(()),
        }
    }
}
