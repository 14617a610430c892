//! Network forwards on bridges, with real packets.

use std::net::UdpSocket;

use super::acls::fate;
use super::{TIMEOUT, call, in_network, init_of, lease, refused, run, serve, with_members};

#[test]
fn ports_of_an_address_lead_to_containers_of_one_member() {
    with_members(3, |lab| {
        let [one, two, three] = lab.nodes.as_slice() else { panic!("three nodes") };
        run(lab, "launch busybox c1 --target node2");
        run(lab, "launch busybox c2 --target node2");
        let (first, second) = (lease(lab, "c1", "eth0"), lease(lab, "c2", "eth0"));
        let (c1, c2) = (init_of(lab, "c1"), init_of(lab, "c2"));
        for (pid, at) in [(c1, "0.0.0.0:80"), (c1, "0.0.0.0:81"), (c2, "0.0.0.0:25")] {
            serve(pid, at);
        }
        one.shell("ip route add 192.0.2.0/24 via 10.93.0.2");
        two.shell("ip route add 192.0.2.0/24 dev eth0");
        run(lab, &format!("network forward create br7 192.0.2.9 target_address={second} --target node2"));
        for ports in ["tcp 8080,8090 {} 80", "tcp 1000-1001 {} 81,82", "tcp 81 {}", "udp 53 {} 5353"] {
            run(lab, &format!("network forward port add br7 192.0.2.9 {}", ports.replace("{}", &first)));
        }
        for port in [8080, 8090, 1000, 81, 25] {
            assert_eq!(
                call(one.pid(), &format!("192.0.2.9:{port}"), "hi").expect("an answer"),
                "10.93.0.1 hi",
                "{port}"
            );
        }
        assert_eq!([fate(one.pid(), "192.0.2.9:1001"), fate(one.pid(), "192.0.2.9:80")], ["rejected"; 2]);
        assert_eq!([two.pid(), c2, c1].map(|from| fate(from, "192.0.2.9:8080")), ["open"; 3]);
        two.shell("echo 0 > /proc/sys/net/bridge/bridge-nf-call-iptables");
        assert_eq!([c2, c1].map(|from| fate(from, "192.0.2.9:8080")), ["open"; 2], "without the bridge filter");
        let server = in_network(c1, || UdpSocket::bind("0.0.0.0:5353")).expect("a socket");
        in_network(one.pid(), || UdpSocket::bind("0.0.0.0:0")?.send_to(b"ping", "192.0.2.9:53")).expect("sent");
        server.set_read_timeout(Some(TIMEOUT)).expect("set");
        assert_eq!(server.recv(&mut [0; 9]).expect("a datagram"), 4);
        assert_eq!(run(lab, "network forward list br7 --format csv"), format!("192.0.2.9,,{second},4,node2"));
        assert!(!three.shell("nft list tables").contains("forward"));

        refused(lab, &format!("network forward port add br7 192.0.2.9 tcp 8000-8080 {first}"), "forwarded twice");
        refused(lab, "network forward port add br7 192.0.2.9 tcp 7 10.1.1.1", "not in the subnet");
        refused(lab, &format!("network forward create br7 10.93.0.1 target_address={first}"), "would cut node1 off");
        run(lab, "network forward delete br7 192.0.2.9");

        let manifest = format!(
            "network_forwards: [{{network: br7, name: 10.93.0.2, members: {{node2: {{}}}}, \
             ports: [{{protocol: tcp, listen_port: 443, target_address: {first}, target_port: 80}}]}}]"
        );
        let file = lab.write("forward.yaml", &manifest);
        one.run_ok(&["apply", &file]);
        assert_eq!(call(three.pid(), "10.93.0.2:443", "hi").expect("an answer"), "10.93.0.3 hi");
        one.run_ok(&["plan", &file]);
        refused(lab, &format!("network forward port add br7 10.93.0.2 udp 8472 {first}"), "would cut node2 off");
        run(lab, "network set br7 ipv4.address=10.78.0.1/24");
        let status = || String::from_utf8_lossy(&one.run(&["status"]).stdout).into_owned();
        crate::lab::wait_for("the dead target to be reported", TIMEOUT, || status().contains("not in the subnet"));
        run(lab, "network forward delete br7 10.93.0.2");
        assert!(!two.shell("nft list tables").contains("forward"));
        run(lab, "delete --force c1 c2");
    });
}
