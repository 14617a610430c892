//! A restart of members, one after the other. It is stored, because whoever drives it is restarted, too.

use serde::{Deserialize, Serialize};

use crate::member::id_of;
use seedbed_model::{ClusterState, Key, MemberId, Object};

/// The record of the last one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RollingRestart {
    /// The members that are not done, in their order.
    pub pending: Vec<MemberId>,
    /// The number of members at the beginning.
    pub total: usize,
    /// Whether a member is evacuated first.
    pub evacuates: bool,
    /// The mode of the evacuations.
    pub mode: String,
    /// Whether a member restarts even if the others have no quorum meanwhile.
    pub force: bool,
    /// Who has asked.
    pub by: String,
    /// The member that has begun.
    pub turn: Option<Turn>,
    /// Why it has failed.
    pub error: Option<String>,
    /// Whether it was cancelled.
    pub is_cancelled: bool,
}

/// The part of one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Turn {
    /// The member.
    pub member: MemberId,
    /// How far it is.
    pub stage: TurnStage,
    /// Whether it was evacuated for this. One that somebody had evacuated before stays so.
    pub restores: bool,
    /// The run of the daemon that has begun the stage. Any other run knows by this that the restart is over.
    pub incarnation: String,
}

/// How far a member is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TurnStage {
    /// Its instances leave.
    Evacuating,
    /// Its daemon ends, and the installed program starts.
    Restarting,
    /// Its instances come back.
    Restoring,
}

impl RollingRestart {
    /// The kind in its key.
    pub const KIND: &str = "rolling-restart";

    /// Its key.
    pub fn key() -> Key {
        Key::new(Self::KIND, "last")
    }

    /// The stored one.
    pub fn of(state: &ClusterState) -> Option<Self> {
        state.get(&Self::key())?.spec.read().ok()
    }

    /// The record of the member whose turn it is; `None` when it is over. Members that have left are skipped.
    pub fn current<'a>(&self, state: &'a ClusterState) -> Option<&'a Object> {
        let first = self.pending.iter().find_map(|id| state.of_kind(Key::MEMBER).find(|it| id_of(it) == *id));
        first.filter(|_| self.error.is_none() && !self.is_cancelled)
    }

    /// The turn of a member, if it has begun.
    pub fn turn_of(&self, member: MemberId) -> Option<&Turn> {
        self.turn.as_ref().filter(|turn| turn.member == member)
    }
}
