//! The files of a volume at one moment, while containers may run with it.

use super::drivers::Driver;
use super::place::{SlotRole, VolumeSlot};
use super::step::StepGuard;
use super::users::{Paused, VolumeUsers};
use seedbed_host::HostError;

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

    /// Clones an open volume that is in use where that takes no time, and freezes its writers elsewhere.
    pub async fn begin(
        users: &dyn VolumeUsers,
        driver: &Driver,
        slot: VolumeSlot,
        guard: &StepGuard<'_>,
    ) -> Result<Self, HostError> {
        if slot.role != SlotRole::Volume {
            return Ok(Self::of(slot));
        }
        if !driver.abilities().is_copy_on_write || users.user_of(&slot.id).is_none() {
            return Self::in_place(users, slot).await;
        }
        driver.remove(&slot.staging(), guard).await?;
        driver.copy(&slot, &slot.staging(), None, guard.context).await?;
        Ok(Self::of(slot.staging()))
    }

    /// Freezes the writers of an open volume, if it has any, and watches for new ones.
    pub async fn in_place(users: &dyn VolumeUsers, slot: VolumeSlot) -> Result<Self, HostError> {
        Ok(Self { pause: Some(users.pause_writers(&slot.id).await?), slot })
    }

    /// The open slot with the files.
    pub fn slot(&self) -> &VolumeSlot {
        &self.slot
    }

    /// Removes the clone, or thaws the writers.
    ///
    /// # Errors
    /// When a container could change the files meanwhile.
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
