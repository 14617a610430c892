//! OVN networks, with their peers, forwards and load balancers. The databases of OVN are real, and no packet is sent.

use serde_json::json;

use crate::server::{Server, assert_has, with};

const DATABASE: &str = "mkdir -p /run/ovn /run/openvswitch; cd /run/ovn
database() {
    ovsdb-tool create $1.db /usr/share/$2.ovsschema
    name=$1; shift 2
    ovsdb-server $name.db --detach --no-chdir --unixctl=/run/ovn/$name.ctl \"$@\" >/dev/null 2>&1
}
";

const CENTRAL: &str = "database nb ovn/ovn-nb --remote=ptcp:6641
database sb ovn/ovn-sb --remote=ptcp:6642
ovn-northd --detach --ovnnb-db=tcp:10.86.0.1:6641 --ovnsb-db=tcp:10.86.0.1:6642 >/dev/null 2>&1";

/// Open vSwitch without its module of the kernel. Incus waits for an interface that the module would make.
const CHASSIS: &str = "database ovs openvswitch/vswitch --remote=punix:/run/openvswitch/db.sock
ovs-vsctl --no-wait init -- set open_vswitch . external_ids:system-id=node$MEMBER external_ids:ovn-remote=tcp:10.86.0.1:6642
ovs-vsctl --no-wait set open_vswitch . external_ids:ovn-encap-ip=10.86.0.$MEMBER
ovs-vswitchd --detach --enable-dummy=override >/dev/null 2>&1
ovs-vsctl add-br br-int
ip link add incusovn1 type bridge";

const MANIFEST: &str = "\
config: {network.ovn.northbound_connection: 'tcp:10.86.0.1:6641'}
networks:
- name: overlay
  type: ovn
  config: {network: uplink, ipv4.address: 10.8.0.1/24, ipv4.nat: true, ipv6.address: none, security.acls: web}
- {name: bare, type: ovn}
- name: uplink
  config:
    ipv4.address: 10.9.0.1/24
    ipv4.dhcp.ranges: 10.9.0.10-10.9.0.19
    ipv4.ovn.ranges: 10.9.0.20-10.9.0.29
    ipv4.routes: 192.0.2.0/24
    ipv6.address: none
network_peers: [{network: overlay, name: to-bare, target_network: bare}, {network: bare, name: back, target_network: overlay}]
network_acls: [{name: web, ingress: [{action: allow, protocol: tcp, destination_port: 80}]}]
network_forwards: [{network: overlay, name: 192.0.2.1, ports: [{protocol: tcp, listen_port: 22, target_address: 10.8.0.2}]}]
";

const LOAD_BALANCER: &str = "\
network_load_balancers:
- network: overlay
  name: 192.0.2.2
  backends: [{name: a, target_address: 10.8.0.2}, {name: b, target_address: 10.8.0.3, target_port: 8080}]
  ports: [{protocol: tcp, listen_port: 80, target_backend: [a, b]}]
";

fn logical(server: &Server, command: &str) -> String {
    server.sh(&format!("ovn-nbctl --db tcp:10.86.0.1:6641 {command}"))
}

#[test]
#[ignore = "needs OVN: make test-remote"]
fn an_ovn_network_is_created_changed_exported_and_pruned() {
    with(|server| {
        server.beside_daemon(1, &format!("{DATABASE}{CENTRAL}"));
        (1..=server.members()).for_each(|member| server.beside_daemon(member, &format!("{DATABASE}{CHASSIS}")));
        let (manifest, owned) =
            (format!("{MANIFEST}{}", if server.is_incus { LOAD_BALANCER } else { "" }), "--source site --prune");
        server.apply(&manifest, owned);
        assert_has(&logical(server, "lb-list"), &["192.0.2.1:22"]);
        assert_eq!(server.get("/1.0/networks/overlay/peers/to-bare")["status"], "Created");
        assert_has(&server.seedbed(0, "drift"), &["No drift"]);
        server.seedbed(0, "export --with-sources > all.yaml");
        server.seedbed(0, "plan all.yaml --source site");

        server.apply(
            &manifest
                .replace("port: 22", "port: 2222")
                .replace("8080", "8081")
                .replace("acls: web", "acls: web, dns.domain: site"),
            owned,
        );
        assert_eq!(server.get("/1.0/networks/overlay")["config"]["dns.domain"], json!("site"));
        assert_has(
            &logical(server, "lb-list"),
            &["192.0.2.1:2222", if server.is_incus { "10.8.0.3:8081" } else { "" }],
        );

        server.apply(MANIFEST.lines().next().expect("a line"), owned);
        assert!(!server.has("/1.0/networks/uplink"));
        assert_eq!(logical(server, "lr-list"), "");
    });
}
