//! System records: internal objects of the cluster that no manifest can declare, and their registry.

pub mod confirmation;
pub mod history;
pub mod join_password;
pub mod maintenance;
pub(crate) mod replication;
pub mod saved_plan;
pub mod superseded;
pub mod trial;
pub mod vacancy;
pub mod warning_marks;

use super::backups::{AwaitedRestore, BackupStatus};
use super::source::SourceStatus;
use super::webhook::WebhookStatus;
use confirmation::PendingConfirmation;
use history::{ApplyRecord, PriorObjects};
use maintenance::{Evacuation, Finalization, RollingRestart};
use replication::Replication;
use saved_plan::SavedPlan;
use superseded::{AppliedObjects, PublicAccessReview};
use warning_marks::WarningMarks;

use crate::data::{DeletionOrders, KeptData, KeptRecord};

/// The kind of the records that list what recoveries have forgotten, so that no member deletes it.
pub const RECOVERY: &str = "recovery";

/// A kind of system record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SystemRecord {
    /// The name of the kind in keys.
    pub kind: &'static str,
    /// Whether the content is hidden from the API, because it may contain secrets.
    pub is_secret: bool,
    /// Whether the record is left out of change lists, because it is written together with the change that it
    /// describes.
    pub is_auxiliary: bool,
}

/// All kinds of system records.
pub static SYSTEM_RECORDS: &[SystemRecord] = &[
    // The member list, see `Key::membership`.
    SystemRecord { kind: "cluster", is_secret: false, is_auxiliary: false },
    SystemRecord { kind: SourceStatus::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: Evacuation::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: RollingRestart::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: Finalization::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: PublicAccessReview::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: WebhookStatus::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: BackupStatus::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: AwaitedRestore::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: Replication::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: KeptData::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: KeptRecord::OBJECTS_KIND, is_secret: true, is_auxiliary: true },
    SystemRecord { kind: DeletionOrders::KIND, is_secret: false, is_auxiliary: true },
    SystemRecord { kind: TERMINAL, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: RECOVERY, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: WarningMarks::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: join_password::JoinPassword::KIND, is_secret: true, is_auxiliary: true },
    SystemRecord { kind: vacancy::Vacancy::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: trial::Trial::KIND, is_secret: false, is_auxiliary: true },
    SystemRecord { kind: trial::Trial::WRITTEN_KIND, is_secret: true, is_auxiliary: true },
    SystemRecord { kind: SavedPlan::KIND, is_secret: true, is_auxiliary: false },
    SystemRecord { kind: PendingConfirmation::KIND, is_secret: false, is_auxiliary: false },
    SystemRecord { kind: AppliedObjects::KIND, is_secret: true, is_auxiliary: true },
    SystemRecord { kind: ApplyRecord::KIND, is_secret: false, is_auxiliary: true },
    SystemRecord { kind: PriorObjects::KIND, is_secret: true, is_auxiliary: true },
];

/// The kind of a record that exists only for its entry in the audit log: the page opens a terminal in the instance of its name.
pub const TERMINAL: &str = "terminal";

/// The kind of system record with this name.
pub fn find(kind: &str) -> Option<&'static SystemRecord> {
    SYSTEM_RECORDS.iter().find(|record| record.kind == kind)
}

/// Whether the content of records of this kind is hidden from the API.
pub fn is_secret(kind: &str) -> bool {
    find(kind).is_some_and(|record| record.is_secret)
}

/// Whether a text such as `history/NAME` names a record that is left out of change lists.
pub fn is_auxiliary(key: &str) -> bool {
    key.split('/').next().and_then(find).is_some_and(|record| record.is_auxiliary)
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Key;

    #[test]
    fn no_system_record_is_a_resource_and_the_member_list_is_one() {
        assert!(SYSTEM_RECORDS.iter().all(|record| crate::find(record.kind).is_none()));
        assert!(find(Key::membership().kind.as_str()).is_some());
    }

    #[test]
    fn what_may_hold_secrets_is_sealed_and_what_goes_along_is_told_by_its_apply() {
        assert!(is_secret("history-before") && is_secret("saved-plan") && !is_secret("history"));
        assert!(
            is_auxiliary("history/1-a") && is_auxiliary("confirmation-written/pending") && !is_auxiliary("profile/web")
        );
    }
}
