//! Failpoints for tests: the daemon aborts at a chosen point, as with `kill -9`. The next start then finds
//! what a power cut would leave.

use std::path::Path;
use std::sync::Arc;

use seedbed_host::AfterStep;

/// A point of a join, a removal, a restore, a renumbering, or of the work on an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failpoint {
    /// The joiner has its offer and has stored nothing yet.
    Offered,
    /// The joiner has written its journal, which it needs to recover.
    Prepared,
    /// The joiner has opened its second store.
    Following,
    /// The joiner knows the outcome, from its replicated state or from the cluster.
    Ended,
    /// The joiner has recorded the outcome and has not moved its database yet.
    Decided,
    /// The joiner has moved its database.
    Moved,
    /// The leader has stored the record of the joiner.
    Recorded,
    /// The leader has added the joiner to the Raft group as a learner.
    Seated,
    /// The leader has committed the join and has not responded yet.
    Admitted,
    /// The leader has committed a removal, and the member is still in the Raft group.
    RemovalCommitted,
    /// A restored database is ready beside the present one.
    RestoreStaged,
    /// It has replaced the present one, and is not open yet.
    RestoreInstalled,
    /// A member has noted its new address, and has told nobody.
    RenumberNoted,
    /// The others know the address, and the database does not.
    RenumberAnnounced,
    /// The database has the address.
    RenumberStored,
    /// A step is done that the file `crashed-steps` of the state directory does not list yet. It is added, so that daemons that
    /// follow each other die once after every step.
    NewStep,
}

impl Failpoint {
    const ALL: [Self; 16] = [
        Self::Offered,
        Self::Prepared,
        Self::Following,
        Self::Ended,
        Self::Decided,
        Self::Moved,
        Self::Recorded,
        Self::Seated,
        Self::Admitted,
        Self::RemovalCommitted,
        Self::RestoreStaged,
        Self::RestoreInstalled,
        Self::RenumberNoted,
        Self::RenumberAnnounced,
        Self::RenumberStored,
        Self::NewStep,
    ];

    fn word(self) -> &'static str {
        match self {
            Self::Offered => "join-offered",
            Self::Prepared => "join-prepared",
            Self::Following => "join-following",
            Self::Ended => "join-ended",
            Self::Decided => "join-decided",
            Self::Moved => "join-moved",
            Self::Recorded => "join-recorded",
            Self::Seated => "join-seated",
            Self::Admitted => "join-admitted",
            Self::RemovalCommitted => "removal-committed",
            Self::RestoreStaged => "restore-staged",
            Self::RestoreInstalled => "restore-installed",
            Self::RenumberNoted => "renumber-noted",
            Self::RenumberAnnounced => "renumber-announced",
            Self::RenumberStored => "renumber-stored",
            Self::NewStep => "new-step",
        }
    }
}

impl std::str::FromStr for Failpoint {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let found = Self::ALL.into_iter().find(|point| point.word() == text);
        found.ok_or_else(|| format!("one of {}", Self::ALL.map(Self::word).join(", ")))
    }
}

/// The failpoint of this daemon, if it has one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Failpoints(pub Option<Failpoint>);

impl Failpoints {
    /// What is to follow each step, with [`Failpoint::NewStep`].
    pub fn after_step(self, state_dir: &Path) -> Option<AfterStep> {
        let file = state_dir.join("crashed-steps");
        let crash = move |step: &str| {
            let earlier = std::fs::read_to_string(&file).unwrap_or_default();
            if earlier.lines().all(|line| line != step) && std::fs::write(&file, format!("{earlier}{step}\n")).is_ok() {
                std::process::abort();
            }
        };
        (self.0 == Some(Failpoint::NewStep)).then(|| Arc::new(crash) as AfterStep)
    }

    /// Aborts the process when this failpoint is set.
    pub fn at(self, point: Failpoint) {
        if self.0 == Some(point) {
            std::process::abort();
        }
    }
}
