//! Warns of keys that a command has stored and that have no effect. LXD's API has no place for warnings.

use std::collections::BTreeMap;

use serde_json::Value;

use seedbed_kinds as kinds;
use seedbed_model::{CollectMap as _, Config, Key, Severity, Spec};
use seedbed_terminal::screen::Screen;

/// Prints the warnings that a manifest would get for these keys of an object. `driver` is null unless it is a pool.
pub fn warn(key: &Key, driver: &Value, keys: Vec<(String, String)>, screen: Screen) {
    let Some(kind) = kinds::of(key) else { return };
    let mut spec = Spec(driver.is_string().then(|| ("driver".to_owned(), driver.clone())).into_iter().collect_map());
    let (own, shared): (BTreeMap<_, _>, _) = keys
        .into_iter()
        .partition(|(name, _)| kinds::is_member_specific(key.kind.as_str(), &kind.entities(&spec), name));
    spec.set_config(&Config(shared));
    let problems = kinds::check(kind, key, &spec, &BTreeMap::new(), &Config(own));
    for warning in problems.iter().filter(|problem| problem.severity == Severity::Warning) {
        screen.say(&format!("warning: {}", warning.message));
    }
}
