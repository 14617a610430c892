//! Macvlan, physical and routed interfaces, with real packets.

use super::{TIMEOUT, call, init_of, refused, run, serve, sh, with_members};
use crate::lab::wait_for;

const LAN: &str = r#"networks: [{name: lan, type: macvlan, config: {mtu: 1400}, members: {"*": {parent: eth0}}}]"#;

#[test]
fn a_macvlan_interface_is_on_the_network_of_its_member() {
    with_members(3, |lab| {
        let one = &lab.nodes[0];
        one.run_ok(&["apply", &lab.write("lan.yaml", LAN)]);
        run(lab, "launch busybox c2 --target node2 --network lan");
        run(lab, "launch busybox c3 --target node3");
        run(lab, "config device add c3 eth0 nic nictype=macvlan parent=eth0 hwaddr=02:00:00:00:00:03");
        for _plugged_and_started in 0..2 {
            sh(lab, "c2", "busybox ip address add 10.93.0.102/24 dev eth0");
            sh(lab, "c3", "busybox ip address add 10.93.0.103/24 dev eth0");
            serve(init_of(lab, "c3"), "10.93.0.103:80");
            assert_eq!(call(init_of(lab, "c2"), "10.93.0.103:80", "hi").expect("an answer"), "10.93.0.102 hi");
            assert_eq!(sh(lab, "c3", "cat /sys/class/net/eth0/address"), "02:00:00:00:00:03");
            assert_eq!(sh(lab, "c2", "cat /sys/class/net/lo/flags"), "0x9", "the loopback interface is up");
            run(lab, "restart --force c2 c3");
        }
        let mtu = || sh(lab, "c2", "cat /sys/class/net/eth0/mtu; true");
        assert_eq!(mtu(), "1400");
        run(lab, "network set lan mtu=1300");
        wait_for("the MTU of the network", TIMEOUT, || mtu() == "1300");
        refused(lab, "network set lan mtu=9000", "has an MTU of 1500");
        refused(lab, "config device set c2 eth0 limits.max=1Mbit", "takes no `limits.max`");
        refused(lab, "config device set c3 eth0 parent=none0", "no interface `none0`");
        run(lab, "config device remove c3 eth0");
        super::lease(lab, "c3", "eth0");
        run(lab, "delete --force c2 c3");
    });
}

#[test]
fn a_physical_interface_comes_back_as_it_was() {
    with_members(1, |lab| {
        let node = &lab.nodes[0];
        node.shell("ip link add card up address 02:00:00:00:00:09 type veth peer name wall; ip link set wall up");
        node.shell("ip address add 192.0.2.1/24 dev wall");
        let card = || node.shell("cat /sys/class/net/card/address /sys/class/net/card/mtu /sys/class/net/card/flags");
        let before = card();
        run(lab, "launch busybox c1");
        refused(lab, "config device add c1 own nic nictype=physical parent=eth0", "has the address 10.93.0.1");
        run(lab, "config device set c1 own parent=card mtu=1300 hwaddr=02:00:00:00:00:01");
        sh(lab, "c1", "busybox ip address add 192.0.2.2/24 dev eth1");
        serve(init_of(lab, "c1"), "192.0.2.2:80");
        assert_eq!(call(node.pid(), "192.0.2.2:80", "hi").expect("an answer"), "192.0.2.1 hi");
        run(lab, "stop --force c1");
        assert_eq!(card(), before);

        run(lab, "start c1");
        sh(lab, "c1", "busybox ip link set eth1 down; busybox ip link set eth1 name mine");
        node.shell(&format!("kill -9 {}", init_of(lab, "c1")));
        wait_for("the interface of a container that has died", TIMEOUT, || card() == before);

        run(lab, "config device remove c1 own");
        run(lab, "network create cable --type physical parent=card");
        run(lab, "start c1");
        run(lab, "network attach cable c1 own");
        assert_eq!(sh(lab, "c1", "cat /sys/class/net/eth1/address"), "02:00:00:00:00:09");
        run(lab, "network set cable user.note=taken");
        node.run_ok(&["status"]);
        run(lab, "config device remove c1 own");
        assert_eq!(card(), before);
        run(lab, "delete --force c1");
    });
}

#[test]
fn a_routed_interface_has_its_addresses_on_the_network_of_its_member_and_no_others() {
    with_members(3, |lab| {
        let [one, two, _] = lab.nodes.as_slice() else { panic!("three nodes") };
        one.shell("ip address add fd93::1/64 dev eth0 nodad");
        two.shell("ip address add fd93::2/64 dev eth0 nodad");
        serve(one.pid(), "[::]:80");
        run(lab, "launch busybox c1 --target node2");
        let keys = "nictype=routed parent=eth0 ipv4.address=10.93.0.50 ipv6.address=fd93::50 ipv4.routes=192.0.2.0/24";
        run(lab, &format!("config device add c1 eth0 nic {keys}"));
        let source = |to: &str| call(init_of(lab, "c1"), to, "").expect(to);
        for _plugged_and_started in 0..2 {
            assert_eq!([source("10.93.0.1:80"), source("[fd93::1]:80")], ["::ffff:10.93.0.50 ", "fd93::50 "]);
            assert!(two.shell("ip route show 192.0.2.0/24").contains("via 10.93.0.50"));
            run(lab, "restart --force c1");
        }
        run(lab, "config device set c1 eth0 ipv4.address=10.93.0.51");
        assert_eq!(source("10.93.0.1:80"), "::ffff:10.93.0.51 ");

        run(lab, "launch busybox rival --target node2");
        refused(
            lab,
            "config device add rival eth0 nic nictype=routed parent=eth0 ipv4.address=10.93.0.51",
            "another instance",
        );
        run(lab, "delete --force rival");
        assert!(two.shell("ip neighbour show proxy").contains("10.93.0.51"));

        // The datagram from a forged address is sent first, and never arrives.
        let listener = super::in_network(one.pid(), || std::net::UdpSocket::bind("0.0.0.0:9")).expect("a socket");
        sh(lab, "c1", "busybox ip address add 10.93.0.77/32 dev eth0");
        for from in ["10.93.0.77:0", "10.93.0.51:0"] {
            let send = || std::net::UdpSocket::bind(from)?.send_to(b"x", "10.93.0.1:9");
            super::in_network(init_of(lab, "c1"), send).expect("sent");
        }
        listener.set_read_timeout(Some(TIMEOUT)).expect("set");
        assert_eq!(listener.recv_from(&mut [0]).expect("a datagram").1.ip().to_string(), "10.93.0.51");

        run(lab, "delete --force c1");
        assert_eq!(two.shell("ip neighbour show proxy; nft list tables | grep routed"), "");
    });
}
