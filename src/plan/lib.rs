//! Planning: computes the changes that turn the stored state into the desired state. Pure functions: a plan is a value,
//! computed from values.
//!
//! [`plan`] is a three-way comparison per key between the declaration, the last applied declaration
//! ([`Object::applied`](seedbed_model::Object::applied)) and the stored state. A key that has left the manifest is
//! unset. A key that no manifest has declared does not count as a difference, and neither does a value that the system
//! has chosen. Planning is idempotent: after an apply, the same manifest gives an empty plan.
//!
//! Types that several modules share import no algorithm:
//! - `context`: the input of a plan in addition to the two states
//! - `change`, `report`: one planned change, and the plan as a value
//! - `overlay`: the state after changes
//!
//! Algorithms:
//! - `compute`: the plan itself
//! - `baseline`: plans against earlier manifests instead of a cluster
//! - `diff`: the comparison of one object, with `merge` for the shared spec and `placement` for the keys of single
//!   members
//! - `rules`: ownership, references, restrictions, pruning
//! - `impact`: interruptions, users of a changed object, members that a change may cut off
//! - `rollout`: the waves in which members take up the changes, their progress, and the turns of restarts and rebuilds
//! - `succession`: renames, and moves of volumes
//! - [`kept`]: the losses of an entry, and the data that is kept of them
//! - `secrets`, `masked_text`: what a plan does not show
//! - `rollback`: the history of applies and the plans that revert them
//! - [`lxd`]: requests of LXD's API, with LXD's rules and messages
//! - [`maintenance`]: the steps of evacuations and rolling restarts
//! - [`projects`]: the limits and restrictions of a project, over all that is in it
//! - `copies`: the members that keep an object which one of them has already
//! - [`join`]: the declarations of a joining member and the placements that it gets
//! - [`membership`]: a new name for a member, and the place of a dead one
//! - `migration`: from the records of earlier formats to today's
//! - `resume_pending`: creates that were waiting for an offline member
//! - [`export`]: from the stored state to a manifest
//! - [`read_set`]: the part of the state that each of these reads

mod baseline;
mod change;
mod compute;
mod context;
mod copies;
mod diff;
mod digest;
mod drift;
mod export;
mod headline;
mod impact;
pub mod join;
pub mod kept;
pub mod maintenance;
pub mod masked_text;
pub mod membership;
mod migration;
mod open_apply;
mod overlay;
pub mod projects;
pub mod read_set;
mod render;
mod report;
pub mod requests;
mod resume_pending;
pub mod roles;
mod rollback;
mod rules;
mod saved;
mod scheduler;
mod secrets;
mod select;
mod succession;
mod symbols;
mod text_diff;

pub use baseline::BaseComparison;
pub use change::{Action, FieldChange, Impact, MemberRow, PlannedChange};
pub use compute::{plan, preview, preview_for_lxd};
pub use context::{Context, Mode};
pub use copies::{copies, further_copies};
pub use diff::declared::{ComparedField, adopted, compared_fields};
pub use diff::fields::OWNER;
pub use diff::merged_values::is_declared;
pub use diff::spelling::as_stored;
pub use digest::seed_of;
pub use drift::last_desired;
pub use drift::{DriftComparison, compare_with_declarations, drift, last_desired_of};
pub use export::{ExportedManifest, export};
pub use headline::some_of;
pub use impact::consequence::{Consequence, ConsequenceDetail, ConsequenceKind};
pub use impact::left_behind::{left_by_move, left_by_volume_move, of_left_by_move, of_left_by_volume_move};
pub use impact::moves::DataMove;
pub use kept::losses::AcceptedLosses;
pub use migration::Migration;
pub use open_apply::commit_confirm::{Confirm, expect_no_pending};
pub use open_apply::next_step::{TrialClock, TrialStep};
pub use open_apply::parts::PlanPart;
pub use open_apply::planned_waves::PlannedWaves;
pub use open_apply::progress::{RolloutProgress, may_act};
pub use open_apply::trial::{TrialLosses, TrialProgress};
pub use open_apply::trial::{add_known, of_known};
pub use open_apply::turns;
pub use open_apply::verdict::{ApplyVerdict, OpenApply, RollbackEntry, RollbackInput};
pub use open_apply::witnesses::{TrialReach, add_witnesses, of_witnesses};
pub use overlay::Overlay;
pub use render::RenderOptions;
pub use report::{OfflineMember, Plan, Summary};
pub use resume_pending::{PendingCreates, resume_pending};
pub use rollback::applied_changes::changes as changes_of_apply;
pub use rollback::applied_changes::{AppliedChange, applied_changes};
pub use rollback::history::Occasion;
pub use rollback::later_edits::LaterEdits;
pub use rollback::prior_state::PriorState;
pub use rollback::reads::of_revert;
pub use rollback::remainder::Rollback;
pub use rollback::restore_record::{RestoreRecord, RestoreStates, is_rebuilt};
pub use rollback::revert::{applies_since, revert, revert_for_lxd};
pub use rollback::undo::{RecordedApply, Undo, UndoTerms, roll_back_for_lxd};
pub use rules::ownership::with_management;
pub use rules::preconditions::receiving_members;
pub use rules::references::{meant, users};
pub use rules::{effective, hazards};
pub use secrets::{not_compared, remove_unusable};
pub use select::{Selected, glob, of_selection, select};
pub use succession::detaching;
pub use succession::failover;
pub use succession::namesakes::namesakes;
pub use symbols::Style;
