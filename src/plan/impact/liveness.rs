//! The offline members of a plan.

use crate::report::OfflineMember;
use seedbed_model::{Liveness, MemberName};

/// The members among `members` that are offline. The planning member never is.
pub fn offline(members: &[MemberName], here: &MemberName, liveness: &Liveness) -> Vec<OfflineMember> {
    let silent = members.iter().filter(|member| *member != here && !liveness.is_reachable(member));
    silent.map(|member| OfflineMember { member: member.clone(), silent_ms: liveness.silent_ms(member) }).collect()
}
