//! Warns that a running loop reverts manual changes before they reach the repository.

use std::collections::BTreeSet;

use crate::command::hold;
use crate::session::Session;
use seedbed_model::{ClusterState, Desired, Heal, Key, suggest};

/// Names the first changed object that a source would repair. Without any change, it may have done so already.
pub async fn warn(changed: &BTreeSet<Key>, desired: &Desired, state: &ClusterState, session: &Session) {
    let owner = |key: &Key| {
        let management = &state.get(key)?.management;
        management.source.as_deref().filter(|_| management.heal == Heal::default())
    };
    if changed.is_empty() {
        if let Some(source) = desired.objects.keys().find_map(owner) {
            session.screen.say(&format!(
                "If a loop follows the source {source}, it reverts manual changes within seconds. Hold an object \
                 before you change it: {}",
                suggest!("hold KEY --for 1h --reason TEXT")
            ));
        }
        return;
    }
    if changed.iter().all(|key| owner(key).is_none()) {
        return;
    }
    let held = hold::held_keys(session).await.unwrap_or_default();
    let mut unheld = changed.iter().filter(|key| !held.contains(&key.to_string()));
    if let Some((key, source)) = unheld.find_map(|key| Some((key, owner(key)?))) {
        session.screen.say(&format!(
            "If a loop follows the source {source}, it reverts the change within seconds. To keep it until your \
             commit arrives: {}",
            suggest!("hold {} --for 1h --reason TEXT", key)
        ));
    }
}
