//! Preseeds as people bring them from LXD and Incus. `tests/preseeds` compares many more with the real programs.

use serde_json::json;

use crate::lab::{exists, with};

#[test]
fn a_default_path_of_incus_means_the_default_place_and_its_pool_is_never_taken() {
    with(&["10.93.0.1"], |lab| {
        let script =
            "mount -t tmpfs none /var/lib; mkdir -p /var/lib/incus/storage-pools/theirs/containers; exec \"$@\"";
        lab.nodes[0].start_as(&["unshare", "--mount", "sh", "-ec", script, "sh"], &[]);
        lab.nodes[0].wait_ready();
        let init = |name: &str| {
            let pool = format!("{{name: p, driver: dir, config: {{source: /var/lib/incus/storage-pools/{name}}}}}");
            let cluster = "{enabled: true, server_name: node1, server_address: 10.93.0.1}";
            format!("echo '{{storage_pools: [{pool}], cluster: {cluster}}}' | seedbed init --preseed")
        };
        lab.sh(1, &init("theirs"), &["holds a storage pool of LXD or Incus", "Nothing was changed"]);
        assert_eq!(lab.nodes[0].get("/1.0/storage-pools/p"), None);
        lab.sh(0, &init("default"), &["SB093", "has formed a cluster"]);
        assert!(exists(&lab.nodes[0], "storage-pools/p/containers"));
        lab.sh(0, &init("default"), &["Nothing to do"]);
    });
}

#[test]
fn forming_a_cluster_keeps_the_addresses_of_clients_and_their_tokens_name_them() {
    with(&["10.93.0.1", "10.93.0.2"], |lab| {
        lab.start_imagined();
        let (first, second) = (&lab.nodes[0], &lab.nodes[1]);
        first.run_ok(&["config", "set", "core.https_address=10.93.0.1:7443", "cluster.https_address=10.93.0.1"]);
        first.run_ok(&["cluster", "enable", "node1"]);
        second.run_ok(&["config", "set", "core.https_address=0.0.0.0:6443", "core.metrics_address=10.93.0.2:9100"]);
        let shown = first.run_ok(&["cluster", "add", "node2"]);
        let token = shown.split_whitespace().last().expect("a token");
        second.run_ok(&["cluster", "join", token, "--address", "10.93.0.2:8443"]);
        first.wait_members(2, "Online");
        assert_eq!(first.run_ok(&["config", "get", "core.https_address"]).trim(), "10.93.0.1:7443");
        assert_eq!(second.run_ok(&["config", "get", "core.https_address"]).trim(), "0.0.0.0:6443");
        assert_eq!(second.run_ok(&["config", "get", "core.metrics_address"]).trim(), "10.93.0.2:9100");
        let (_, answer) = first.request("POST", "/1.0/certificates", Some(&json!({"name": "laptop", "token": true})));
        assert_eq!(answer["metadata"]["addresses"], json!(["10.93.0.1:7443", "10.93.0.2:6443"]), "{answer}");
    });
}

#[test]
fn a_preseed_and_an_apply_trust_certificates_and_a_source_does_not() {
    with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        let client = rcgen::generate_simple_self_signed(["laptop".to_owned()]).expect("a certificate");
        lab.write("client.crt", &client.cert.pem());
        lab.write("client.key", &client.signing_key.serialize_pem());
        let write = |usage: &str, pem: &str| {
            let entry = json!({"name": "laptop", "type": usage, "certificate": pem});
            lab.write(
                "p.yaml",
                &json!({"config": {"core.https_address": ":8443"}, "certificates": [entry]}).to_string(),
            )
        };
        let ask = "curl -sk --noproxy '*' --cert client.crt --key client.key https://10.93.0.1:8443/1.0";
        let trusting = "seedbed init --preseed p.yaml";
        write("client", "MIIB");
        lab.sh(1, trusting, &["not a certificate"]);
        write("server", &client.cert.pem());
        lab.sh(1, trusting, &["only when it joins"]);
        write("client", &client.cert.pem());
        lab.sh(0, "seedbed source add site --path p.yaml --allow-raw", &[]);
        lab.until("seedbed source show site | grep -q 'only certificates of the type'");
        lab.sh(0, "seedbed source remove site; seedbed apply p.yaml --only 'config/*'", &[]);
        lab.sh(0, ask, &["\"untrusted\""]);
        lab.sh(0, "seedbed apply p.yaml", &["+ certificate/"]);
        lab.sh(0, ask, &["\"trusted\""]);
        lab.sh(0, "seedbed rollback", &[]);
        lab.sh(0, ask, &["\"untrusted\""]);
        lab.sh(0, trusting, &["(laptop) is trusted", "Applied"]);
        lab.sh(0, ask, &["\"trusted\""]);
        lab.sh(0, trusting, &["Nothing to do"]);
    });
}

#[test]
fn a_preseed_can_add_a_key_to_a_stored_device_but_not_create_half_of_one() {
    with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        let init = |device: &str| {
            format!("echo 'profiles: [{{name: web, devices: {{{device}}}}}]' | seedbed init --preseed=true")
        };
        lab.sh(0, &init("logs: {type: disk, source: /var/log, path: /logs}"), &[]);
        lab.sh(0, &init("logs: {type: disk, readonly: true}"), &[]);
        lab.sh(1, &init("other: {type: disk, readonly: true}"), &["needs"]);
        let devices = &lab.nodes[0].get("/1.0/profiles/web").expect("a profile")["devices"];
        assert_eq!(
            *devices,
            json!({"logs": {"type": "disk", "source": "/var/log", "path": "/logs", "readonly": "true"}})
        );
    });
}

#[test]
fn the_password_of_a_list_admits_each_listed_member_and_nobody_else() {
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3"], |lab| {
        lab.start_imagined();
        let list = |name: &str| {
            let members = format!("node1: {{address: 10.93.0.1:8443}}, {name}");
            let text = format!("cluster: {{enabled: true, cluster_password: hush-list, members: {{{members}}}}}");
            lab.write("list.yaml", &text)
        };
        let listed = "node2: {address: 10.93.0.2:8443}";
        let stranger = "node3: {address: 10.93.0.3:8443}";
        lab.nodes[0].run_ok(&["init", "--preseed", &list(listed)]);
        let client = rcgen::generate_simple_self_signed(["laptop".to_owned()]).expect("a certificate");
        lab.write("client.crt", &client.cert.pem());
        lab.write("client.key", &client.signing_key.serialize_pem());
        let ask = r#"curl -sk --noproxy '*' --cert client.crt --key client.key https://10.93.0.1:8443/1.0/certificates \
            -d '{"type": "client", "password": "hush-list"}'"#;
        lab.sh(0, ask, &["403"]);
        let refusal = |text: &str| {
            let output = lab.nodes[2].run(&["init", "--preseed", &list(stranger)]);
            let said = String::from_utf8_lossy(&output.stderr).into_owned();
            assert!(!output.status.success() && said.contains(text), "{said}");
        };
        refusal("each listed member once");
        lab.nodes[1].run_ok(&["init", "--preseed", &list(listed)]);
        refusal("node3 is not awaited");
        lab.nodes[0].wait_members(2, "Online");
    });
}

#[test]
fn a_key_of_the_server_leaves_with_its_own_file_and_a_secret_with_its_key() {
    with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        lab.sh(0, "mkdir site", &[]);
        lab.write("site/a.yaml", "config: {core.trust_password: hush-long, storage.keep_deleted: 30d}");
        lab.write("site/b.yaml", "config: {user.b: b}\nprofiles: [{name: web}]");
        lab.sh(
            0,
            "seedbed apply site; seedbed apply site/b.yaml",
            &["keeps `core.trust_password`, `storage.keep_deleted`"],
        );
        lab.sh(0, "seedbed export config >exported.yaml; seedbed plan exported.yaml", &[]);
        lab.sh(0, "seedbed config show", &["core.trust_password", "30d"]);
        lab.sh(0, "rm site/a.yaml; seedbed apply site --only profile/web; seedbed config show", &["30d"]);
        lab.write("site/b.yaml", "profiles: [{name: web}]");
        lab.sh(0, "seedbed apply site", &["~ config/server"]);
        let left = lab.sh(0, "seedbed config show", &[]);
        assert!(["password", "30d", "user.b"].iter().all(|text| !left.contains(text)), "{left}");
    });
}
