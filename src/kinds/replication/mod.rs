//! What instances and profiles declare of replication: the keys `replication.*` and `failover.*`. It stands outside of the
//! folders of the kinds, because several of them use it.

mod obstacles;
mod takeover;

use std::collections::BTreeSet;
use std::time::Duration;

use crate::registry::Problem;
use crate::tables::value::{hostname_fault, member_name_fault};
use seedbed_model::{Code, Config, Key, MemberName, ProjectName, read_duration};

pub use crate::records::replication::{ReplicatedPart, Replication, ReplicationPhase};
pub use obstacles::{obstacles, sends_increments};
pub use takeover::{SwitchoverCause, Takeover};

/// The members that may have the replica. Without it, the other keys have no effect.
pub const MEMBERS: &str = "replication.members";
/// The time from the start of one round to that of the next.
pub const INTERVAL: &str = "replication.interval";
/// `manual` or `auto`.
pub const MODE: &str = "failover.mode";
/// An older replica is never promoted automatically.
pub const MAX_LOSS: &str = "failover.max_loss";
/// The key of a network forward with the instance that it follows.
pub const TARGET_INSTANCE: &str = "target_instance";

const INTERVAL_DEFAULT: Duration = Duration::from_secs(60);
const MAX_LOSS_DEFAULT: Duration = Duration::from_secs(300);
const TIME_MIN: Duration = Duration::from_secs(1);
const TIME_MAX: Duration = Duration::from_secs(24 * 3600);

/// The keys of an instance, together with those of its profiles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicationSettings {
    /// See [`MEMBERS`].
    pub members: Vec<MemberName>,
    /// See [`INTERVAL`].
    pub interval: Duration,
    /// See [`MODE`].
    pub is_automatic: bool,
    /// See [`MAX_LOSS`].
    pub max_loss: Duration,
}

impl ReplicationSettings {
    /// The settings; `None` for an instance that is not replicated.
    pub fn of(config: &Config) -> Option<Self> {
        let time = |key| config.value(key).and_then(read_time);
        Some(Self {
            members: read_members(config.value(MEMBERS)?)?,
            interval: time(INTERVAL).unwrap_or(INTERVAL_DEFAULT),
            is_automatic: config.value(MODE) == Some("auto"),
            max_loss: time(MAX_LOSS).unwrap_or(MAX_LOSS_DEFAULT),
        })
    }

    /// The first choice for the standby of an instance on this member.
    pub fn standby(&self, active: &MemberName) -> &MemberName {
        &self.members[usize::from(self.members[0] == *active)]
    }
}

/// Whether a key of an instance belongs to this feature.
pub fn is_key(name: &str) -> bool {
    name.starts_with("replication.") || name.starts_with("failover.")
}

/// The instance that a network forward follows: `NAME`, or `PROJECT/NAME`.
pub fn followed_instance(config: &Config) -> Option<Key> {
    let text = config.value(TARGET_INSTANCE)?;
    let (project, name) = text.split_once('/').unwrap_or((ProjectName::DEFAULT, text));
    let is_valid = !project.is_empty() && hostname_fault(name).is_none();
    is_valid.then(|| Key::in_project("instance", &ProjectName(project.to_owned()), name))
}

fn read_members(text: &str) -> Option<Vec<MemberName>> {
    let names = Vec::from_iter(text.split(',').map(str::trim));
    let are_distinct = names.len() >= 2 && BTreeSet::from_iter(&names).len() == names.len();
    (are_distinct && names.iter().all(|name| member_name_fault(name).is_none()))
        .then(|| names.into_iter().map(MemberName::from).collect())
}

fn read_time(text: &str) -> Option<Duration> {
    read_duration(text).filter(|time| (TIME_MIN..=TIME_MAX).contains(time))
}

/// The problems of the keys that their forms do not show.
pub fn check(config: &Config) -> Vec<Problem> {
    let fault = |key: &str, text: &str| match key {
        MEMBERS => read_members(text).is_none().then_some("name two or more different members, as in node1,node2"),
        INTERVAL | MAX_LOSS => read_time(text).is_none().then_some("write a time from 1s to 24h, such as 10s or 5m"),
        _ => followed_instance(config).is_none().then_some("name an instance, as NAME or PROJECT/NAME"),
    };
    let problem = |key: &str| {
        let text = format!("`{key}`: {}", fault(key, config.value(key)?)?);
        Some(Problem::in_value(Code::InvalidServerValue, &["config", key], text))
    };
    [MEMBERS, INTERVAL, MAX_LOSS, TARGET_INSTANCE].into_iter().filter_map(problem).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_standby_is_the_first_member_that_does_not_run_the_instance() {
        let settings = ReplicationSettings::of(&Config::from([(MEMBERS, "a, b")])).unwrap();
        let standbys = ["a", "b", "c"].map(|active| settings.standby(&active.into()).to_string());
        assert_eq!(standbys, ["b", "a", "a"]);
    }

    #[test]
    fn malformed_values_are_refused() {
        let members = ["a", "a,a", "a,b,a", "a,", "a,b c"].map(|text| (MEMBERS, text));
        let others = [(INTERVAL, "10"), (INTERVAL, "500ms"), (MAX_LOSS, "25h"), (TARGET_INSTANCE, "a/b/c")];
        for pair in members.into_iter().chain(others) {
            assert_eq!(check(&Config::from([pair])).len(), 1, "{pair:?}");
        }
        assert_eq!(check(&Config::from([(MEMBERS, "a,b"), (INTERVAL, "1s"), (TARGET_INSTANCE, "shop/db")])), []);
    }
}
