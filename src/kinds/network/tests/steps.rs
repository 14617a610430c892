//! Tests of the steps from the observed to the desired state.

use super::{NAT, NONE, cidr, local};
use crate::network::desired::desired;
use crate::network::steps::steps;
use crate::registry::Intent;
use seedbed_host::{BridgeFacts, BridgeMedium, Family, Lasting, ObservedBridge, ServiceState};

/// The steps from a bridge in the state that `have` describes to the one that `want` describes, with `change` applied
/// to the observation.
fn between(
    have: &[(&str, &str)],
    want: &[(&str, &str)],
    change: impl FnOnce(&mut ObservedBridge, &mut BridgeFacts),
) -> String {
    let (have, want) = (desired(&local(have)).expect("a bridge"), desired(&local(want)).expect("a bridge"));
    let mut facts = BridgeFacts {
        mtu: have.mtu,
        hwaddr: have.hwaddr,
        up: true,
        ipv6: have.ipv6,
        addresses: have.addresses.clone(),
        routes: have.routes.clone(),
        ports: have.ports.clone(),
    };
    let existing = |have: bool, same: bool| match (have, same) {
        (false, _) => ServiceState::Absent,
        (true, true) => ServiceState::AsDesired,
        (true, false) => ServiceState::Otherwise,
    };
    let mut observed = ObservedBridge {
        rules: existing(have.rules.is_some(), have.rules == want.rules),
        service: existing(have.service.is_some(), have.service == want.service),
        ..ObservedBridge::default()
    };
    change(&mut observed, &mut facts);
    observed.medium = BridgeMedium::Ours(facts);
    listed(&steps(&want, Intent::Present, Some(&observed)).expect("steps"))
}

fn listed<T: ToString>(steps: &[T]) -> String {
    steps.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

#[test]
fn a_new_bridge_is_built_from_the_ground_up() {
    let asked = desired(&local(&[NAT, &[("bridge.external_interfaces", "eth1")]].concat())).expect("a bridge");
    let steps = steps(&asked, Intent::Present, None).expect("steps");
    insta::assert_snapshot!(listed(&steps).replace("; ", "\n"), @r#"
    create the bridge
    switch IPv6 off
    bring it up
    add the address 10.1.2.1/24
    enable IPv4 forwarding on the machine
    load the packet rules
    start the DHCP and DNS server
    attach the interface eth1
    set the mtu to 1500
    "#);
    let plain = desired(&local(NONE)).expect("a bridge");
    let steps = super::steps::steps(&plain, Intent::Present, None).expect("steps");
    assert_eq!(listed(&steps), "create the bridge; switch IPv6 off; bring it up");
}

#[test]
fn only_what_differs_is_changed() {
    let same = |_: &mut ObservedBridge, _: &mut BridgeFacts| {};
    assert_eq!(between(NAT, NAT, same), "");
    assert_eq!(between(NONE, NONE, same), "");
    let mtu = [NAT, &[("bridge.mtu", "1400")]].concat();
    assert_eq!(between(NAT, &mtu, same), "set the mtu to 1400; start the DHCP and DNS server");
    assert_eq!(between(&mtu, NAT, same), "set the mtu to 1500; start the DHCP and DNS server");
    let moved = [&[("ipv4.address", "10.9.9.1/24")][..], &NAT[1..]].concat();
    assert_eq!(
        between(NAT, &moved, same),
        "remove the address 10.1.2.1/24; add the address 10.9.9.1/24; load the packet rules; start the DHCP and DNS server"
    );
    assert_eq!(
        between(NAT, NONE, same),
        "remove the address 10.1.2.1/24; remove the packet rules; stop the DHCP and DNS server"
    );
    let routed = [NAT, &[("ipv4.routes", "192.0.2.0/24")]].concat();
    assert_eq!(between(NAT, &routed, same), "add a route to 192.0.2.0/24");
    assert_eq!(between(&routed, NAT, same), "remove the route to 192.0.2.0/24");
    let hwaddr = [NONE, &[("bridge.hwaddr", "00:16:3e:00:00:01")]].concat();
    assert_eq!(between(NONE, &hwaddr, same), "set the hardware address to 00:16:3e:00:00:01");
    let ported = [NONE, &[("bridge.external_interfaces", "eth1")]].concat();
    assert_eq!(between(NONE, &ported, same), "attach the interface eth1; set the mtu to 1500");
    assert_eq!(between(&ported, NONE, same), "detach the interface eth1");
    let both = [NONE[0], ("ipv6.address", "fd42::1/64")];
    assert!(between(NONE, &both, same).starts_with("switch IPv6 on; add the address fd42::1/64"));
}

#[test]
fn drift_is_mended() {
    assert_eq!(between(NAT, NAT, |_, facts| facts.up = false), "bring it up");
    assert_eq!(between(NAT, NAT, |_, facts| facts.ipv6 = true), "switch IPv6 off");
    assert_eq!(between(NAT, NAT, |_, facts| facts.addresses.clear()), "add the address 10.1.2.1/24");
    let stranger = "remove the address 10.8.8.8/24";
    assert_eq!(between(NAT, NAT, |_, facts| facts.addresses.push(cidr("10.8.8.8/24"))), stranger);
    assert_eq!(between(NAT, NAT, |observed, _| observed.rules = ServiceState::Otherwise), "load the packet rules");
    assert_eq!(between(NAT, NAT, |observed, _| observed.rules = ServiceState::Absent), "load the packet rules");
    assert_eq!(
        between(NAT, NAT, |observed, _| observed.service = ServiceState::Absent),
        "start the DHCP and DNS server"
    );
    assert_eq!(
        between(NAT, NAT, |observed, _| observed.not_forwarded.push(Family::V4)),
        "enable IPv4 forwarding on the machine"
    );
}

#[test]
fn a_server_that_outlived_its_bridge_is_started_anew() {
    let asked = desired(&local(NAT)).expect("a bridge");
    let observed = ObservedBridge {
        service: ServiceState::AsDesired,
        rules: ServiceState::AsDesired,
        files: true,
        ..ObservedBridge::default()
    };
    let steps = listed(&steps(&asked, Intent::Present, Some(&observed)).expect("steps"));
    assert!(steps.starts_with("create the bridge;") && steps.ends_with("start the DHCP and DNS server"), "{steps}");
    assert!(!steps.contains("packet rules"), "{steps}");
}

#[test]
fn an_interface_of_somebody_else_is_neither_taken_over_nor_removed() {
    let asked = desired(&local(NAT)).expect("a bridge");
    let medium =
        BridgeMedium::Foreign { what: "an interface of kind bridge that this network did not make".to_owned() };
    let observed =
        ObservedBridge { medium, service: ServiceState::Otherwise, files: true, ..ObservedBridge::default() };
    let error = steps(&asked, Intent::Present, Some(&observed)).expect_err("it is taken");
    insta::assert_snapshot!(error, @"cannot create the bridge `br0`: `br0` exists already: an interface of kind bridge that this network did not make; choose another name, or remove the interface: ip link delete br0");
    assert_eq!((error.reason, error.lasting), ("InterfaceTaken", Lasting::UntilMended));
    let left = steps(&asked, Intent::Absent, Some(&observed)).expect("steps");
    assert_eq!(listed(&left), "stop the DHCP and DNS server; remove its files");
}

#[test]
fn removal_takes_everything_down_and_nothing_twice() {
    let asked = desired(&local(NAT)).expect("a bridge");
    let medium = BridgeMedium::Ours(BridgeFacts::default());
    let observed = ObservedBridge {
        medium,
        rules: ServiceState::AsDesired,
        service: ServiceState::Otherwise,
        files: true,
        ..ObservedBridge::default()
    };
    let all = steps(&asked, Intent::Absent, Some(&observed)).expect("steps");
    assert_eq!(
        listed(&all),
        "stop the DHCP and DNS server; remove the packet rules; remove the bridge; remove its files"
    );
    assert_eq!(steps(&asked, Intent::Absent, None).expect("steps"), []);
}
