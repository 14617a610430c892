//! The actuator of networks.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::desired::{bare, desired};
use super::steps::steps;
use super::{NetworkSpec, NetworkType};
use crate::registry::{Actuator, Intent, Local, Notice};
use seedbed_host::{
    BridgeMedium, BridgeStep, DesiredBridge, Host, HostError, Lasting, Link, ObservedBridge, RejectedSetting,
    StepContext,
};
use seedbed_model::Condition;

/// Creates, changes and removes networks on one member.
pub struct NetworkActuator;

/// The observed state of a network on a member.
pub enum ObservedNetwork {
    /// A bridge or parts of one, and what the firewalls of other programs drop of its traffic.
    Bridge(ObservedBridge, Option<String>),
    /// The parent interface of a network of another type.
    Parent,
}

impl Actuator for NetworkActuator {
    type Spec = NetworkSpec;
    type Observed = ObservedNetwork;
    type Step = BridgeStep;

    async fn observe(&self, host: &Host, local: &Local<NetworkSpec>) -> Result<Option<ObservedNetwork>, HostError> {
        if local.spec.kind == NetworkType::Bridge {
            let bridge = findable(local);
            let Some(observed) = host.network.observe(&bridge).await? else { return Ok(None) };
            let blocked = match observed.medium {
                BridgeMedium::Ours(_) => host.network.blocked_by_firewall(&bridge).await?,
                BridgeMedium::Absent | BridgeMedium::Foreign { .. } => None,
            };
            return Ok(Some(ObservedNetwork::Bridge(observed, blocked)));
        }
        match parent(local) {
            Some(name) => Ok(host.network.link(&name).await?.map(|_| ObservedNetwork::Parent)),
            None => Ok(None),
        }
    }

    fn steps(
        &self,
        local: &Local<NetworkSpec>,
        intent: Intent,
        have: Option<&ObservedNetwork>,
    ) -> Result<Vec<BridgeStep>, HostError> {
        match (local.spec.kind, intent, have) {
            (NetworkType::Bridge, _, Some(ObservedNetwork::Bridge(observed, _))) => {
                steps(&wanted(local, intent)?, intent, Some(observed))
            }
            (NetworkType::Bridge, _, _) => steps(&wanted(local, intent)?, intent, None),
            (NetworkType::Ovn, Intent::Present, _) => Err(HostError::lasting(
                format!("make the network `{}`", local.key.name),
                "Unsupported",
                "networks of type ovn are not supported",
            )),
            (_, Intent::Present, None) => Err(without_parent(local)),
            (_, Intent::Present, Some(_)) | (_, Intent::Absent, _) => Ok(Vec::new()),
        }
    }

    async fn rejected_setting(
        &self,
        host: &Host,
        local: &Local<NetworkSpec>,
        steps: &[BridgeStep],
    ) -> Result<Option<RejectedSetting>, HostError> {
        match steps.contains(&BridgeStep::StartService) {
            true => host.network.judge(&findable(local)).await,
            false => Ok(None),
        }
    }

    async fn conflict(
        &self,
        host: &Host,
        local: &Local<NetworkSpec>,
        before: Option<&Local<NetworkSpec>>,
    ) -> Result<Option<RejectedSetting>, HostError> {
        let had = before.map(|before| findable(before).ports).unwrap_or_default();
        let bridge = findable(local);
        for port in bridge.ports.iter().filter(|port| !had.contains(port)) {
            if let Err(error) = host.network.attachable(&bridge, port).await {
                return match error.lasting {
                    Lasting::UntilMended => Ok(Some(RejectedSetting::in_the_way("bridge.external_interfaces", error))),
                    Lasting::Passing => Err(error),
                };
            }
        }
        Ok(None)
    }

    async fn unmanaged(&self, host: &Host) -> Result<BTreeMap<String, Value>, HostError> {
        let links = host.network.links().await?;
        Ok(links.into_iter().map(|link| (link.name.clone(), unmanaged(&link))).collect())
    }

    async fn act(
        &self,
        host: &Host,
        local: &Local<NetworkSpec>,
        step: &BridgeStep,
        _: &StepContext,
    ) -> Result<(), HostError> {
        host.network.act(&findable(local), step).await
    }

    fn notice(&self, _: &Local<NetworkSpec>, have: &ObservedNetwork) -> Option<Notice> {
        let ObservedNetwork::Bridge(_, Some(blocked)) = have else { return None };
        Some(Notice { reason: Condition::FIREWALL_DROPS, message: blocked.clone() })
    }

    fn occupies(&self, local: &Local<NetworkSpec>) -> Vec<String> {
        let bridge = findable(local);
        let addresses = bridge.addresses.iter().map(|address| address.subnet().to_string());
        bridge.ports.iter().cloned().chain(addresses).collect()
    }
}

/// An interface that is no managed network, in the form of LXD's API.
fn unmanaged(link: &Link) -> Value {
    json!({
        "config": {},
        "description": "",
        "name": link.name,
        "type": link.kind,
        "used_by": [],
        "managed": false,
        "status": "",
        "locations": null,
    })
}

fn wanted(local: &Local<NetworkSpec>, intent: Intent) -> Result<DesiredBridge, HostError> {
    match intent {
        Intent::Present => desired(local),
        Intent::Absent => Ok(findable(local)),
    }
}

// A bridge with unreadable settings can still be observed and removed.
fn findable(local: &Local<NetworkSpec>) -> DesiredBridge {
    desired(local).unwrap_or_else(|_| bare(&local.key.name, local.uid))
}

fn parent(local: &Local<NetworkSpec>) -> Option<String> {
    local.spec.config.overlaid(&local.config).value("parent").map(str::to_owned)
}

fn without_parent(local: &Local<NetworkSpec>) -> HostError {
    let doing = format!("use the network `{}`", local.key.name);
    match parent(local) {
        None => HostError::lasting(doing, "ParentMissing", "the member has no `parent` for it").hinting(format!(
            "name the member's interface: seedbed network set {} parent=… --target {}{}",
            local.key.name,
            local.member,
            local.key.project.option()
        )),
        Some(name) => HostError::lasting(doing, "ParentMissing", format!("there is no interface `{name}`"))
            .hinting("plug it in, or change `parent` of this member"),
    }
}
