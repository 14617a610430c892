//! Declared files, probes and the filters of interfaces, with real files and packets.

use std::io::Write as _;
use std::net::TcpListener;

use super::acls::fate;
use super::{in_network, init_of, lease, run, serve, sh, with_members};
use crate::interplay::{apply, submit};

#[test]
fn files_are_there_at_the_first_start_and_follow_no_link_out_of_the_instance() {
    with_members(1, |lab| {
        let site = |more: &str| {
            let init = r##"/sbin/init: {mode: "0755", content: "#!/bin/sh\ncat /etc/key >/seen\nexec sleep 999\n"}"##;
            let key = "/etc/key: {secret: hush, uid: 7, gid: 8}";
            format!("instances: [{{name: files1, image: busybox, state: running, files: {{{init}, {key}, {more}}}}}]")
        };
        apply(lab, &site(""), &[]);
        lab.until("lxc exec files1 -- cat /seen | grep hush");
        assert_eq!(sh(lab, "files1", "busybox stat -c %u:%g:%a /etc/key"), "7:8:600");

        let outside = lab.write("outside", "of the host");
        let dir = lab.dir.path().display();
        sh(lab, "files1", &format!("busybox ln -s {outside} /link; busybox mkdir -p {dir}; busybox ln -s {dir} /dir"));
        let reload = "on_change: [sh, -c, 'cat /link >>/reloads']";
        apply(lab, &site(&format!("/link: {{content: a, {reload}}}, /dir/outside: {{content: b, {reload}}}")), &[]);
        assert_eq!(sh(lab, "files1", &format!("cat /link {outside} /reloads")), "aba");
        assert_eq!(lab.sh(0, "cat outside", &[]), "of the host");
    });
}

#[test]
fn a_probe_reaches_the_instance_and_not_its_member() {
    with_members(1, |lab| {
        let check = "{http: {port: 8080}, interval: 1s, failures: 1, grace: 0s}";
        let site = format!("instances: [{{name: probed1, image: busybox, state: running, health: {check}}}]");
        let answer = |pid| {
            let listener = in_network(pid, || TcpListener::bind("0.0.0.0:8080")).expect("a port");
            std::thread::spawn(move || {
                for mut client in listener.incoming().flatten() {
                    let _it_may_be_gone =
                        (client.write_all(b"HTTP/1.0 200 OK\r\n\r\n"), std::io::read_to_string(client));
                }
            });
        };
        answer(lab.nodes[0].pid());
        submit(lab, (4, "apply"), &site, &["port 8080"]);
        answer(init_of(lab, "probed1"));
        lab.until("seedbed status");
    });
}

#[test]
fn the_acl_and_the_filters_of_an_interface_hold_between_neighbours() {
    with_members(1, |lab| {
        let site = |source: &str, filters: &str| {
            let instance = |name: &str, host: u8, keys: &str| {
                let nic = format!("{{type: nic, name: eth0, network: br7, ipv4.address: 10.77.0.{host}, {keys}}}");
                format!("- {{name: {name}, image: busybox, state: running, devices: {{eth0: {nic}}}}}\n")
            };
            let rule = format!("{{action: allow, protocol: tcp, source: {source}, destination_port: 5432}}");
            let all = [
                instance("acl-db", 10, "security.acls: db"),
                instance("acl-web", 11, ""),
                instance("acl-other", 12, filters),
            ];
            format!("network_acls: [{{name: db, ingress: [{rule}]}}]\ninstances:\n{}", all.concat())
        };
        apply(lab, &site("10.77.0.11", ""), &[]);
        let [db, web, other] =
            ["acl-db", "acl-web", "acl-other"].map(|name| (lease(lab, name, "eth0"), init_of(lab, name)).1);
        for (pid, at) in [(db, "10.77.0.10:5432"), (db, "10.77.0.10:22"), (web, "10.77.0.11:80")] {
            serve(pid, at);
        }
        let fates =
            [(web, "10.77.0.10:5432"), (web, "10.77.0.10:22"), (other, "10.77.0.10:5432"), (db, "10.77.0.11:80")];
        assert_eq!(fates.map(|(from, to)| fate(from, to)), ["open", "dropped", "dropped", "dropped"]);
        super::refused(lab, "network acl delete db", "in use");

        apply(lab, &site("10.77.0.12", "security.ipv4_filtering: true"), &[]);
        assert_eq!([fate(web, "10.77.0.10:5432"), fate(other, "10.77.0.10:5432")], ["dropped", "open"]);
        sh(lab, "acl-other", "busybox ip address flush dev eth0; busybox ip address add 10.77.0.99/24 dev eth0");
        assert_ne!(fate(other, "10.77.0.11:80"), "open");
        run(lab, "config device unset acl-other eth0 security.ipv4_filtering");
        crate::lab::wait_for("the unfiltered address", super::TIMEOUT, || fate(other, "10.77.0.11:80") == "open");

        run(lab, "delete --force acl-db acl-web acl-other");
        assert!(!lab.nodes[0].shell("nft list tables").contains("table bridge"));
    });
}
