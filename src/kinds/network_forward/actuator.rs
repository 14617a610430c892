//! The actuator of forwards.

use super::{NetworkForward, NetworkForwardSpec, check};
use crate::registry::{Actuator, Intent, Local};
use seedbed_host::{BridgePart, Host, HostError, StepContext};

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

    async fn observe(&self, host: &Host, local: &Local<Self::Spec>) -> Result<Option<ObservedForward>, HostError> {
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
        host: &Host,
        local: &Local<Self::Spec>,
        part: &BridgePart,
        _: &StepContext,
    ) -> Result<(), HostError> {
        let bridge = NetworkForward::split(&local.key).map(|(bridge, _)| bridge).unwrap_or_default();
        host.network.set_part(bridge, part).await
    }
}

fn desired(local: &Local<NetworkForwardSpec>) -> Result<BridgePart, HostError> {
    let (listen, rules) = check::rules(&local.key, &local.spec)
        .map_err(|problem| HostError::lasting(format!("make {}", local.key), "InvalidConfig", problem.message))?;
    Ok(BridgePart::Forward(listen, Some(rules)))
}
