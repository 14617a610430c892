//! The health checks that a controller runs between its applies, for a target that runs none by itself.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed_api::ObjectsReply;
use seedbed_kinds::instance::power;
use seedbed_model::{Condition, ConditionState, Key, ReasonCode, Spec, Timestamp};

/// What is to be watched.
#[derive(Clone, Default, PartialEq)]
pub struct HealthOrders {
    /// The declarations of the instances with a check.
    pub instances: BTreeMap<Key, Spec>,
    /// Whether `on_failure` is carried out. It is not while the source changes nothing.
    pub may_restart: bool,
}

/// What the checks have found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HealthResults {
    /// The running instances that are not healthy.
    pub lacking: LackingHealth,
    /// Whether each instance of the present orders was probed.
    pub is_complete: bool,
    /// How often an instance has become healthy or unhealthy.
    pub verdicts: u64,
}

/// Instances by the texts of their keys.
pub type LackingHealth = BTreeMap<String, CheckResult>;

/// The check of an instance that is not healthy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckResult {
    /// Why it fails, without the output of the guest; `None` while failures are excused.
    pub failure: Option<String>,
    /// Since when.
    pub since: Timestamp,
}

/// Gives these instances the conditions that a member of a cluster would report.
pub fn mark(reply: &mut ObjectsReply, lacking: &LackingHealth) {
    for instance in reply.objects.iter_mut().filter(|object| !lacking.is_empty() && power::is_up(object)) {
        let Some(CheckResult { failure, since }) = lacking.get(&instance.key.to_string()) else { continue };
        let (reason, message) = match failure {
            Some(cause) => (ReasonCode::Unhealthy, format!("its health check fails: {cause}")),
            None => (ReasonCode::Starting, "its health check has not passed yet".to_owned()),
        };
        for placement in instance.placements.values_mut().filter(|it| it.condition.state == ConditionState::Ready) {
            let plain = Condition::plain(ConditionState::Ready, reason.as_str(), *since);
            placement.condition = Condition { message: message.clone(), ..plain };
        }
    }
}
