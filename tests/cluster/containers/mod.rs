//! Real containers on real members: their devices, their networks, and what they survive.

mod acls;
mod convergence;
mod failures;
mod forwards;
mod guest_api;
mod halt;
mod host_devices;
mod hostile;
mod hotplug;
mod interfaces;
mod low_level;
mod networks;
mod overlays;
mod proxies;
mod schedule;
mod service;
mod survival;
mod tolerance;

use std::fs::File;
use std::io::{self, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::fd::AsFd;
use std::time::Duration;

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::instances::{equip, furnish, lacking};
use crate::lab::{Lab, with};
use crate::lxc::{lxc, ok};
use seedbed_test_support::skip;

/// Nothing here takes as long, however busy the machine is.
const TIMEOUT: Duration = Duration::from_secs(45);

/// What udhcpc runs when it has an address.
const LEASE: &str = r#"#!/bin/sh
[ "$1" = bound ] || exit 0
busybox ip address flush dev "$interface"
busybox ip address add "$ip/$mask" dev "$interface"
busybox ip route add default via "$router"
echo "nameserver $dns" > /etc/resolv.conf
"#;

/// Runs a test with a single server or a cluster of three, which has the image `busybox`.
fn with_members(count: usize, test: impl FnOnce(&mut Lab)) {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3"][..count], |lab| {
        // The DHCP server is not root, and a scratch directory is closed to others.
        lab.nodes[0].shell(&format!("chmod 711 {}", lab.dir.path().display()));
        lab.start_all();
        let image = if count == 1 { equip(lab) } else { furnish(lab) };
        run(lab, &format!("image import {image} --alias busybox"));
        test(lab);
    });
}

/// What LXD's client says on the first member. It must succeed.
fn run(lab: &Lab, line: &str) -> String {
    ok(lab, &lab.nodes[0], line).trim_end_matches("exit 0\n").trim().to_owned()
}

/// It must fail, for this reason.
#[track_caller]
fn refused(lab: &Lab, line: &str, reason: &str) {
    let said = lxc(lab, &lab.nodes[0], line);
    assert!(!said.ends_with("exit 0\n") && said.contains(reason), "lxc {line}\n{said}");
}

/// What a script says in a container.
fn sh(lab: &Lab, name: &str, script: &str) -> String {
    run(lab, &format!("exec {name} -- sh -c '{script}'"))
}

/// The first process of a running container.
fn init_of(lab: &Lab, name: &str) -> u32 {
    let state = lab.nodes[0].get(&format!("/1.0/instances/{name}/state")).expect("its state");
    state["pid"].as_u64().and_then(|pid| pid.try_into().ok()).filter(|pid| *pid > 0).expect("it runs")
}

/// Lets a container ask for an address, and returns it.
fn lease(lab: &Lab, name: &str, interface: &str) -> String {
    run(lab, &format!("file push {} {name}/bin/lease --mode 755", lab.write("lease", LEASE)));
    let said = sh(lab, name, &format!("busybox udhcpc -i {interface} -t 30 -T 1 -n -q -s /bin/lease"));
    said.split_once("lease of ").and_then(|(_, rest)| rest.split(' ').next()).expect(&said).to_owned()
}

/// Opens sockets in the network of a process. They stay there, whoever uses them.
fn in_network<T: Send>(pid: u32, open: impl FnOnce() -> T + Send) -> T {
    let network = File::open(format!("/proc/{pid}/ns/net")).expect("it runs");
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network)).expect("entered");
            open()
        });
        thread.join().expect("opened")
    })
}

/// A server that tells each client its address and all that it has sent, once that has ended.
fn serve(pid: u32, at: &str) {
    let listener = in_network(pid, || TcpListener::bind(at)).expect(at);
    std::thread::spawn(move || {
        while let Ok((mut client, from)) = listener.accept() {
            let heard = io::read_to_string(&client).unwrap_or_default();
            let _it_may_be_gone = write!(client, "{} {heard}", from.ip());
        }
    });
}

/// What such a server answers to a client in the network of a process.
fn call(pid: u32, to: &str, text: &str) -> io::Result<String> {
    let mut server = in_network(pid, || TcpStream::connect_timeout(&to.parse().expect("an address"), TIMEOUT))?;
    server.set_read_timeout(Some(TIMEOUT))?;
    server.write_all(text.as_bytes())?;
    server.shutdown(Shutdown::Write)?;
    io::read_to_string(server)
}
