//! The next apply continues after a failed join, and after `kill -9`.

use std::time::{Duration, Instant};

use super::{TOKEN, add_https, add_sockets, assert_formed, site};
use crate::server::{Server, assert_has, eventually, with_standalone};

/// Kills an apply when a server has got the certificate of the cluster, which is in the middle of its operation.
fn kill_at(servers: &Server, member: usize) {
    let (_apply, begun) = (servers.spawn_program("apply.log", "seedbed apply site.yaml --remote r1"), Instant::now());
    while !servers.path(&format!("node{member}/cluster.crt")).exists() {
        assert!(begun.elapsed() < Duration::from_secs(180), "{}", servers.read("apply.log"));
        std::thread::sleep(Duration::from_millis(1));
    }
}

#[test]
#[ignore = "waits for the locks of killed applies: make test-remote"]
fn an_apply_that_is_killed_in_the_bootstrap_and_in_a_join_is_continued() {
    with_standalone(3, |servers| {
        add_https(servers);
        servers.write("site.yaml", &site(3, "config: {core.https_address: ':8443'}"));
        kill_at(servers, 1);
        eventually("the bootstrap ends", || servers.has("/1.0/cluster/members/node1"));

        // Without the proof, it could be any server.
        let proof = servers.sh("lxc config get user.seedbed.bootstrap; lxc config set user.seedbed.bootstrap=other");
        let (code, shown) = servers.try_on(1, "seedbed plan site.yaml --remote r1");
        assert!(code == 4 && shown.contains("certificate"), "{shown}");
        servers.sh(&format!("lxc config set user.seedbed.bootstrap={proof}"));

        kill_at(servers, 2);
        servers.sh("seedbed apply site.yaml --remote r1; seedbed plan site.yaml --remote r1");
        assert_formed(servers);
        assert_eq!(servers.sh_on(2, "lxc config get core.https_address"), ":8443\n");
    });
}

#[test]
#[ignore = "forms another cluster: make test-remote"]
fn a_failed_join_leaves_no_access_and_can_be_corrected() {
    with_standalone(2, |servers| {
        add_sockets(servers);
        servers.apply(&site(1, ""), "");
        servers.write("site.yaml", &site(2, "").replace("/srv/bulk2", "/srv/missing").replace(".2:8443", ".2:9443"));
        let shown = servers.seedbed(1, "apply site.yaml");
        assert_has(&shown, &["the join of node2 has failed", "/srv/missing", "the next apply continues"]);
        assert!(!shown.contains(TOKEN), "{shown}");
        assert!(!servers.get("/1.0/certificates?recursion=1").to_string().contains("node2"));
        servers.apply(&site(2, ""), "");
        assert_formed(servers);
    });
}

#[test]
#[ignore = "forms another cluster: make test-remote"]
fn a_join_that_fails_at_its_second_pool_is_continued_with_zones_and_all_remotes() {
    with_standalone(2, |servers| {
        add_https(servers);
        servers.sh("lxc config set cluster.https_address=10.86.0.1");
        let with_more = |members: usize, own: &str| {
            let pools = format!("storage_pools: [{{name: later, driver: dir, members: {{{own}}}}}, ");
            site(members, "config: {core.https_address: ':8443'}")
                .replace("storage_pools: [", &pools)
                .replace("networks: [", "network_zones: [{name: a.test}]\nnetworks: [{name: br1, config: {dns.zone.forward: a.test, ipv4.address: 10.7.0.1/24, ipv6.address: none}}, ")
        };
        servers.write("site.yaml", &with_more(1, ""));
        servers.sh("seedbed apply site.yaml --remote r1");
        let manifest = with_more(2, "node2: {source: /srv/missing}");
        servers.write("site.yaml", &manifest);
        assert_has(&servers.try_on(1, "seedbed apply site.yaml --remote r1").1, &["the join of node2 has failed"]);
        assert!(!servers.get("/1.0/certificates?recursion=1").to_string().contains("ci2"));

        // Only Incus keeps the first pool.
        servers.write("other.yaml", &manifest.replace("/srv/bulk2", "/srv/bulk"));
        let (code, plan) = servers.try_on(1, "seedbed plan other.yaml --remote r1");
        assert_eq!((code == 1, plan.contains("storage delete data")), (servers.is_incus, servers.is_incus), "{plan}");

        servers.sh("mkdir srv2/missing; seedbed apply site.yaml --remote r1; seedbed plan site.yaml --remote r2");
        assert_formed(servers);
    });
}
