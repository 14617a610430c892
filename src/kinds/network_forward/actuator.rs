//! The actuator of forwards.

use super::{NetworkForward, NetworkForwardSpec, check};
use crate::registry::{Actuator, Inputs, Intent, Local, Problem};
use seedbed_host::{BridgePart, HostError, MemberServices, StepContext};
use seedbed_model::{Key, ReasonCode};

/// Loads and removes the rules of forwards on one member.
pub struct ForwardActuator;

/// The rules of a forward that a member has.
pub struct ObservedForward {
    is_as_desired: bool,
}

impl Actuator for ForwardActuator {
    type Spec = NetworkForwardSpec;
    type Observed = ObservedForward;
    type Step = BridgePart;

    fn inputs(&self, key: &Key, _: &Self::Spec, _: &Inputs) -> Vec<Key> {
        NetworkForward::split(key).map(|(name, _)| Key::in_project("network", &key.project, name)).into_iter().collect()
    }

    async fn observe(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<Self::Spec>,
    ) -> Result<Option<ObservedForward>, HostError> {
        let Some((bridge, listen)) = NetworkForward::split(&local.key) else { return Ok(None) };
        if let Ok(part) = desired(local)
            && host.network.has_part(bridge, &part).await?
        {
            return Ok(Some(ObservedForward { is_as_desired: true }));
        }
        let is_absent = host.network.has_part(bridge, &BridgePart::Forward(listen, None)).await?;
        Ok((!is_absent).then_some(ObservedForward { is_as_desired: false }))
    }

    fn steps(
        &self,
        local: &Local<Self::Spec>,
        intent: Intent,
        have: Option<&ObservedForward>,
    ) -> Result<Vec<BridgePart>, HostError> {
        match intent {
            Intent::Present if have.is_some_and(|have| have.is_as_desired) => Ok(Vec::new()),
            Intent::Present => Ok(vec![desired(local)?]),
            Intent::Absent => {
                let listen = have.and(NetworkForward::split(&local.key));
                Ok(listen.map(|(_, listen)| BridgePart::Forward(listen, None)).into_iter().collect())
            }
        }
    }

    async fn act(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<Self::Spec>,
        part: &BridgePart,
        _: &StepContext,
    ) -> Result<(), HostError> {
        let bridge = NetworkForward::split(&local.key).map(|(bridge, _)| bridge).unwrap_or_default();
        host.network.set_part(bridge, part).await
    }
}

/// The network may have got another subnet since the forward was checked.
fn desired(local: &Local<NetworkForwardSpec>) -> Result<BridgePart, HostError> {
    let invalid = |problem: Problem| {
        HostError::permanent(format!("make {}", local.key), ReasonCode::InvalidConfig, problem.message)
    };
    let (listen, rules) = check::rules(&local.key, &local.spec).map_err(invalid)?;
    let networks =
        local.inputs.iter().filter_map(|input| Some((input.key.name.as_str(), &input.content.as_ref()?.spec)));
    match networks.flat_map(|network| check::of_network(network, listen, &rules)).next() {
        Some(problem) => Err(invalid(problem).hinting("change the target")),
        None => Ok(BridgePart::Forward(listen, Some(rules))),
    }
}
