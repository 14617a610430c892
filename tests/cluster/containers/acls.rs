//! Network ACLs on bridges, with real packets.

use std::io::ErrorKind;
use std::net::TcpStream;
use std::time::Duration;

use super::{call, in_network, init_of, lease, refused, run, serve, sh, with_members};

/// What becomes of a connection: `open`, `rejected` or `dropped`.
pub fn fate(from: u32, to: &str) -> &'static str {
    match in_network(from, || TcpStream::connect_timeout(&to.parse().expect("an address"), Duration::from_secs(2))) {
        Ok(_) => "open",
        Err(error) if error.kind() == ErrorKind::TimedOut => "dropped",
        Err(_) => "rejected",
    }
}

#[test]
fn rules_filter_both_directions_and_are_in_force_when_the_command_returns() {
    with_members(3, |lab| {
        let [one, two, _] = lab.nodes.as_slice() else { panic!("three nodes") };
        run(lab, "network acl create web");
        run(lab, "network set br7 security.acls=web");
        run(lab, "launch busybox c1 --target node2");
        run(lab, "launch busybox c2 --target node2");
        let (address, _) = (lease(lab, "c1", "eth0"), lease(lab, "c2", "eth0"));
        assert!(sh(lab, "c2", "busybox nslookup -type=a c1.lxd").contains(&address), "DHCP and DNS need no rule");
        one.shell(&format!("ip route add {address} via 10.93.0.2"));
        let (inside, [http, ssh]) = (init_of(lab, "c1"), [80, 22].map(|port| format!("{address}:{port}")));
        for (pid, at) in [(inside, &*http), (inside, &ssh), (one.pid(), "10.93.0.1:80"), (two.pid(), "10.93.0.2:80")] {
            serve(pid, at);
        }
        let fates = || {
            let inbound = [fate(one.pid(), &http), fate(one.pid(), &ssh), fate(two.pid(), &http)];
            [&inbound[..], &[fate(inside, "10.93.0.1:80"), fate(inside, "10.93.0.2:80")]].concat().join(" ")
        };
        assert_eq!(fates(), "rejected rejected rejected rejected rejected");
        assert_eq!(fate(init_of(lab, "c2"), &ssh), "open", "neighbours are not filtered");

        run(lab, "network acl rule add web ingress action=allow protocol=tcp destination_port=20-90,80 state=logged");
        run(lab, "network acl rule add web egress action=allow destination=10.93.0.1,10.93.0.0-10.93.0.1,fd00::/8");
        assert_eq!(fates(), "open open open open rejected");
        assert_eq!(call(one.pid(), &http, "hello").expect("replies pass"), "10.93.0.1 hello");
        run(lab, "network acl rule add web ingress action=drop protocol=tcp source=10.93.0.0/24 destination_port=22");
        run(lab, "network acl rule add web ingress action=reject protocol=icmp4 icmp_type=8 icmp_code=0");
        run(lab, "network acl rule add web ingress action=reject state=disabled");
        run(lab, "network set br7 security.acls.default.egress.action=allow");
        assert_eq!(fates(), "open dropped open open open", "drop wins over an earlier allow");

        let closed = "network_acls: [{name: web, ingress: [{action: allow, protocol: tcp, destination_port: 22}]}]";
        one.run_ok(&["apply", &lab.write("acl.yaml", closed)]);
        assert_eq!(fates(), "rejected open rejected open open");
        refused(lab, "network acl delete web", "in use");
        refused(lab, "network acl rule add web ingress action=allow source=other", "no names");
        refused(lab, "network set br7 security.acls=web,missing", "not found");

        run(lab, "network unset br7 security.acls");
        assert_eq!(fates(), "open open open open open");
        assert!(!two.shell("nft list tables").contains("acl"));
        run(lab, "network acl delete web");
        run(lab, "delete --force c1 c2");
    });
}

#[test]
fn lxds_client_edits_and_renames_an_acl() {
    with_members(1, |lab| {
        refused(lab, "network acl create 192.168.1.1", "cannot name a network ACL");
        run(lab, "network acl create web user.a=1");
        run(lab, "network acl rule add web ingress action=allow protocol=tcp destination_port=22");
        refused(lab, "network acl rule add web ingress action=allow protocol=tcp destination_port=22", "repeats");
        run(lab, "network acl rename web ssh");
        let shown = || lab.nodes[0].get("/1.0/network-acls/ssh").expect("the ACL");
        assert_eq!(shown()["ingress"][0]["destination_port"], "22");
        let patch = serde_json::json!({"config": {"user.b": "2"}});
        assert_eq!(lab.nodes[0].request("PATCH", "/1.0/network-acls/ssh", Some(&patch)).0, 200);
        let wanted = serde_json::json!([{"user.a": "1", "user.b": "2"}, []]);
        assert_eq!(serde_json::json!([shown()["config"], shown()["ingress"]]), wanted, "as in LXD");
    });
}

#[test]
fn a_change_does_not_wait_for_a_member_that_has_died() {
    with_members(3, |lab| {
        run(lab, "network acl create web");
        run(lab, "network set br7 security.acls=web");
        let dying = if lab.leader() == 2 { 1 } else { 2 };
        lab.nodes[dying].kill9();
        run(lab, "network acl rule add web ingress action=allow protocol=tcp destination_port=4321");
        assert!(lab.nodes[0].shell("nft list ruleset").contains("4321"));
    });
}
