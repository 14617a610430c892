//! One manifest forms a cluster of standalone servers.

mod refusals;
mod resuming;

use serde_json::{Value, json};

use crate::server::{Server, assert_has, with, with_standalone};

/// How the base64 of a JSON object begins, and so every token.
const TOKEN: &str = "eyJ";

/// So many members, with the remotes `r1`, `r2` and so on. `more` has further fields for each.
fn site(members: usize, more: &str) -> String {
    let each = |entry: &dyn Fn(usize) -> String| (1..=members).map(entry).collect::<Vec<_>>().join(", ");
    let listed =
        each(&|n| format!("node{n}: {{remote: r{n}, address: '10.86.0.{n}:8443', failure_domain: rack{n}, {more}}}"));
    let sources = each(&|n| format!("node{n}: {{source: /srv/bulk{n}}}"));
    format!(
        "cluster: {{enabled: true, members: {{{listed}}}}}
config: {{user.site: one}}
storage_pools: [{{name: data, driver: dir, members: {{{sources}}}}}]
networks: [{{name: br0, config: {{ipv4.address: none, ipv6.address: none}}, members: {{'*': {{bridge.external_interfaces: spare}}}}}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
"
    )
}

fn add_sockets(servers: &Server) {
    for n in 1..=servers.members() {
        servers.sh(&format!("seedbed remote add r{n} $PWD/node{n}/unix.socket"));
    }
}

/// Each server listens on all addresses, and trusts a client that no other does.
fn add_https(servers: &Server) {
    let option = if servers.is_incus { "" } else { "--name" };
    for n in 1..=servers.members() {
        let script =
            format!("lxc config set core.https_address=:8443; lxc config trust add {option} ci{n} --quiet | tail -n 1");
        servers.sh(&format!("seedbed remote add r{n} 10.86.0.{n} --token {}", servers.sh_on(n, &script).trim()));
    }
}

#[track_caller]
fn assert_formed(servers: &Server) {
    for n in 1..=servers.members() {
        let member = servers.get(&format!("/1.0/cluster/members/node{n}"));
        assert_eq!(
            json!([member["status"], member["url"], member["failure_domain"]]),
            json!(["Online", format!("https://10.86.0.{n}:8443"), format!("rack{n}")])
        );
        let pool = servers.get(&format!("/1.0/storage-pools/data?target=node{n}"));
        assert_eq!(json!([pool["status"], pool["config"]["source"]]), json!(["Created", format!("/srv/bulk{n}")]));
        assert_has(&servers.sh_on(n, "ip link show spare"), &["master br0"]);
    }
    assert_eq!(servers.sh("lxc cluster list-tokens --format csv"), "");
    assert_eq!(servers.get("/1.0")["config"].get("user.seedbed.bootstrap"), None);
}

#[test]
fn three_empty_servers_become_a_cluster_from_one_file() {
    with_standalone(3, |servers| {
        add_sockets(servers);
        servers.write("site.yaml", &site(3, ""));
        servers.sh("seedbed validate --strict site.yaml");
        let plan = servers.seedbed(2, "plan site.yaml --format json --summary plan.md 2>/dev/null");
        let plan: Value = serde_json::from_str(&plan).expect("JSON");
        let steps = [0, 1, 2].map(|n| &plan["changes"][n]).map(|it| [&it["action"], &it["variant"]]);
        assert_eq!(json!(steps), json!([["create", "bootstrap"], ["create", "join"], ["create", "join"]]));
        assert_has(&servers.read("plan.md"), &["member/node1", "bootstrap", "remote=r3", "node3 source=/srv/bulk3"]);
        assert_eq!(servers.get("/1.0")["config"], json!({}));

        let shown = servers.apply(&site(3, ""), "--source site --prune");
        assert_has(&shown, &["Finished the join of node3", "Converged"]);
        assert!(!shown.contains(TOKEN), "{shown}");
        servers.seedbed(0, "drift site.yaml");
        assert_formed(servers);

        servers.apply(&site(2, ""), "--source site --prune");
        assert_eq!(servers.get("/1.0/cluster/members/node3")["status"], "Online");
    });
}

#[test]
#[ignore = "forms another cluster: make test-remote"]
fn a_server_with_data_grows_member_by_member_over_https() {
    with_standalone(3, |servers| {
        add_https(servers);
        servers.sh("lxc storage create data dir source=/srv/bulk1; lxc storage volume create data kept");
        let site = |members| {
            site(members, "config: {core.https_address: ':8443'}") + "storage_volumes: [{name: kept, pool: data}]"
        };
        servers.write("site.yaml", &site(2));
        let shown = servers.sh(
            "seedbed plan site.yaml --out plan.json --remote r1 || [ $? = 2 ]; seedbed apply plan.json --remote r1",
        );
        assert_has(&shown, &["trusted_client=ci2", "Converged"]);

        servers.write("site.yaml", &site(3));
        let watched = servers.sh("seedbed watch site.yaml --once --source site --remote r1");
        assert_has(&watched, &["node3 has not joined", "not in force"]);
        let shown = servers
            .sh("seedbed apply site.yaml --source site --remote r1; seedbed plan site.yaml --source site --remote r1");
        assert_has(&shown, &["member_config.storage-pool/data.source=/srv/bulk3"]);
        assert_formed(servers);
        assert!(servers.has("/1.0/storage-pools/data/volumes/custom/kept?target=node1"));
        for n in 1..=3 {
            assert_eq!(servers.sh_on(n, "lxc config get core.https_address"), ":8443\n");
        }

        servers.sh("seedbed status --remote r2; seedbed status --remote r3");
    });
}

#[test]
#[ignore = "forms another cluster: make test-remote"]
fn the_address_for_clients_stays_apart_from_that_for_members() {
    with_standalone(3, |servers| {
        add_sockets(servers);
        for n in [1, 2] {
            servers.sh_on(n, "lxc config set core.https_address=127.0.0.1:9443");
        }
        servers.sh_on(3, "lxc config set core.https_address=10.86.0.3:8443");
        servers.apply(&site(3, "").replace("rack3,", "rack3, config: {core.https_address: '127.0.0.1:9443'}"), "");
        assert_formed(servers);
        for n in 1..=3 {
            assert_has(&servers.sh_on(n, "ss -ltn"), &["127.0.0.1:9443", &format!("10.86.0.{n}:8443")]);
        }
    });
}

#[test]
fn a_cluster_section_that_is_not_applied_is_not_called_converged() {
    with(|server| {
        for (n, command) in ["apply", "watch --once"].into_iter().enumerate() {
            let cluster = "cluster: {enabled: true, server_name: other, server_address: '10.86.0.9:8443'}";
            server.write("site.yaml", &format!("{cluster}\nprofiles: [{{name: p{n}}}]"));
            for _ in 0..2 {
                let shown = server.seedbed(0, &format!("{command} site.yaml"));
                assert_has(
                    &shown,
                    &["the `cluster:` section is not applied", "1 part of the manifests is not in force"],
                );
                assert!(!shown.to_lowercase().contains("converged"), "{shown}");
            }
        }
        assert_has(&server.seedbed(0, "plan site.yaml --source watch --format json"), &["SB220"]);
        let result: Value =
            serde_json::from_str(&server.seedbed(0, "apply site.yaml --source watch --format json 2>/dev/null"))
                .expect("JSON");
        assert_eq!(json!([result["status"]["converged"], result["not_in_force"][0]["code"]]), json!([false, "SB220"]));
    });
}
