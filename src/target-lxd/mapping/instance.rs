//! Instances: their image and their power are no fields of an answer.

use serde_json::Value;

use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::instance::{CLUSTER_GROUP, LAST_POWER, PowerState};
use seedbed_model::{Config, Spec};

pub const STATE: &str = "state";

/// The key in which a kept instance has its profiles, devices and configuration. They may have secrets, so the inventory does not.
pub const KEPT_SETTINGS: &str = "user.seedbed.kept";

/// By this key cloud-init knows whether it has run.
pub const CLOUD_INIT_ID: &str = "volatile.cloud-init.instance-id";

pub fn read(answer: &Value, spec: &mut Spec) {
    spec.0.extend(power(answer).map(|power| (STATE.to_owned(), power.word().into())));
    spec.0.extend(answer["config"].get("volatile.base_image").map(|image| (IMAGE.to_owned(), image.clone())));
}

/// `None` while it starts or stops, and when it is broken.
pub fn power(answer: &Value) -> Option<PowerState> {
    match answer["status"].as_str()? {
        // An instance is `Ready` when its guest has said so.
        "Running" | "Ready" => Some(PowerState::Running),
        "Stopped" => Some(PowerState::Stopped),
        "Frozen" => Some(PowerState::Frozen),
        _ => None,
    }
}

/// The keys in which a member of Seedbed would report the power.
pub fn own_keys(answer: &Value) -> Config {
    let is_off = power(answer).is_none_or(|power| power == PowerState::Stopped);
    [(LAST_POWER, if is_off { "STOPPED" } else { "RUNNING" })].into()
}

/// Whether users declare this `volatile.*` key. The others change by themselves.
pub fn is_declarable(key: &str) -> bool {
    key == CLUSTER_GROUP || key == CLOUD_INIT_ID || key.ends_with(".hwaddr")
}

/// The actions that lead from one power to another.
pub fn actions(from: &str, to: &str) -> &'static [&'static str] {
    let state = |word: &str| PowerState::ALL.into_iter().find(|state| state.word() == word);
    match (state(from).unwrap_or(PowerState::Stopped), state(to)) {
        (PowerState::Stopped, Some(PowerState::Running)) => &["start"],
        (PowerState::Stopped, Some(PowerState::Frozen)) => &["start", "freeze"],
        (PowerState::Running, Some(PowerState::Stopped)) => &["stop"],
        (PowerState::Running, Some(PowerState::Frozen)) => &["freeze"],
        (PowerState::Frozen, Some(PowerState::Running)) => &["unfreeze"],
        (PowerState::Frozen, Some(PowerState::Stopped)) => &["unfreeze", "stop"],
        _ => &[],
    }
}
