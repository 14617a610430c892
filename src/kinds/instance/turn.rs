//! The place of an instance in a rollout, as its member sees it.

use super::InstanceSpec;
use crate::follow_up::{FollowUp, InstanceTurn};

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
}
