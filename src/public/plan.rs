//! Desired and stored state to a plan, or to findings.

pub use seedbed_plan::{
    Action, AppliedChange, ComparedField, Confirm, Consequence, ConsequenceKind, Context, ExportedManifest,
    FieldChange, Impact, MemberRow, Mode, Occasion, OfflineMember, PendingCreates, Plan, PlannedChange, PlannedWaves,
    PriorState, RenderOptions, Rollback, RolloutProgress, Selected, Style, Summary, adopted, applied_changes,
    applies_since, compared_fields, copies, drift, expect_no_pending, export, further_copies, last_desired_of, may_act,
    meant, of_revert, of_selection, plan, preview, resume_pending, revert, roll_back, seed_of, select, users,
    with_management,
};

/// The code of the warning that a change may cut members off.
pub const CUT_OFF: &str = seedbed_model::Code::Lockout.as_str();
/// The code of the note on a held object.
pub const HELD: &str = seedbed_model::Code::Held.as_str();
/// The code of the note on an undeclared object that is not deleted.
pub const NOT_PRUNED: &str = seedbed_model::Code::NotPruned.as_str();

old_names!(plan);

/// Joining.
pub mod join {
    pub use seedbed_plan::join::{Admission, Difference, admit, compare, placements, wrong_keys};
}

/// Decisions on the requests of LXD's API.
pub mod lxd {
    pub use seedbed_plan::lxd::{
        ApiRequest, CopiedPart, Refusal, SnapshotChange, Stamp, change_snapshots, copy, copy_volume, create,
        create_everywhere, create_on, define, delete, import, movable_volume, move_instance, next_snapshot_name,
        rename, rename_instance, rename_volume, restore_snapshot, set_power, undelete, update,
    };

    old_names!(lxd);
}

/// Maintenance of members.
pub mod maintenance {
    pub use seedbed_plan::maintenance::{
        EvacuationStep, RestartStep, Situation, evacuate, next_restart_step, next_step, restore,
    };
}

/// Entries that change who a member is.
pub mod membership {
    pub use seedbed_plan::membership::{inherit, redeclared, rename, rename_in_records, vacancy_of};
}

/// The limits and restrictions of projects, checked on the state that changes would leave.
pub mod projects {
    pub use seedbed_plan::projects::{
        Allocation, ProjectContent, concerned, is_shared, may_concern, preconditions, read, read_set, violations,
    };
}

/// The part of the state that a decision reads.
pub mod read_set {
    pub use seedbed_plan::read_set::{
        of_admission, of_comparison, of_declared_drift, of_drift, of_move, of_pending_creates, of_plan, of_removal,
        of_rename, of_request, of_snapshots, of_users,
    };

    old_names!(read_set);
}

/// The database roles.
pub mod roles {
    pub use seedbed_plan::roles::{Candidate, RoleLimits, better_leader, resigned, standbys, voters};
}
