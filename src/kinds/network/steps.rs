//! Computes the steps for a bridge: the difference between the desired and the observed state. Pure.

use std::fmt;

use crate::registry::Intent;
use seedbed_host::{
    BridgeFacts, BridgeMedium, BridgePart, BridgeStep, DesiredBridge, HostError, ObservedBridge, ServiceState,
};
use seedbed_model::{ReasonCode, words};

/// A step that changes a network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NetworkStep {
    /// Changes the bridge itself.
    Bridge(BridgeStep),
    /// Replaces one of its parts.
    Part(BridgePart),
}

impl fmt::Display for NetworkStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bridge(step) => step.fmt(f),
            Self::Part(part) => part.fmt(f),
        }
    }
}

/// The steps of a bridge among those of its parts. ACLs are in force before the first packet passes, and until the interface
/// is gone. Tunnels come last, because they need the address of the bridge, and the bridge works without them.
pub fn with_parts(mut steps: Vec<BridgeStep>, parts: Vec<BridgePart>) -> Vec<NetworkStep> {
    let forget = steps.pop_if(|step| *step == BridgeStep::Forget);
    let is_early = |part: &BridgePart| forget.is_none() && !matches!(part, BridgePart::Tunnels(_));
    let (early, late): (Vec<BridgePart>, Vec<BridgePart>) = parts.into_iter().partition(is_early);
    let steps = early.into_iter().map(NetworkStep::Part).chain(steps.into_iter().map(NetworkStep::Bridge));
    steps.chain(late.into_iter().map(NetworkStep::Part)).chain(forget.map(NetworkStep::Bridge)).collect()
}

/// The steps, in order.
///
/// # Errors
/// When an interface of another owner has the name.
pub fn steps(
    desired: &DesiredBridge,
    intent: Intent,
    have: Option<&ObservedBridge>,
) -> Result<Vec<BridgeStep>, HostError> {
    let nothing = ObservedBridge { not_forwarded: desired.forward.clone(), ..ObservedBridge::default() };
    let have = have.unwrap_or(&nothing);
    match (intent, &have.medium) {
        (Intent::Absent, _) => Ok(removal(have)),
        (Intent::Present, BridgeMedium::Foreign { what }) => Err(taken(desired, what)),
        (Intent::Present, BridgeMedium::Ours(facts)) => Ok(mending(desired, facts, have)),
        (Intent::Present, BridgeMedium::Absent) => Ok(making(desired, have)),
    }
}

fn taken(desired: &DesiredBridge, what: &str) -> HostError {
    let name = &desired.name;
    HostError::permanent(
        format!("create the bridge `{name}`"),
        ReasonCode::InterfaceTaken,
        format!("`{name}` exists already: {what}"),
    )
    .hinting(format!("choose another name, or remove the interface: {}", words!("ip link delete {}", name).line()))
}

fn making(desired: &DesiredBridge, have: &ObservedBridge) -> Vec<BridgeStep> {
    // The kernel's defaults for a new interface depend on the host's settings, so they are always set explicitly.
    let made = BridgeFacts { mtu: desired.mtu, hwaddr: desired.hwaddr, ipv6: !desired.ipv6, ..BridgeFacts::default() };
    let mut have = have.clone();
    // A server that outlived its bridge listens on an interface that no longer exists.
    if have.service == ServiceState::AsDesired {
        have.service = ServiceState::Otherwise;
    }
    let mut steps = vec![BridgeStep::Make];
    steps.extend(mending(desired, &made, &have));
    steps
}

fn mending(desired: &DesiredBridge, facts: &BridgeFacts, have: &ObservedBridge) -> Vec<BridgeStep> {
    let mut steps = interface(desired, facts);
    steps.extend(have.not_forwarded.iter().copied().map(BridgeStep::Forward));
    steps.extend(brought_to(desired.rules.is_some(), have.rules, BridgeStep::LoadRules, BridgeStep::DropRules));
    steps.extend(brought_to(
        desired.service.is_some(),
        have.service,
        BridgeStep::StartService,
        BridgeStep::StopService,
    ));
    steps.extend(ports(desired, facts));
    steps
}

fn interface(desired: &DesiredBridge, facts: &BridgeFacts) -> Vec<BridgeStep> {
    let mut steps = Vec::new();
    // The kernel removes the IPv6 addresses when IPv6 is disabled; when it is enabled, they can be added.
    if facts.ipv6 != desired.ipv6 {
        steps.push(BridgeStep::SetIpv6 { on: desired.ipv6 });
    }
    if facts.mtu != desired.mtu {
        steps.push(BridgeStep::SetMtu(desired.mtu));
    }
    if facts.hwaddr != desired.hwaddr {
        steps.push(BridgeStep::SetHwaddr(desired.hwaddr));
    }
    if !facts.up {
        steps.push(BridgeStep::Up);
    }
    steps.extend(missing(&facts.routes, &desired.routes).map(BridgeStep::DropRoute));
    steps.extend(missing(&facts.addresses, &desired.addresses).map(BridgeStep::DropAddress));
    steps.extend(missing(&desired.addresses, &facts.addresses).map(BridgeStep::AddAddress));
    steps.extend(missing(&desired.routes, &facts.routes).map(BridgeStep::AddRoute));
    steps
}

// Last, so that a missing interface does not keep the rest of the bridge from working.
fn ports(desired: &DesiredBridge, facts: &BridgeFacts) -> Vec<BridgeStep> {
    let attach: Vec<BridgeStep> = missing(&desired.ports, &facts.ports).map(BridgeStep::Attach).collect();
    // A new port with a smaller MTU makes the kernel reduce the MTU of the bridge.
    let mtu = (!attach.is_empty()).then_some(BridgeStep::SetMtu(desired.mtu));
    missing(&facts.ports, &desired.ports).map(BridgeStep::Detach).chain(attach).chain(mtu).collect()
}

fn brought_to(wanted: bool, have: ServiceState, make: BridgeStep, remove: BridgeStep) -> Option<BridgeStep> {
    match (wanted, have) {
        (true, ServiceState::AsDesired) | (false, ServiceState::Absent) => None,
        (true, ServiceState::Absent | ServiceState::Otherwise) => Some(make),
        (false, ServiceState::AsDesired | ServiceState::Otherwise) => Some(remove),
    }
}

fn removal(have: &ObservedBridge) -> Vec<BridgeStep> {
    let mut steps = Vec::new();
    steps.extend((have.service != ServiceState::Absent).then_some(BridgeStep::StopService));
    steps.extend((have.rules != ServiceState::Absent).then_some(BridgeStep::DropRules));
    steps.extend(matches!(have.medium, BridgeMedium::Ours(_)).then_some(BridgeStep::Remove));
    let does_something = !steps.is_empty();
    steps.extend((have.files || does_something).then_some(BridgeStep::Forget));
    steps
}

/// The items of `of` that are missing in `among`.
fn missing<'a, T: Clone + PartialEq>(of: &'a [T], among: &'a [T]) -> impl Iterator<Item = T> + 'a {
    of.iter().filter(|item| !among.contains(item)).cloned()
}
