//! The roles of members: those that the cluster assigns, and those that are given by hand.

use serde_json::Value;

use seedbed_model::Object;

/// The role of the leader.
pub const LEADER: &str = "database-leader";
/// The role of a voter.
pub const VOTER: &str = "database";
/// The role of a member that is next to get a vote.
pub const STANDBY: &str = "database-standby";
/// The role of a member that is neither a voter nor a standby, as long as three others can vote.
pub const CLIENT: &str = "database-client";
/// The role of a member that gets a vote before the others.
pub const CONTROL_PLANE: &str = "control-plane";

/// The roles that are given by hand. The last two are kept for LXD's clients, and change nothing.
pub const MANUAL: [&str; 4] = [CONTROL_PLANE, CLIENT, "event-hub", "ovn-chassis"];

/// Whether the cluster assigns this role by itself.
pub fn is_automatic(role: &str) -> bool {
    [LEADER, VOTER, STANDBY].contains(&role)
}

/// Why a member with these roles cannot be given `role`.
pub(super) fn fault(role: &str, all: &[String]) -> Option<String> {
    if is_automatic(role) {
        return Some(format!("the role `{role}` is assigned by the cluster"));
    }
    if !MANUAL.contains(&role) {
        return Some(format!("there is no role `{role}`: choose from {}", MANUAL.join(", ")));
    }
    let is_both = role == CLIENT && all.iter().any(|other| other == CONTROL_PLANE);
    is_both.then(|| format!("the roles `{CLIENT}` and `{CONTROL_PLANE}` exclude each other"))
}

/// In which order members get votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum VotePreference {
    /// It has the role [`CONTROL_PLANE`].
    First,
    /// It has neither role.
    Usual,
    /// It is evacuated, and may be switched off at any moment.
    Last,
    /// It has the role [`CLIENT`].
    Never,
}

impl VotePreference {
    /// What the roles in a member's record ask for.
    pub fn of(record: &Object) -> Self {
        let roles = record.spec.0.get("roles").and_then(Value::as_array);
        let has = |role: &str| roles.is_some_and(|all| all.iter().any(|it| it.as_str() == Some(role)));
        match (has(CLIENT), has(CONTROL_PLANE)) {
            (true, _) => Self::Never,
            (false, true) => Self::First,
            (false, false) => Self::Usual,
        }
    }
}
