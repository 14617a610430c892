//! Removes ephemeral instances that have ended, by themselves or because somebody has stopped them: their member writes that
//! down, and removes them.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use super::place::{self, member_of};
use super::power::is_ephemeral;
use crate::kinds::Resource as _;
use crate::kinds::instance::{Instance, power};
use crate::model::{MemberName, Object, Phase, Placement, Revision};
use crate::service::access::caller::Caller;
use crate::service::commit::read_kinds;
use crate::service::objects::change;
use crate::service::replica::LocalMember;
use crate::service::server::Server;
use crate::store::Store;

/// The pause after a removal that has failed.
const AGAIN: Duration = Duration::from_secs(10);

/// Removes them as long as this member uses the store, until `stop` turns true.
pub async fn run(server: Arc<Server>, node: Arc<LocalMember>, mut stop: watch::Receiver<bool>) {
    let mut changes = node.store.changes(&[Instance::KIND]);
    let mut seen = None;
    loop {
        changes.mark_seen();
        let is_done = remove_ended(&server, &node.store, &mut seen).await;
        tokio::select! {
            changed = changes.changed() => if changed.is_err() { return },
            () = sleep(AGAIN), if !is_done => {}
            _ = stop.changed() => return,
        }
    }
}

/// Looks at what has changed since `seen`, and removes what has ended. False when something is left to do.
async fn remove_ended(server: &Server, store: &Store, seen: &mut Option<Revision>) -> bool {
    let me = server.replica.node().name.clone();
    let (revision, changed) = match read_kinds(store, &[Instance::KIND], *seen) {
        Ok((changes, _)) => (changes.revision, changes.objects),
        Err(error) => {
            tracing::warn!(%error, "the instances cannot be read");
            return false;
        }
    };
    let mut is_done = true;
    for instance in changed.values().flatten().filter(|instance| has_ended(instance, &me)) {
        let path = place::path(instance.key.project.clone(), &instance.key.name);
        if let Err(error) = change::delete(server, &Caller::Member(me.clone()), &path).await {
            tracing::warn!(instance = %instance.key, error = %error.message, "it has ended and cannot be removed yet");
            is_done = false;
        }
    }
    // What is left is looked at again.
    *seen = is_done.then_some(revision);
    is_done
}

fn has_ended(instance: &Object, me: &MemberName) -> bool {
    let is_here = member_of(instance).is_some_and(|member| member == me);
    let has_ended = |placement: &Placement| power::has_ended(&instance.spec, &placement.config);
    instance.key.kind.as_str() == Instance::KIND
        && instance.phase != Phase::Deleting
        && is_here
        && instance.placements.get(me).is_some_and(has_ended)
        && is_ephemeral(instance)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::kinds::instance::LAST_POWER;
    use crate::model::{Assignment, Condition, Config, Generation, Key, PlacementPhase, Spec, Timestamp};

    fn instance(ephemeral: bool, last: &str, stop: Value) -> Object {
        let placement = Placement {
            config: Config::from([(LAST_POWER, last)]),
            assignment: Assignment::Assigned,
            phase: PlacementPhase::Created,
            observed: Generation(1),
            applied_generation: Generation(1),
            inputs: String::new(),
            condition: Condition::ready(Timestamp(0)),
        };
        let spec = json!({ "ephemeral": ephemeral, "stop": stop });
        Object {
            spec: Spec(spec.as_object().cloned().expect("an object")),
            placements: [(MemberName::from("node1"), placement)].into(),
            ..Object::blank(Key::new(Instance::KIND, "c1"))
        }
    }

    #[test]
    fn only_what_is_ephemeral_and_has_ended_here_is_removed() {
        let ended =
            |ephemeral, last, stop, me: &str| has_ended(&instance(ephemeral, last, stop), &MemberName::from(me));
        let (nobody, asked, again) = (json!(null), json!({"force": false}), json!({"force": false, "restart": true}));
        assert!(ended(true, "ENDED", nobody.clone(), "node1") && ended(true, "STOPPED", asked.clone(), "node1"));
        for (ephemeral, last, stop, me) in [
            (false, "ENDED", nobody.clone(), "node1"),
            (true, "ENDED", nobody.clone(), "node2"),
            (true, "STOPPED", nobody, "node1"),
            (true, "STOPPED", again, "node1"),
            (true, "RUNNING", asked, "node1"),
        ] {
            assert!(!ended(ephemeral, last, stop, me), "{ephemeral} {last} on {me}");
        }
    }
}
