//! The place of an instance in a rollout, as its member sees it.

use super::InstanceSpec;
use super::service::health::HealthCheck;
use crate::follow_up::{FollowUp, InstanceTurn};
use serde::Deserialize as _;

impl InstanceSpec {
    /// The restart or rebuild of the instance in a rollout, once it is due.
    pub(super) fn due_turn(&self) -> Option<InstanceTurn> {
        self.follow_up.clone()?.turn().filter(|turn| turn.is_due && !turn.keeps_running)
    }

    /// Whether it has a turn in a rollout for its files alone.
    pub(super) fn has_file_turn(&self) -> bool {
        matches!(&self.follow_up, Some(FollowUp::Turn(turn)) if turn.keeps_running)
    }

    /// Whether earlier waves of a rollout go first.
    pub(super) fn awaits_turn(&self) -> bool {
        matches!(&self.follow_up, Some(FollowUp::Turn(turn)) if !turn.is_due)
    }

    /// The check that is probed. Until its turn, an instance keeps the one that fits its files.
    pub fn health_in_force(&self) -> HealthCheck {
        let earlier = self
            .follow_up
            .clone()
            .and_then(FollowUp::turn)
            .filter(|turn| !turn.is_due)
            .and_then(|turn| turn.earlier_health);
        earlier.and_then(|it| HealthCheck::deserialize(&it).ok()).unwrap_or_else(|| self.health.clone())
    }
}
