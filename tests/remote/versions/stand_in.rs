//! LXD 5.21, LXD 6 and a future LXD, as far as `stand_in.py` makes them out of a real LXD 5.0.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use seedbed_test_support::repository_file;
use serde_json::json;

use super::round_trip::{assert_rebuilds, export, fill};
use crate::server::{Process, Server, assert_has, eventually};

/// Starts a stand-in. Its socket is `./VERSION`.
fn stand_in(server: &Server, version: &str) -> Process {
    let script = repository_file("tests/remote/versions/stand_in.py");
    let line = format!("python3 {} {version} {version} node1/unix.socket", script.display());
    let process = server.spawn_program(&format!("{version}.log"), &line);
    eventually("the stand-in", || std::os::unix::net::UnixStream::connect(server.path(version)).is_ok());
    process
}

/// Runs Seedbed against a stand-in, and checks its exit code and its output.
#[track_caller]
fn run(server: &Server, version: &str, arguments: &str, code: i32, parts: &[&str]) -> String {
    let (found, output) = server.try_on(1, &format!("seedbed --remote ./{version} {arguments}"));
    assert_eq!(found, code, "{version}: {arguments}\n{output}");
    assert_has(&output, parts);
    output
}

#[test]
fn later_versions_of_lxd_are_exported_and_rebuilt() {
    let Some(server) = Server::start_as("lxd-1") else { return };
    fill(&server);
    server.sh("lxc config set web user.stand-in.security.protection.start=true
        for name in shop plain team; do lxc project set $name user.stand-in.features.storage.buckets=true; done");
    for (version, own_keys) in
        [("6.9", &[][..]), ("5.21.7", &["core.storage_buckets_address", "instances.placement.scriptlet"])]
    {
        let empty = Server::start_as("lxd-1").expect("a second server");
        let (_stand_ins, remote) = ([&server, &empty].map(|it| stand_in(it, version)), format!("./{version}"));
        own_keys.iter().for_each(|key| drop(server.sh(&format!("lxc config set user.stand-in.{key}=:8555"))));
        let text = export(&server, &remote);
        assert_has(&text, &[&["  security.protection.start"], own_keys].concat());
        assert!(!text.contains("stand-in") && !text.contains("volatile.uuid"), "{text}");
        assert_rebuilds(&server, &text, (&empty, &remote));
        empty.write("more.yaml", "storage_volumes: [{name: home, pool: data, description: changed}]");
        run(&empty, version, "apply more.yaml", 0, &["Converged"]);
        // The server's reason for a failed operation.
        empty.write("more.yaml", "storage_pools: [{name: far, driver: dir, config: {source: /nowhere}}]");
        run(&empty, version, "apply more.yaml", 1, &["/nowhere", "exist"]);
    }
}

#[test]
fn a_future_lxd_is_managed_as_far_as_it_is_known() {
    let Some(server) = Server::start_as("lxd-1") else { return };
    server.sh("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=lxd -keyout 6.9.key -out 6.9.crt");
    let _stand_ins = ["6.9", "6.99"].map(|version| stand_in(&server, version));
    a_refused_list_is_unknown_by_itself(&server);
    unknown_keys_and_fields_pass(&server);

    let fingerprint = server.sh("openssl x509 -in 6.9.crt -outform der | sha256sum | cut -c-64");
    let token = json!({
        "client_name": "ci", "fingerprint": fingerprint.trim(), "addresses": ["127.0.0.1:8444"], "secret": "cd",
        "expires_at": "0001-01-01T00:00:00Z", "type": "Client certificate",
    });
    let added =
        server.sh(&format!("seedbed remote add prod 127.0.0.1:8444 --token {}", STANDARD.encode(token.to_string())));
    assert_has(&added, &["Added prod: LXD 6.9"]);
}

fn unknown_keys_and_fields_pass(server: &Server) {
    let manifest = |more: &str| {
        format!(
            "config: {{future.key: one}}
profiles: [{{name: web, config: {{future.key: two}}, devices: {{tty: {{type: unix-char, path: /dev/null, future.key: three}}}}}}]
network_acls: [{{name: web, ingress: [{more}{{action: allow, description: future}}]}}]"
        )
    };
    server.write("site.yaml", &manifest(""));
    run(server, "6.9", "apply site.yaml", 1, &["error[SB014]", "future.key"]);
    run(server, "6.99", "apply site.yaml", 0, &["unknown key `future.key`", "LXD 6.99 is newer"]);
    let profile = server.get("/1.0/profiles/web");
    assert_eq!(
        [&profile["config"], &profile["devices"]["tty"]].map(|it| &it["user.stand-in.future.key"]),
        ["two", "three"]
    );
    // The stand-in refuses a write that loses a field.
    server.write("site.yaml", &manifest("{action: drop}, "));
    assert!(!run(server, "6.99", "apply site.yaml", 0, &["Converged"]).contains("unknown key"));
    let parts = [
        "future.key: one",
        "future.key: two",
        "future.key: three",
        "`ingress.future_field` of network-acl/web is left out",
    ];
    assert!(!run(server, "6.99", "export | tee all.yaml", 0, &parts).contains("warning"));
    run(server, "6.99", "plan all.yaml", 0, &[]);
}

fn a_refused_list_is_unknown_by_itself(server: &Server) {
    let kept = "storage_pools: [{name: data, driver: dir}]\nstorage_volumes: [{name: home, pool: data, delete: allow}]
network_acls: [{name: office}]\nnetworks: [{name: lan, config: {ipv4.address: none, ipv6.address: none, security.acls: office}}]\n";
    let pruned = "network_zones: [{name: a.test}]\nnetwork_zone_records: [{zone: a.test, name: www}]\n";
    let apply = "apply site.yaml --source site --prune";
    server.write("site.yaml", &format!("{kept}{pruned}profiles: [{{name: old}}]"));
    run(server, "6.9", apply, 0, &[]);

    server.write("6.9.refuse", "/records /custom network-acls");
    let note = "the storage volumes of storage-pool/data cannot be listed (the list is out of order)";
    run(server, "6.9", "drift", 4, &[note, "Drift is unknown"]);
    run(server, "6.9", "status", 0, &[note]);
    run(server, "6.9", "export --with-sources", 4, &[note, "name: old"]);
    run(server, "6.9", "export --with-sources profile", 0, &["name: old"]);
    server.write("site.yaml", &format!("{kept}profiles: [{{name: new}}]"));
    run(server, "6.9", apply, 4, &[note, "storage-volume/data/custom/home is left out", "network/lan is left out"]);
    let paths = ["profiles/old", "profiles/new", "network-zones/a.test/records/www", "networks/lan"];
    let existing = || paths.map(|path| server.has(&format!("/1.0/{path}")));
    assert_eq!(existing(), [true; 4]);
    // With all declarations in the plan, only the zone around the unknown records is kept.
    server.write("6.9.refuse", "/records");
    run(server, "6.9", apply, 0, &[]);
    assert_eq!(existing(), [false, true, true, true]);

    server.sh("rm 6.9.refuse");
    run(server, "6.9", apply, 0, &[]);
    assert_eq!(existing(), [false, true, false, true]);
}
