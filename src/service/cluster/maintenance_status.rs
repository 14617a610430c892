//! The statuses that maintenance gives to members: Blocked, Evacuating, Evacuated and Restoring.

use super::release::Release;
use crate::cluster::member_records::MemberRecords;
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_model::{Level, Object};

/// The data for these statuses.
pub struct Maintenance {
    level: Level,
    releases: Vec<(String, Release)>,
    evacuations: Vec<Evacuation>,
}

impl Maintenance {
    /// That of these members, in a cluster at this level.
    pub fn new(records: &MemberRecords, level: Level) -> Self {
        Self {
            level,
            releases: records.members.iter().map(|it| (it.key.name.clone(), Release::of(&it.spec))).collect(),
            evacuations: records.evacuations.iter().filter_map(|record| record.spec.read().ok()).collect(),
        }
    }

    /// The status and the message of a member that answers; `None` when it is in service.
    pub fn status(&self, member: &Object) -> Option<(&'static str, String)> {
        let evacuation = self.evacuations.iter().find(|it| it.member == id_of(member));
        let blocked = self.blocked(&member.key.name, &Release::of(&member.spec)).map(|reason| ("Blocked", reason));
        blocked.or_else(|| evacuation.map(|it| (it.status(), it.progress())))
    }

    /// Why a member that runs `release` is blocked, if it is.
    pub fn blocked(&self, member: &str, release: &Release) -> Option<String> {
        if release.level_min <= self.level {
            return None;
        }
        let lagging = self.releases.iter().filter(|(name, other)| name != member && other.level < release.level_min);
        let lagging: Vec<&str> = lagging.map(|(name, _)| name.as_str()).collect();
        Some(match lagging.is_empty() {
            true => format!("waiting for level {} to be finalized", release.level_min),
            false => format!("waiting for other nodes to be upgraded: {}", lagging.join(", ")),
        })
    }
}
