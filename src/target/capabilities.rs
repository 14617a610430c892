//! What one target can do and another cannot.

use seedbed_manifest::Dialect;

/// Something that a target does or promises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capability {
    /// A commit is one step, after which the target converges, retries, judges trials and takes up new members by itself.
    /// Without this, the client does all work within the commit.
    WorksInBackground,
    /// Every change of an object is a new revision. Without this, only applies are.
    CountsEveryChange,
    /// It has the keys and instances of a member that does not answer.
    KnowsSilentMembers,
    /// It reports on the hosts, the log and the versions of its members.
    ExaminesMembers,
    /// A plan forms or joins a cluster, from the `remote` of each member.
    FormsFromManifests,
    /// It decides which configuration keys exist, so only a plan finds an unknown one.
    DecidesKeys,
    /// It replicates instances, and reports on the replicas together with its kept data.
    ReplicatesInstances,
    /// It writes kept data as an archive.
    ExportsKeptData,
    /// It refuses everybody's deletion of any protected object. Without this, it does so only for instances and volumes.
    EnforcesProtection,
    /// It rolls back an apply that nobody confirms.
    ConfirmsApplies,
    /// It stores and signs plans.
    SavesPlans,
    /// It restores new objects from backups.
    RestoresBackups,
    /// The plan of a rollback names the manual changes that stay.
    NotesManualChanges,
    /// A source is an object with settings, which has to exist before it owns others, and which the entry of a rollback
    /// suspends. Without this, it is only the name of an owner, and its controller has the settings.
    StoresSources,
    /// Finding its drift costs no more than listing its objects, so every status has it.
    ListsDriftWithStatus,
    /// It accepts the drift of one object, or puts it back, without a manifest.
    ResolvesDrift,
}

/// What a target accepts and promises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetCapabilities {
    /// The column of the table of capabilities that its manifests are validated against.
    pub dialect: Dialect,
    /// All that it can do.
    pub all: &'static [Capability],
}

impl TargetCapabilities {
    /// Whether it can do this.
    pub fn has(&self, capability: Capability) -> bool {
        self.all.contains(&capability)
    }
}
