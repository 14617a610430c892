//! What is said of the members during an upgrade.

use seedbed_api::maintenance::{MemberRelease, UpgradeStatus};
use seedbed_model::{Level, suggest};

/// Orders releases: a pre-release comes before its version.
pub fn rank(member: &MemberRelease) -> (Level, Vec<u64>, bool) {
    let numbers = member.version.split(['-', '+']).next().unwrap_or_default().split('.');
    (member.level, numbers.filter_map(|number| number.parse().ok()).collect(), !member.version.contains('-'))
}

/// How far a member is with an upgrade, and what to do.
pub fn state(member: &MemberRelease, newest: &MemberRelease, status: &UpgradeStatus) -> String {
    if member.level < Level::FLOOR && newest.blocked {
        return format!("to upgrade: install {} there, and restart its daemon", newest.version);
    }
    if rank(member) < rank(newest) {
        return format!(
            "to upgrade: install {} there, then: {}",
            newest.version,
            suggest!("cluster upgrade {}", member.name)
        );
    }
    if member.level <= status.level {
        return "up to date".to_owned();
    }
    let word = if member.blocked { "blocked" } else { "waits" };
    let when = if status.manual { "it is finalized" } else { "all have it" };
    format!("{word}: level {} begins when {when}", member.level)
}

/// What raises the level; `None` when that is happening already.
pub fn downgrade_hint(status: &UpgradeStatus) -> Option<String> {
    let lagging = status.members.iter().filter(|member| member.level <= status.level);
    let lagging: Vec<&str> = lagging.map(|member| member.name.as_str()).collect();
    let follow = match lagging.len() {
        _ if status.manual => return Some(format!("once all have it: {}", suggest!("cluster upgrade --finalize"))),
        0 => return None,
        1 => "follows",
        _ => "follow",
    };
    Some(format!("by itself when {} {follow}; to decide yourself: cluster.upgrade=manual", lagging.join(", ")))
}
