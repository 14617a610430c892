//! What roles are decided on: the members, and how many of them may have a role.

use seedbed_kinds::member::{VotePreference, id_of};
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_model::{Config, MemberId, Object};

/// One member as a possible voter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// Its Raft identity.
    pub id: MemberId,
    /// Members of one domain fail together; `default` when none is set.
    pub failure_domain: String,
    /// What its roles ask for.
    pub preference: VotePreference,
    /// Whether it answers now.
    pub is_reachable: bool,
    /// Whether it has been silent for longer than `cluster.offline_threshold`.
    pub is_offline: bool,
    /// Whether it has announced that it stops.
    pub is_stopping: bool,
}

impl Candidate {
    /// The member of a record, as one that answers.
    ///
    /// Fields are read by name: a newer version may have added others, and a voter must not count as gone because of
    /// them.
    pub fn of(record: &Object) -> Self {
        let domain = record.spec.text("failure_domain");
        Self {
            id: id_of(record),
            failure_domain: if domain.is_empty() { "default" } else { domain }.to_owned(),
            preference: VotePreference::of(record),
            is_reachable: true,
            is_offline: false,
            is_stopping: false,
        }
    }

    /// The same member as the last to vote, if it is evacuated by one of these records.
    #[must_use]
    pub fn considering(self, evacuations: &[Object]) -> Self {
        let own = evacuations.iter().find(|record| record.key == Evacuation::key(self.id));
        match own.and_then(|record| record.spec.read::<Evacuation>().ok()).is_some_and(|it| it.is_cordoned()) {
            true => Self { preference: self.preference.max(VotePreference::Last), ..self },
            false => self,
        }
    }

    /// Whether it answers, and is going to.
    pub(super) fn is_available(&self) -> bool {
        self.is_reachable && !self.is_stopping
    }

    pub(super) fn may_vote(&self) -> bool {
        self.preference != VotePreference::Never
    }
}

/// How many members vote, and how many stand by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoleLimits {
    /// `cluster.max_voters`.
    pub voters_max: usize,
    /// `cluster.max_standby`.
    pub standbys_max: usize,
}

impl RoleLimits {
    /// The limits in the server configuration.
    pub fn of(config: &Config) -> Self {
        let number = |key: &str| config.value(key).and_then(|text| text.parse::<usize>().ok());
        Self {
            voters_max: number("cluster.max_voters").unwrap_or(3),
            standbys_max: number("cluster.max_standby").unwrap_or(2),
        }
    }
}
