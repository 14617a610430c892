//! The input of a plan, as values.

mod added_entries;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::report::OfflineMember;
pub(crate) use added_entries::AddedEntry;
use seedbed_kinds::hold::HoldSpec;
use seedbed_model::{ClusterState, Code, Declared, Key, Liveness, MemberName, Revision, SyncPolicy};

/// The input of a plan in addition to the desired and the stored state.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The member that reads the manifest. Keys without a member's name belong to it.
    pub here: &'a MemberName,
    /// The liveness of the members.
    pub liveness: &'a Liveness,
    /// How keys are treated that have left the manifest.
    pub mode: Mode,
    /// The owner under which the plan is made. `None` leaves the ownership of every object unchanged.
    pub sync_policy: Option<&'a SyncPolicy>,
}

impl Context<'_> {
    /// The source under which the plan is made.
    pub(super) fn source(&self) -> Option<&str> {
        self.sync_policy?.source.as_deref()
    }
}

/// How keys are treated that have left the manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Keys of the last applied declaration are unset.
    Declarative,
    /// Nothing is ever unset, as with `lxd init --preseed`.
    Merge,
}

/// The input for the comparison of one object.
pub(super) struct PlanInput<'a> {
    pub state: &'a ClusterState,
    pub wanted: &'a WantedObjects<'a>,
    /// The objects that are declared themselves, not implied by another one.
    pub explicit: BTreeSet<Key>,
    pub context: &'a Context<'a>,
    /// The members that have joined; before the first record exists, the planning member.
    pub members: Vec<MemberName>,
    pub offline: Vec<OfflineMember>,
    /// The objects under a hold.
    pub held: BTreeMap<Key, HoldSpec>,
    /// The paused rollouts that continue in spite of failures.
    pub resumed: BTreeSet<Revision>,
    pub hosts: HostedBy,
    /// The objects that are not checked against others, because the state does not have those in full.
    pub unchecked: BTreeSet<Key>,
    /// The objects that a rollback deletes.
    pub removed: &'a [Key],
    /// What a rollback removes from each object.
    pub undone: Option<&'a BTreeMap<Key, Vec<AddedEntry>>>,
}

/// Whose hosts realise the objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HostedBy {
    Seedbed,
    /// LXD or Incus, which can do what the table of capabilities refuses.
    Lxd,
}

impl HostedBy {
    /// Whether a finding with this code counts.
    pub fn minds(self, code: Code) -> bool {
        // SB080 repeats the rules of the table for the instances that a change reaches.
        // SB014 depends on the version of the server, and is found by whoever knows that.
        self == Self::Seedbed
            || !(code.is_any(&[Code::CannotStart, Code::UnknownKey])
                || seedbed_kinds::tables::capability::is_about_seedbed(code))
    }
}

/// The declared and the implied objects under their effective keys. Most are borrowed from the manifest as they are.
pub type WantedObjects<'a> = BTreeMap<Key, Cow<'a, Declared>>;
