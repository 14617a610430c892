//! Proxy devices.

use std::io::{self, Write};
use std::net::{Shutdown, TcpListener, UdpSocket};
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixStream;

use super::{TIMEOUT, call, in_network, init_of, lease, refused, run, serve, sh, with_members};
use crate::lab::{Lab, wait_for};

fn add(lab: &Lab, name: &str, keys: &str) {
    run(lab, &format!("config device add c1 {name} proxy {keys}"));
}

/// The process of a device of `c1` on the first member.
fn process_of(lab: &Lab, device: &str) -> u64 {
    let all = std::fs::read(lab.nodes[0].state_dir.join("containers/c1/proxies.json")).expect("a record");
    serde_json::from_slice::<serde_json::Value>(&all).expect("JSON")[device]["pid"].as_u64().expect("a number")
}

#[test]
fn proxies_lead_tcp_udp_and_unix_sockets_into_a_container_and_out_of_it() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1");
        let (host, inside) = (lab.nodes[0].pid(), init_of(lab, "c1"));
        serve(inside, "127.0.0.1:80");
        add(lab, "web", "listen=tcp:0.0.0.0:8080-8081 connect=tcp:127.0.0.1:80");
        let much = "x".repeat(1 << 20);
        assert!(call(host, "10.93.0.1:8081", &much).expect("an answer") == format!("127.0.0.1 {much}"));
        run(lab, "config device set c1 web proxy_protocol=true");
        let told = call(host, "10.93.0.1:8080", "hi").expect("an answer");
        assert!(told.contains(" PROXY TCP4 10.93.0.1 10.93.0.1 ") && told.ends_with(" 8080\r\nhi"), "{told}");

        // From a socket of the machine through two of the container back to the machine.
        serve(host, "127.0.0.1:5432");
        let door = lab.dir.path().join("door");
        add(lab, "out", "bind=instance listen=unix:/run/db connect=tcp:127.0.0.1:5432 uid=7 gid=8 mode=0600");
        add(lab, "in", "listen=unix:@between connect=unix:/run/db security.uid=7");
        add(lab, "back", "bind=instance listen=tcp:127.0.0.1:99 connect=unix:@between");
        add(lab, "door", &format!("listen=unix:{} connect=tcp:127.0.0.1:99 gid=9 mode=0660", door.display()));
        let mut client = UnixStream::connect(&door).expect("it listens");
        client.write_all(b"hi").and_then(|()| client.shutdown(Shutdown::Write)).expect("sent");
        assert_eq!(io::read_to_string(client).expect("an answer"), "127.0.0.1 hi");
        assert_eq!(sh(lab, "c1", "busybox stat -c %u:%g:%a /run/db"), "7:8:600");
        assert_eq!(door.metadata().map(|it| (it.gid(), it.mode() & 0o777)).expect("a socket"), (9, 0o660));
        for device in ["web", "out", "in", "door"] {
            let status = std::fs::read_to_string(format!("/proc/{}/status", process_of(lab, device))).expect("it runs");
            assert!(!status.contains("Uid:\t0"), "{device} is not the machine's root: {status}");
        }
        run(lab, "config device set c1 in security.uid=6");
        assert_eq!(call(inside, "127.0.0.1:99", "hi").unwrap_or_default(), "", "this user may not connect");
        run(lab, "config device remove c1 door");
        assert!(!door.exists());

        add(lab, "dns", "listen=udp:127.0.0.1:5300,5301 connect=udp:127.0.0.1:52-53");
        let sockets = [(inside, 53), (host, 0), (host, 0)].map(|(pid, port)| {
            let socket = in_network(pid, || UdpSocket::bind(("127.0.0.1", port))).expect("a socket");
            socket.set_read_timeout(Some(TIMEOUT)).expect("set");
            socket
        });
        let ([server, clients @ ..], mut byte) = (&sockets, [0]);
        for (client, number) in clients.iter().zip(1..) {
            client.send_to(&[number], "127.0.0.1:5301").expect("sent");
        }
        for (client, number) in clients.iter().zip(1..) {
            let (_, from) = server.recv_from(&mut byte).expect("a question");
            server.send_to(&[byte[0] + 10], from).and_then(|_| client.recv(&mut byte)).expect("an answer");
            assert_eq!(byte, [number + 10]);
        }
        refused(lab, "config device set c1 dns connect=tcp:127.0.0.1:53", "udp on one side only");
    });
}

/// lxd#7687, lxd#7751, lxd#6112, incus#2483: proxies that stayed after a stop, kept their port, or were not found again.
#[test]
fn a_proxy_outlives_the_daemon_and_never_its_container() {
    with_members(1, |lab| {
        let (at, keys) = ("127.0.0.1:8080", "listen=tcp:127.0.0.1:8080 connect=tcp:127.0.0.1:80");
        let mut neighbour = lab.nodes[0].spawn_program(&["sleep", "1000"]);
        let host = neighbour.id();
        let answers = || call(host, at, "hi").is_ok_and(|answer| answer == "127.0.0.1 hi");
        let take_port = || in_network(host, || TcpListener::bind(at));
        run(lab, "launch busybox c1");
        let taken = take_port().expect("it is free");
        refused(lab, &format!("config device add c1 web proxy {keys}"), "127.0.0.1:8080: Address already in use");
        run(lab, "stop c1");
        drop(taken);
        run(lab, "start c1");
        serve(init_of(lab, "c1"), "127.0.0.1:80");
        let first = process_of(lab, "web");
        lab.nodes[0].kill9();
        assert!(answers(), "without a daemon");
        lab.nodes[0].start();
        lab.nodes[0].wait_ready();
        let own = lab.nodes[0].state_dir.join("unix.socket");
        let thief = format!("config device add c1 thief proxy listen=unix:{} connect=unix:/x", own.display());
        refused(lab, &thief, "Address already in use");
        run(lab, "config device remove c1 thief");
        assert_eq!(process_of(lab, "web"), first, "it was found again");
        lab.nodes[0].shell(&format!("kill -9 {first}"));
        wait_for("another process", TIMEOUT, || process_of(lab, "web") != first && answers());
        run(lab, "stop c1");
        drop(take_port().expect("it is free at once"));
        run(lab, "start c1");
        let init = init_of(lab, "c1");
        lab.nodes[0].kill9();
        assert!(take_port().is_err());
        lab.nodes[0].shell(&format!("kill -9 {init}"));
        wait_for("its end without a daemon", TIMEOUT, || take_port().is_ok());
        neighbour.kill().and_then(|()| neighbour.wait()).expect("ended");
    });
}

/// incus#3498, incus#3528: `nat` to an address from DHCP.
#[test]
fn a_proxy_with_nat_needs_a_static_address_and_shows_who_the_client_is() {
    with_members(3, |lab| {
        let keys = "nat=true listen=tcp:10.93.0.3:8080-8081 connect=tcp:0.0.0.0:79-80";
        let (other, own) = (&lab.nodes[1], &lab.nodes[2]);
        run(lab, "launch busybox c1 --target node3");
        refused(lab, &format!("config device add c1 web proxy {keys}"), "must be the `ipv4.address`");
        run(lab, "config device override c1 eth0 ipv4.address=10.77.0.50");
        lease(lab, "c1", "eth0");
        add(lab, "web", keys);
        serve(init_of(lab, "c1"), "10.77.0.50:80");
        assert_eq!(call(own.pid(), "10.93.0.3:8081", "hi").expect("an answer"), "10.93.0.3 hi");
        own.shell("nft flush ruleset");
        run(lab, "config set c1 user.look=again");
        assert_eq!(call(other.pid(), "10.93.0.3:8081", "hi").expect("an answer"), "10.93.0.2 hi");
        own.shell(&format!("kill -9 {}", init_of(lab, "c1")));
        wait_for("the rules to go with the container", TIMEOUT, || !own.shell("nft list ruleset").contains("dnat"));
    });
}
