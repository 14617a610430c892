//! A kind that every member realises: a directory of its own, which the host keeps like that of a pool.

use schemars::JsonSchema;
use seedbed_host::{DesiredPool, HostError, MemberServices, ObservedPool, PoolMedium, PoolStep, StepContext};
use seedbed_kinds::{Actuator, AnyActuator, Intent, KindNames, Local, Resource, lenient};
use seedbed_model::{Config, PlacementPolicy};
use serde::{Deserialize, Serialize};

pub struct Depot;

pub struct DepotNode;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "depot")]
pub struct DepotSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    description: String,
    /// Its keys: each member may have a `source` of its own.
    #[serde(default, deserialize_with = "lenient")]
    config: Config,
}

impl Resource for Depot {
    type Spec = DepotSpec;

    const WORDS: KindNames =
        KindNames { kind: "depot", section: "depots", collection: "depots", noun: "depot", spoken: "depot" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Everywhere;

    fn entities(&self, _: &DepotSpec) -> Vec<&'static str> {
        vec!["storage-dir"]
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&DepotNode)
    }
}

impl Actuator for DepotNode {
    type Spec = DepotSpec;
    type Observed = ObservedPool;
    type Step = PoolStep;

    async fn observe(
        &self,
        member: &MemberServices,
        local: &Local<DepotSpec>,
    ) -> Result<Option<ObservedPool>, HostError> {
        member.host.storage.observe(&ask(local)).await
    }

    fn steps(
        &self,
        _: &Local<DepotSpec>,
        intent: Intent,
        have: Option<&ObservedPool>,
    ) -> Result<Vec<PoolStep>, HostError> {
        let Some(have) = have else {
            return Ok(if intent == Intent::Present { vec![PoolStep::Make, PoolStep::Furnish] } else { Vec::new() });
        };
        let steps = match intent {
            Intent::Absent => [(have.medium == PoolMedium::Ours, PoolStep::Remove)].to_vec(),
            Intent::Present => [
                (!have.mounted, PoolStep::Mount),
                (have.medium == PoolMedium::Leftover, PoolStep::Adopt),
                (have.mounted && !have.missing.is_empty(), PoolStep::Furnish),
            ]
            .to_vec(),
        };
        Ok(steps.into_iter().filter(|(is_due, _)| *is_due).map(|(_, step)| step).collect())
    }

    async fn act(
        &self,
        member: &MemberServices,
        local: &Local<DepotSpec>,
        step: &PoolStep,
        _: &StepContext,
    ) -> Result<(), HostError> {
        member.host.storage.act(&ask(local), step).await
    }
}

fn ask(local: &Local<DepotSpec>) -> DesiredPool {
    let (name, driver) = (format!("{}-{}", local.key.kind, local.key.name), "dir".to_owned());
    DesiredPool { name, uid: local.uid, driver, config: local.spec.config.overlaid(&local.config) }
}
