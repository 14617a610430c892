//! Containers of different members on one network: fan bridges and tunnels.

use super::acls::fate;
use super::{TIMEOUT, call, init_of, lease, run, serve, sh, with_members};
use crate::lab::{wait_for, with, with_three};

const FAN: &str = "networks: [{name: fan0, config: {bridge.mode: fan, fan.underlay_subnet: auto}}]";

#[test]
fn containers_of_a_fan_reach_each_other_by_address_and_by_name() {
    with_members(3, |lab| {
        let (one, file) = (&lab.nodes[0], lab.write("fan.yaml", FAN));
        one.run_ok(&["apply", &file]);
        one.run_ok(&["plan", &file]);
        assert_eq!(run(lab, "network get fan0 fan.underlay_subnet"), "10.93.0.0/24");
        let [second, third] = [2, 3].map(|number| {
            run(lab, &format!("launch busybox c{number} --target node{number} --network fan0"));
            let address = lease(lab, &format!("c{number}"), "eth0");
            assert!(address.starts_with(&format!("240.{number}.0.")), "{address}");
            address
        });
        let (client, server) = (init_of(lab, "c2"), format!("{third}:80"));
        serve(init_of(lab, "c3"), &server);
        serve(one.pid(), "10.93.0.1:80");
        let large = "x".repeat(100_000);
        assert!(call(client, &server, &large).expect("an answer") == format!("{second} {large}"), "without NAT");
        assert_eq!(call(one.pid(), &server, "hi").expect("an answer"), "240.1.0.1 hi");
        assert_eq!(call(client, "10.93.0.1:80", "hi").expect("an answer"), "10.93.0.2 hi");
        let resolved = |name: &str| sh(lab, "c2", &format!("busybox nslookup {name}; true"));
        wait_for("the name on another member", TIMEOUT, || resolved("-type=a c3.lxd").contains(&third));
        assert!(resolved(&third).contains("c3.lxd") && resolved("-type=a nobody.lxd").contains("NXDOMAIN"));

        super::refused(
            lab,
            "network set br7 bridge.mode=fan ipv4.address= ipv6.address=",
            "overlaps that of network/fan0",
        );
        run(lab, "restart --force c2");
        assert_eq!(sh(lab, "c2", "cat /sys/class/net/eth0/mtu"), "1450", "the bridge was without a port");
        assert_eq!(lease(lab, "c2", "eth0"), second);
        let client = init_of(lab, "c2");

        run(lab, "network acl create closed");
        run(lab, "network set fan0 security.acls=closed");
        assert_eq!([fate(client, &server), fate(client, "10.93.0.1:80")], ["open", "rejected"]);
        assert_eq!(fate(client, "240.1.0.1:80"), "rejected");
        assert!(resolved("-type=a c3.lxd").contains(&third));

        run(lab, "delete --force c2 c3");
        run(lab, "network delete fan0");
        let left = one.shell("ip -brief link; nft list tables");
        assert!(!left.contains("fan0"), "{left}");
    });
}

#[test]
fn the_routes_of_a_fan_follow_members_that_join_and_leave() {
    with_three(|lab| {
        let members = lab.form_of(2);
        let routes = |number: usize| lab.nodes[number].shell("ip route show dev fan0-fan | cut -d ' ' -f 1 | xargs");
        let with_acl = "network_acls: [{name: all, ingress: [{action: allow}], egress: [{action: allow}]}]
networks: [{name: fan0, config: {bridge.mode: fan, security.acls: all}}]";
        lab.nodes[0].run_ok(&["apply", &lab.write("fan.yaml", with_acl)]);
        wait_for("a route to node2", TIMEOUT, || routes(0).trim() == "240.2.0.0/24");
        lab.nodes[2].run_ok(&["init", "--preseed", &members]);
        wait_for("a route to node3", TIMEOUT, || routes(0).trim() == "240.2.0.0/24 240.3.0.0/24");
        wait_for("the routes of node3", TIMEOUT, || routes(2).trim() == "240.1.0.0/24 240.2.0.0/24");
        serve(lab.nodes[0].pid(), "240.1.0.1:80");
        assert_eq!(call(lab.nodes[2].pid(), "240.1.0.1:80", "hi").expect("an answer"), "240.3.0.1 hi");
        lab.nodes[0].run_ok(&["cluster", "remove", "node2", "--yes"]);
        wait_for("the route of node2 to go", TIMEOUT, || routes(0).trim() == "240.3.0.0/24");
        assert!(!lab.nodes[0].shell("bridge fdb show dev fan0-fan").contains("10.93.0.2"));
    });
}

const SEGMENT: &str = "
networks:
- name: shared
  config: {ipv4.address: none, ipv6.address: none, tunnel.lan.protocol: vxlan, tunnel.lan.id: 7, tunnel.lan.interface: eth0}
";

#[test]
fn tunnels_join_bridges_into_one_segment() {
    with_members(3, |lab| {
        let one = &lab.nodes[0];
        one.run_ok(&["apply", &lab.write("segment.yaml", SEGMENT)]);
        for number in [2, 3] {
            run(lab, &format!("launch busybox c{number} --target node{number} --network shared"));
            sh(lab, &format!("c{number}"), &format!("busybox ip address add 10.78.0.{number}/24 dev eth0"));
        }
        serve(init_of(lab, "c3"), "10.78.0.3:80");
        let large = "x".repeat(100_000);
        assert!(call(init_of(lab, "c2"), "10.78.0.3:80", &large).expect("an answer").ends_with(&large));
        run(lab, "delete --force c2 c3");
        run(lab, "network delete shared");
        assert!(lab.nodes.iter().all(|node| !node.shell("ip -brief link").contains("shared")));
    });
}

#[test]
fn a_tunnel_leads_to_a_machine_outside_the_cluster() {
    with(&["10.93.0.1", "10.93.0.2"], |lab| {
        lab.nodes[0].start();
        lab.nodes[0].wait_ready();
        let [one, far] = lab.nodes.as_slice() else { panic!("two nodes") };
        far.shell(
            "ip link add far up type vxlan id 9 dstport 4789 remote 10.93.0.1; ip address add 10.78.0.2/24 dev far",
        );
        let keys = "ipv4.address=10.78.0.1/24 tunnel.far.protocol=vxlan tunnel.far.port=4789 tunnel.far.local=10.93.0.1 \
                    tunnel.far.remote=10.93.0.2";
        run(lab, &format!("network create br9 {keys}"));
        serve(one.pid(), "10.78.0.1:80");
        let ask = || far.shell("echo hi | busybox nc -w 2 10.78.0.1 80");
        assert!(!ask().contains("10.78.0.2"), "the ids differ");
        run(lab, "network set br9 tunnel.far.id=9");
        wait_for("an answer", TIMEOUT, || ask().contains("10.78.0.2 hi"));
        run(lab, "network unset br9 tunnel.far.protocol");
        assert!(!one.shell("ip -brief link").contains("br9-far"));
    });
}
