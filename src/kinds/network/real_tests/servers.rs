//! The services of bridges for their clients: addresses, names, and a server that keeps running when its
//! reconfiguration fails.

use std::fs;
use std::net::UdpSocket;
use std::time::Duration;

use super::*;
use seedbed_host::{Mac, Reservation, ServiceState};

#[test]
fn both_families_with_routes_and_a_server_that_answers() {
    on_a_machine(|machine| async move {
        let pairs = [
            ("ipv4.address", "10.213.7.1/24"),
            ("ipv4.routes", "192.0.2.0/24"),
            ("ipv6.address", "fd42:213:7::1/64"),
            ("ipv6.nat", "true"),
            ("ipv6.routes", "2001:db8:7::/64"),
            ("raw.dnsmasq", "host-record=here.lxd,10.213.7.9\n"),
        ];
        machine.steps(&pairs).await;
        assert_eq!(machine.steps(&pairs).await, [""; 0]);
        assert_eq!(fs::read_to_string("/proc/sys/net/ipv6/conf/all/forwarding").expect("a setting"), "1\n");
        let facts = machine.facts().await;
        assert_eq!((facts.addresses.len(), facts.routes.len(), facts.ipv6), (2, 2, true), "{facts:?}");
        assert!(run("ip", &["route"]).contains("192.0.2.0/24 dev br0 proto 183 scope link"));
        run("ip", &["link", "set", "lo", "up"]);
        for (name, address) in [("_gateway.lxd", [10, 213, 7, 1]), ("here.lxd", [10, 213, 7, 9])] {
            assert_eq!(resolve("10.213.7.1:53", name), address, "{name}");
        }

        machine.steps(&pairs[..1].iter().chain(&NONE[1..]).copied().collect::<Vec<_>>()).await;
        let facts = machine.facts().await;
        assert_eq!((facts.addresses.len(), facts.routes.len(), facts.ipv6), (1, 0, false), "{facts:?}");
        machine.steps(NONE).await;
        assert_eq!(run("nft", &["list", "ruleset"]), "");
        machine.remove().await;
    });
}

#[test]
fn a_server_that_cannot_listen_says_why_and_is_tried_again() {
    on_a_machine(|machine| async move {
        let other = UdpSocket::bind("0.0.0.0:53").expect("a free port");
        let ActOutcome::Failed(error) = machine.converge(&work(NAT, Intent::Present)).await else {
            panic!("the port is taken");
        };
        assert!(error.to_string().contains("Address already in use; another DNS or DHCP server"), "{error}");
        drop(other);
        assert_eq!(machine.steps(NAT).await, ["start the DHCP and DNS server"]);
        machine.remove().await;
    });
}

#[test]
fn a_setting_that_the_server_does_not_take_leaves_the_one_that_runs_alone() {
    on_a_machine(|machine| async move {
        machine.steps(NAT).await;
        let server = machine.server();
        let other = [("ipv4.address", "10.213.8.1/24"), ("ipv6.address", "none"), ("raw.dnsmasq", "domain=x\nno-such")];
        let wanted = work(&other, Intent::Present);
        let rejected = NetworkActuator
            .preflight(&machine.member(), &wanted.local, None)
            .await
            .expect("a judgement")
            .expect("it is wrong");
        assert_eq!(rejected.to_string(), "raw.dnsmasq was rejected: dnsmasq: bad option `no-such` (line 2)");
        let ActOutcome::Failed(error) = machine.converge(&wanted).await else { panic!("the setting is wrong") };
        assert_eq!((error.reason, error.lasting), ("SettingRefused", Lasting::UntilMended), "{error}");
        // Neither the addresses nor the server were changed.
        assert_eq!(machine.steps(NAT).await, [""; 0]);
        assert_eq!(machine.server(), server);
        assert_eq!(
            NetworkActuator
                .preflight(&machine.member(), &work(NAT, Intent::Present).local, None)
                .await
                .expect("a judgement"),
            None
        );
        machine.remove().await;
    });
}

#[test]
fn a_server_that_cannot_start_otherwise_goes_on_as_it_was() {
    on_a_machine(|machine| async move {
        let without_names = [NAT, &[("dns.mode", "none")]].concat();
        machine.steps(&without_names).await;
        let other = UdpSocket::bind("0.0.0.0:53").expect("a free port");
        let ActOutcome::Failed(error) = machine.converge(&work(NAT, Intent::Present)).await else {
            panic!("the port is taken");
        };
        assert_eq!(error.reason, "ServiceFailed", "{error}");
        assert!(!has_ended(&machine.server()), "addresses are given out as before");
        assert_eq!(machine.steps(&without_names).await, ["load the packet rules"]);
        drop(other);
        assert_eq!(machine.steps(NAT).await, ["load the packet rules", "start the DHCP and DNS server"]);
        machine.remove().await;
    });
}

#[test]
fn clients_get_addresses_and_leases_are_listed() {
    on_a_machine(|machine| async move {
        run("ip", &["link", "add", "eth1", "type", "veth", "peer", "name", "far1"]);
        let pairs =
            [NAT, &[("bridge.external_interfaces", "eth1"), ("ipv4.dhcp.ranges", "10.213.7.40-10.213.7.40")]].concat();
        machine.steps(&pairs).await;
        let far = Namespace::create();
        run("ip", &["link", "set", "far1", "netns", far.name()]);
        run("ip", &["-n", far.name(), "link", "set", "far1", "up"]);
        run("ip", &["-n", far.name(), "route", "add", "255.255.255.255", "dev", "far1"]);
        let offered = std::thread::scope(|scope| {
            let desired = || {
                enter(&far);
                discover([0x00, 0x16, 0x3e, 1, 2, 3], "guest")
            };
            scope.spawn(desired).join().expect("the client ends")
        });
        assert_eq!(offered, [10, 213, 7, 40]);
        let leases = machine.host.network.leases("br0").await.expect("leases");
        let shown: Vec<String> =
            leases.iter().map(|lease| format!("{} {} {}", lease.hostname, lease.hwaddr, lease.address)).collect();
        assert_eq!(shown, ["guest 00:16:3e:01:02:03 10.213.7.40"]);
        machine.remove().await;
    });
}

#[test]
fn a_container_gets_the_address_and_the_name_that_are_kept_for_it() {
    on_a_machine(|machine| async move {
        // The server is not root.
        run("chmod", &["711", &machine.state.path().to_string_lossy()]);
        run("ip", &["link", "set", "lo", "up"]);
        run("ip", &["link", "add", "eth1", "type", "veth", "peer", "name", "far1"]);
        machine.steps(&[NAT, &[("bridge.external_interfaces", "eth1")]].concat()).await;
        let far = Namespace::create();
        run("ip", &["link", "set", "far1", "netns", far.name()]);
        run("ip", &["-n", far.name(), "link", "set", "far1", "up"]);
        run("ip", &["-n", far.name(), "route", "add", "255.255.255.255", "dev", "far1"]);
        let hwaddr = [0x00, 0x16, 0x3e, 1, 2, 3];
        let kept = Reservation {
            bridge: "br0".to_owned(),
            hwaddr: Mac(hwaddr),
            hostname: "web1".to_owned(),
            ipv4: Some([10, 213, 7, 77].into()),
            ipv6: None,
        };
        let network = &machine.host.network;
        network.reserve("web1", std::slice::from_ref(&kept)).await.expect("reserved");
        let offered = std::thread::scope(|scope| {
            let desired = || {
                enter(&far);
                discover(hwaddr, "guest")
            };
            scope.spawn(desired).join().expect("the client ends")
        });
        assert_eq!(offered, [10, 213, 7, 77]);
        assert_eq!(resolve("10.213.7.1:53", "web1.lxd"), offered, "whatever it calls itself");
        network.reserve("web1", &[]).await.expect("released");
        assert_eq!(network.reserved("web1", &[]).await.expect("looked"), ServiceState::Absent);
        machine.remove().await;
    });
}

/// A machine on which no program is installed.
struct NoPrograms;

impl linux::Runner for NoPrograms {
    fn run(&self, mut command: linux::ToolCommand) -> linux::RunFuture<'_> {
        command.program = "missing-program";
        linux::Tools.run(command)
    }
}

#[test]
fn a_missing_program_is_named_and_the_bridge_stands_all_the_same() {
    on_a_machine(|mut machine| async move {
        machine.host = linux::host_with(machine.state.path(), std::sync::Arc::new(NoPrograms));
        assert_eq!(machine.reason(NAT).await, "MissingTool");
        assert!(machine.link("br0").await.expect("it stands").up);
        machine.restart();
        assert_eq!(machine.steps(NAT).await, ["load the packet rules", "start the DHCP and DNS server"]);
        machine.remove().await;
    });
}

/// Resolves the IPv4 address of a name.
fn resolve(server: &str, name: &str) -> [u8; 4] {
    let socket = UdpSocket::bind("0.0.0.0:0").expect("a socket");
    socket.set_read_timeout(Some(Duration::from_secs(5))).expect("a limit");
    let mut question = vec![0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in name.split('.') {
        question.push(u8::try_from(label.len()).expect("a short label"));
        question.extend(label.as_bytes());
    }
    question.extend([0, 0, 1, 0, 1]);
    socket.send_to(&question, server).expect("it is sent");
    let mut answer = [0; 512];
    let length = socket.recv(&mut answer).expect("an answer");
    answer[length - 4..length].try_into().expect("four bytes")
}

/// Requests an address with rapid commit, and returns the one that was offered.
fn discover(mac: [u8; 6], name: &str) -> [u8; 4] {
    let socket = UdpSocket::bind("0.0.0.0:68").expect("a socket");
    socket.set_broadcast(true).expect("broadcasts");
    socket.set_read_timeout(Some(Duration::from_secs(10))).expect("a limit");
    let mut packet = vec![0; 240];
    packet[..4].copy_from_slice(&[1, 1, 6, 0]);
    packet[4..8].copy_from_slice(&[1, 2, 3, 4]);
    packet[10] = 0x80;
    packet[28..34].copy_from_slice(&mac);
    packet[236..240].copy_from_slice(&[99, 130, 83, 99]);
    packet.extend([53, 1, 1, 80, 0, 12, u8::try_from(name.len()).expect("a short name")]);
    packet.extend(name.as_bytes());
    packet.push(255);
    socket.send_to(&packet, "255.255.255.255:67").expect("it is sent");
    let mut answer = [0; 1500];
    socket.recv(&mut answer).expect("an answer");
    answer[16..20].try_into().expect("four bytes")
}
