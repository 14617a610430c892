//! The effect of each step on a simulated bridge.

use super::FakeBridge;
use seedbed_host::{BridgeFacts, BridgeStep, DesiredBridge};

pub(super) fn change(bridge: &mut FakeBridge, desired: &DesiredBridge, step: &BridgeStep) {
    bridge.files = true;
    if let BridgeStep::Make = step {
        let facts = BridgeFacts { mtu: desired.mtu, hwaddr: desired.hwaddr, ipv6: true, ..BridgeFacts::default() };
        bridge.interface.get_or_insert((desired.uid, facts));
    }
    match step {
        BridgeStep::LoadRules => bridge.rules.clone_from(&desired.rules),
        BridgeStep::DropRules => bridge.rules = None,
        BridgeStep::StartService => bridge.service.clone_from(&desired.service),
        BridgeStep::StopService => bridge.service = None,
        BridgeStep::Remove => bridge.interface = None,
        _ => {
            if let Some((_, facts)) = &mut bridge.interface {
                set_up(facts, step);
            }
        }
    }
}

fn set_up(facts: &mut BridgeFacts, step: &BridgeStep) {
    match step {
        BridgeStep::SetIpv6 { on } => facts.ipv6 = *on,
        BridgeStep::SetMtu(mtu) => facts.mtu = *mtu,
        BridgeStep::SetHwaddr(mac) => facts.hwaddr = *mac,
        BridgeStep::Up => facts.up = true,
        BridgeStep::AddAddress(address) => add(&mut facts.addresses, address),
        BridgeStep::DropAddress(address) => facts.addresses.retain(|have| have != address),
        BridgeStep::AddRoute(route) => add(&mut facts.routes, route),
        BridgeStep::DropRoute(route) => facts.routes.retain(|have| have != route),
        BridgeStep::Attach(port) => add(&mut facts.ports, port),
        BridgeStep::Detach(port) => facts.ports.retain(|have| have != port),
        BridgeStep::Make
        | BridgeStep::Forward(_)
        | BridgeStep::LoadRules
        | BridgeStep::DropRules
        | BridgeStep::StartService
        | BridgeStep::StopService
        | BridgeStep::Remove
        | BridgeStep::Forget => {}
    }
}

fn add<T: Clone + PartialEq>(list: &mut Vec<T>, item: &T) {
    if !list.contains(item) {
        list.push(item.clone());
    }
}
