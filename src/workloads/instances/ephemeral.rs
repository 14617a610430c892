//! Removes ephemeral instances that have ended, by themselves or because somebody has stopped them: their member writes that
//! down, and removes them.

use std::time::Duration;

use super::place::{self, member_of};
use super::power::is_ephemeral;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Instance, power};
use seedbed_model::{MemberName, Object, Phase, Placement, Revision};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::read_kinds;
use seedbed_service::error::store_failed;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::objects::change;
use seedbed_store::TopicSubscription;

/// The pause after a removal that has failed.
const AGAIN: Duration = Duration::from_secs(10);

/// The loop.
pub struct EphemeralCleanup {
    context: LoopContext,
    /// Up to this revision nothing is left to do.
    seen: Option<Revision>,
}

impl EphemeralCleanup {
    /// A loop that has seen nothing yet.
    pub fn new(context: LoopContext) -> Self {
        Self { context, seen: None }
    }
}

impl BackgroundLoop for EphemeralCleanup {
    const SCHEDULE: Schedule = Schedule { retry: AGAIN, ..Schedule::named("ephemeral-instances") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&[Instance::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        let me = server.replica.node().name.clone();
        let (changed, _) = read_kinds(&node.store, &[Instance::KIND], self.seen).map_err(store_failed)?;
        let mut outcome = Ok(NextRound::OnChange);
        for instance in changed.objects.values().flatten().filter(|instance| has_ended(instance, &me)) {
            let path = place::path(instance.key.project.clone(), &instance.key.name);
            if let Err(error) = change::delete(server, &Caller::Member(me.clone()), &path).await {
                outcome =
                    Err(ApiError { message: format!("cannot remove {}: {}", instance.key, error.message), ..error });
            }
        }
        self.seen = outcome.is_ok().then_some(changed.revision);
        outcome
    }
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
    use seedbed_kinds::instance::LAST_POWER;
    use seedbed_model::{Assignment, Condition, Config, Generation, Key, PlacementPhase, Spec, Timestamp};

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
