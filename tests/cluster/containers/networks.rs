//! Networks, as containers see them.

use super::{TIMEOUT, call, init_of, lease, refused, run, serve, sh, with_members};
use crate::lab::wait_for;

/// incus#1265, lxd#7397, lxd#3721: an old lease won over a static address, and a copy took that of its original.
#[test]
fn leases_and_names_follow_the_keys_of_a_device_and_go_with_it() {
    with_members(1, |lab| {
        let node = &lab.nodes[0];
        let kept = || {
            node.shell(&format!(
                "cd {}/networks/br7; cat *.leases; ls *.hosts /sys/class/net",
                node.state_dir.display()
            ))
        };
        let resolved = |name: &str| sh(lab, "c2", &format!("busybox nslookup -type=a {name}.lxd; true"));
        let before = kept();
        run(lab, "launch busybox c1");
        run(lab, "launch busybox c2");
        let first = lease(lab, "c1", "eth0");
        run(lab, "stop c1");
        run(lab, &format!("config device override c2 eth0 ipv4.address={first}"));
        assert_eq!(lease(lab, "c2", "eth0"), first, "the lease of c1 does not stand in the way");
        run(lab, "config device set c2 eth0 ipv4.address=10.77.0.50");
        assert_eq!(lease(lab, "c2", "eth0"), "10.77.0.50", "nor does its own");
        run(lab, "start c1");
        let second = lease(lab, "c1", "eth0");
        assert!(resolved("c1").contains(&format!("Address: {second}")), "{}", resolved("c1"));
        refused(lab, "config device override c1 eth0 ipv4.address=10.77.0.50", "the address of the container `c2`");
        run(lab, "stop c1");
        run(lab, "delete c1");
        wait_for("its name to go", TIMEOUT, || resolved("c1").contains("NXDOMAIN"));
        run(lab, "snapshot c2 s");
        refused(lab, "copy c2/s c3", "the address of the container `c2`");
        assert_eq!(lease(lab, "c2", "eth0"), "10.77.0.50");
        run(lab, &format!("delete --force {}", run(lab, "list --format csv --columns n").replace('\n', " ")));
        wait_for("nothing to be left", TIMEOUT, || kept() == before);
    });
}

/// One segment over two members. Their bridges have no addresses, which would be the same.
const SHARED: &str = "
networks:
- name: shared
  config: {ipv4.address: none, ipv6.address: none}
  members:
    node2: {bridge.external_interfaces: cable}
    node3: {bridge.external_interfaces: cable}
";

#[test]
fn containers_reach_other_machines_by_nat_and_each_other_through_external_interfaces() {
    with_members(3, |lab| {
        let [one, two, three] = lab.nodes.as_slice() else { panic!("three nodes") };
        assert_eq!(two.shell(&format!("ip link add cable type veth peer name cable netns {}", three.pid())), "");
        one.run_ok(&["apply", &lab.write("shared.yaml", SHARED)]);
        run(lab, "network set br7 ipv4.nat=true");
        for number in [2, 3] {
            run(lab, &format!("launch busybox c{number} --target node{number}"));
            run(lab, &format!("network attach shared c{number} eth1 eth1"));
            sh(lab, &format!("c{number}"), &format!("busybox ip address add 10.78.0.{number}/24 dev eth1"));
        }
        lease(lab, "c2", "eth0");
        serve(one.pid(), "10.93.0.1:80");
        serve(init_of(lab, "c3"), "10.78.0.3:80");
        let client = init_of(lab, "c2");
        assert_eq!(
            call(client, "10.93.0.1:80", "hi").expect("an answer"),
            "10.93.0.2 hi",
            "it hides behind its member"
        );
        assert_eq!(call(client, "10.78.0.3:80", "hi").expect("an answer"), "10.78.0.2 hi");
    });
}

#[test]
fn running_containers_are_attached_again_to_a_bridge_that_was_removed() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1");
        let server = format!("{}:80", lease(lab, "c1", "eth0"));
        serve(init_of(lab, "c1"), &server);
        let node = &lab.nodes[0];
        node.shell("ip link delete br7");
        wait_for("its port", TIMEOUT, || node.shell("ip link show master br7").contains("veth"));
        assert_eq!(call(node.pid(), &server, "hi").expect("an answer"), "10.77.0.1 hi");
        run(lab, "delete --force c1");
    });
}
