//! The controllers of the leader and of each member.

pub use crate::public::frozen::controller::{Controller, run_member};
pub use seedbed_reconcile::{Activity, Lister, MemberSet, Trigger, UnsentReports, run_leader};

old_names!(reconcile);
