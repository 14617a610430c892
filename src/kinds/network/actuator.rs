//! The actuator of networks.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::desired::{bare, desired};
use super::parts::{NO_PARTS, WholeBridge, whole};
use super::settings::Settings;
use super::steps::{NetworkStep, steps, with_parts};
use super::{NetworkSpec, NetworkType, acls, fan};
use crate::registry::{Actuator, Inputs, Intent, Local, Notice};
use seedbed_host::{
    BridgeMedium, BridgePart, BridgeStep, DesiredBridge, Host, HostError, Lasting, Link, MemberServices,
    ObservedBridge, RejectedSetting, StepContext,
};
use seedbed_model::{CollectMap as _, Config, Key, ReasonCode, suggest};

/// Creates, changes and removes networks on one member.
pub struct NetworkActuator;

/// The observed state of a network on a member.
pub enum ObservedNetwork {
    /// A bridge, or what there is of one.
    Bridge(Box<BridgeOnHost>),
    /// The parent interface of a network of another type.
    Parent,
}

/// What a member has of a bridge.
pub struct BridgeOnHost {
    /// What it is to have. For a fan bridge this depends on its interfaces.
    wanted: Result<WholeBridge, HostError>,
    bridge: Option<ObservedBridge>,
    /// What the firewalls of other programs drop of its traffic.
    blocked: Option<String>,
    /// The parts that are not as desired.
    differing: Vec<BridgePart>,
}

impl Actuator for NetworkActuator {
    type Spec = NetworkSpec;
    type Observed = ObservedNetwork;
    type Step = NetworkStep;

    // A fan bridge reads the addresses of the other members from its own object.
    fn inputs(&self, key: &Key, spec: &NetworkSpec, _: &Inputs) -> Vec<Key> {
        let own = fan::is_fan(&spec.config).then(|| key.clone());
        acls::named(key, Settings(&spec.config)).into_iter().chain(own).collect()
    }

    async fn observe(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<NetworkSpec>,
    ) -> Result<Option<ObservedNetwork>, HostError> {
        if local.spec.kind == NetworkType::Bridge {
            return Ok(Some(ObservedNetwork::Bridge(Box::new(observe_bridge(host, local).await?))));
        }
        match parent(local) {
            Some(name) => {
                let exists = host.network.link(&name).await?.is_some() || host.containers.has_taken(&name);
                Ok(exists.then_some(ObservedNetwork::Parent))
            }
            None => Ok(None),
        }
    }

    fn steps(
        &self,
        local: &Local<NetworkSpec>,
        intent: Intent,
        have: Option<&ObservedNetwork>,
    ) -> Result<Vec<NetworkStep>, HostError> {
        match (local.spec.kind, intent, have) {
            (_, _, Some(ObservedNetwork::Bridge(have))) => bridge_steps(local, intent, have),
            (NetworkType::Ovn, Intent::Present, _) => Err(HostError::permanent(
                format!("create the network `{}`", local.key.name),
                ReasonCode::Unsupported,
                "networks of type ovn are not supported",
            )),
            (_, Intent::Present, None) => Err(without_parent(local)),
            (_, Intent::Present, Some(_)) | (_, Intent::Absent, _) => Ok(Vec::new()),
        }
    }

    async fn rejected_setting(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<NetworkSpec>,
        steps: &[NetworkStep],
    ) -> Result<Option<RejectedSetting>, HostError> {
        match steps.contains(&NetworkStep::Bridge(BridgeStep::StartService)) {
            true => host.network.judge(&or_bare(local, &wanted(host, local).await?)).await,
            false => Ok(None),
        }
    }

    async fn conflict(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<NetworkSpec>,
        before: Option<&Local<NetworkSpec>>,
    ) -> Result<Option<RejectedSetting>, HostError> {
        if local.spec.kind == NetworkType::Macvlan {
            return mtu_conflict(host, local).await;
        }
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

    async fn unmanaged(
        &self,
        MemberServices { host, .. }: &MemberServices,
    ) -> Result<BTreeMap<String, Value>, HostError> {
        let links = host.network.links().await?;
        Ok(links.into_iter().map(|link| (link.name.clone(), unmanaged(&link))).collect_map())
    }

    async fn act(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<NetworkSpec>,
        step: &NetworkStep,
        _: &StepContext,
    ) -> Result<(), HostError> {
        match step {
            NetworkStep::Bridge(step) => host.network.act(&or_bare(local, &wanted(host, local).await?), step).await,
            NetworkStep::Part(part) => host.network.set_part(&local.key.name, part).await,
        }
    }

    fn computed(&self, _: &Local<NetworkSpec>, have: &ObservedNetwork) -> Config {
        let ObservedNetwork::Bridge(have) = have else { return Config::default() };
        let place = have.wanted.iter().filter_map(|wanted| wanted.fan.as_ref());
        place.map(|place| (fan::ADDRESS.to_owned(), place.address.to_string())).collect()
    }

    fn notice(&self, _: &Local<NetworkSpec>, have: &ObservedNetwork) -> Option<Notice> {
        let ObservedNetwork::Bridge(have) = have else { return None };
        Some(Notice { reason: ReasonCode::FirewallDrops.as_str(), message: have.blocked.clone()? })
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

async fn observe_bridge(host: &Host, local: &Local<NetworkSpec>) -> Result<BridgeOnHost, HostError> {
    let wanted = wanted(host, local).await?;
    let desired = or_bare(local, &wanted);
    let bridge = host.network.observe(&desired).await?;
    let blocked = match bridge.as_ref().map(|bridge| &bridge.medium) {
        Some(BridgeMedium::Ours(_)) => host.network.blocked_by_firewall(&desired).await?,
        None | Some(BridgeMedium::Absent | BridgeMedium::Foreign { .. }) => None,
    };
    let mut differing = Vec::new();
    for part in wanted.as_ref().map_or(NO_PARTS, |wanted| wanted.parts.clone()) {
        differing.extend((!host.network.has_part(&desired.name, &part).await?).then_some(part));
    }
    Ok(BridgeOnHost { wanted, bridge, blocked, differing })
}

fn bridge_steps(
    local: &Local<NetworkSpec>,
    intent: Intent,
    have: &BridgeOnHost,
) -> Result<Vec<NetworkStep>, HostError> {
    let (desired, parts) = match (intent, &have.wanted) {
        (Intent::Present, wanted) => (wanted.clone()?.bridge, have.differing.clone()),
        // A part that is wanted or that differs may exist, but only among the files of the bridge.
        (Intent::Absent, wanted) => {
            let parts = wanted.iter().flat_map(|wanted| &wanted.parts).filter(|part| !part.is_empty());
            let may_exist: Vec<BridgePart> = parts.chain(&have.differing).map(BridgePart::emptied).collect();
            let has_files = have.bridge.as_ref().is_some_and(|bridge| bridge.files);
            (findable(local), NO_PARTS.into_iter().filter(|part| has_files && may_exist.contains(part)).collect())
        }
    };
    Ok(with_parts(steps(&desired, intent, have.bridge.as_ref())?, parts))
}

/// The outer error is one of the host; the inner one says why the bridge cannot be made.
async fn wanted(host: &Host, local: &Local<NetworkSpec>) -> Result<Result<WholeBridge, HostError>, HostError> {
    let links = if fan::is_fan(&local.spec.config) { host.network.links().await? } else { Vec::new() };
    Ok(whole(local, &links))
}

fn or_bare(local: &Local<NetworkSpec>, wanted: &Result<WholeBridge, HostError>) -> DesiredBridge {
    wanted.as_ref().map_or_else(|_| findable(local), |wanted| wanted.bridge.clone())
}

// A bridge with unreadable settings can still be observed and removed.
fn findable(local: &Local<NetworkSpec>) -> DesiredBridge {
    desired(local).unwrap_or_else(|_| bare(&local.key.name, local.uid))
}

fn parent(local: &Local<NetworkSpec>) -> Option<String> {
    local.spec.config.overlaid(&local.config).value("parent").map(str::to_owned)
}

/// Running instances would lose their interfaces, and could not get new ones.
async fn mtu_conflict(host: &Host, local: &Local<NetworkSpec>) -> Result<Option<RejectedSetting>, HostError> {
    let (Some(name), Some(Ok(mtu))) = (parent(local), local.spec.config.value("mtu").map(str::parse::<u32>)) else {
        return Ok(None);
    };
    Ok(host.network.link(&name).await?.filter(|link| link.mtu < mtu).map(|link| {
        let cause = format!("`{name}` has an MTU of {}", link.mtu);
        RejectedSetting::in_the_way(
            "mtu",
            HostError::permanent(format!("change {}", local.key), ReasonCode::InvalidConfig, cause),
        )
    }))
}

fn without_parent(local: &Local<NetworkSpec>) -> HostError {
    let doing = format!("use the network `{}`", local.key.name);
    match parent(local) {
        None => HostError::permanent(doing, ReasonCode::ParentMissing, "the member has no `parent` for it").hinting(
            format!(
                "name the member's interface: {}",
                suggest!(
                    "network set {} parent=… --target {} {}",
                    local.key.name,
                    local.member,
                    local.key.project.option_words()
                )
            ),
        ),
        Some(name) => HostError::permanent(doing, ReasonCode::ParentMissing, format!("there is no interface `{name}`"))
            .hinting("plug it in, or change `parent` of this member"),
    }
}
