//! Remotes over HTTPS: tokens, passwords, pinned certificates, and the remotes of the server's own client.

use crate::server::{Server, assert_has, with};

const URL: &str = "https://10.86.0.1:8443";

fn token(server: &Server, options: &str) -> String {
    let name = if server.is_incus { "ci" } else { "--name ci" };
    server.sh(&format!("lxc config set core.https_address=10.86.0.1:8443; lxc config trust add {name} {options} --quiet | tail -n 1")).trim().to_owned()
}

fn certificate(server: &Server) -> &'static str {
    if server.is_clustered() { "node1/cluster.crt" } else { "node1/server.crt" }
}

#[track_caller]
fn fails(server: &Server, script: &str, code: i32, parts: &[&str]) {
    let (found, output) = server.try_on(1, script);
    assert_eq!(found, code, "{script}\n{output}");
    assert_has(&output, parts);
}

#[test]
fn a_token_enrols_a_remote_whose_certificate_is_pinned() {
    with(|server| {
        let token = token(server, "");
        fails(server, &format!("seedbed remote add prod {URL}"), 5, &["has the fingerprint", "--fingerprint"]);
        fails(
            server,
            &format!("seedbed remote add prod {URL} --token {token} --fingerprint 000000000000"),
            5,
            &["another server"],
        );
        server.write("site.yaml", "profiles: [{name: web, config: {boot.stop.priority: 1}}]");
        server.sh(&format!("seedbed validate site.yaml --against {URL} --cluster-cert {}", certificate(server)));
        server.sh(&format!("seedbed remote add prod 10.86.0.1 --token {token}"));
        assert_has(&server.sh("seedbed remote list"), &["prod", URL, "local"]);
        server.write("site.yaml", "profiles: [{name: web}]");
        server.sh("seedbed apply site.yaml --remote prod; lxc profile show web");
        assert_eq!(server.sh("stat -c %a .config/seedbed/remotes/prod/client.key"), "600\n");
        fails(server, &format!("seedbed remote add again {URL} --token {token}"), 5, &["does not trust this client"]);

        let files = ".config/seedbed/remotes/prod";
        let identity = format!(
            "--cluster-cert {files}/server.crt --client-cert {files}/client.crt --client-key {files}/client.key"
        );
        server
            .sh(&format!("seedbed plan site.yaml --remote {URL} {identity}; seedbed remote add copy {URL} {identity}"));
        server.sh(&format!("cp {files}/client.crt {files}/server.crt"));
        fails(server, "seedbed plan site.yaml --remote prod", 4, &["another certificate"]);
        server.sh("seedbed remote remove prod; seedbed plan site.yaml --remote copy");
        fails(server, "seedbed plan site.yaml --remote prod", 64, &["there is no remote `prod`"]);
    });
}

#[test]
fn the_remotes_of_the_servers_own_client_work_by_name() {
    with(|server| {
        server.sh(&format!("lxc remote add theirs {}", token(server, "")));
        assert_has(&server.sh("seedbed export --remote theirs"), &["name: default"]);
        assert_has(&server.sh("seedbed export --remote ./node1/unix.socket"), &["name: default"]);
        fails(server, "seedbed remote remove theirs", 5, &["remote remove theirs"]);
        if !server.is_incus {
            let fingerprint = server.get("/1.0")["environment"]["certificate_fingerprint"].clone();
            server.sh("lxc config set core.trust_password=sesame");
            server.sh(&format!(
                "printf 'sesame\\r\\n' | seedbed remote add old {URL} --password-file - --fingerprint {fingerprint}"
            ));
            server.sh("seedbed status --remote old");
        }
    });
}

#[test]
fn a_certificate_of_an_authority_is_not_pinned() {
    with(|server| {
        let token = token(server, "");
        server.sh(&format!("lxc remote add theirs {token}; rm client/servercerts/theirs.crt"));
        // The certificate of a server names this address, and vouches for itself where it is the only authority.
        server.sh("lxc config set core.https_address=:8443; sed -i s/10.86.0.1/127.0.0.1/ client/config.yml");
        let own = certificate(server);
        let trusting = |authority: &str, arguments: &str| {
            format!("env -u SSL_CERT_DIR SSL_CERT_FILE={authority} seedbed {arguments}")
        };
        let add = "--system-ca --client-cert client/client.crt --client-key client/client.key";
        server.sh(&trusting(own, &format!("remote add ours 127.0.0.1 {add}")));
        for remote in ["theirs", "ours"] {
            let export = format!("export --remote {remote}");
            assert_has(&server.sh(&trusting(own, &export)), &["name: default"]);
            fails(
                server,
                &trusting("client/client.crt", &export),
                4,
                &["no certificate authority of this machine has signed"],
            );
        }
        let other_name = trusting(own, &format!("remote add other 10.86.0.1 {add}"));
        assert_has(
            &server.try_on(1, &other_name).1,
            &["no certificate authority of this machine has signed", "10.86.0.1"],
        );
    });
}

#[test]
fn a_restricted_certificate_manages_its_projects_and_nothing_else() {
    with(|server| {
        server.import_image("tiny");
        let shared = "config: {user.ui.title: Ours}
storage_pools: [{name: data, driver: dir}]
networks: [{name: br0, config: {ipv4.address: 10.9.0.1/24, ipv6.address: none}}]
projects: [{name: shop, config: {restricted: true, features.images: false}}, {name: other}]";
        server.apply(shared, "");
        let token = token(server, "--restricted --projects shop");
        server.sh(&format!("seedbed remote add tenant {URL} --token {token}"));
        let inventory = server.get("/1.0/profiles/seedbed-inventory");
        server.write(
            "shop.yaml",
            "profiles:
- name: default
  project: shop
  devices: {root: {type: disk, path: /, pool: data}, eth0: {type: nic, network: br0}}
storage_volumes: [{name: v, project: shop, pool: data, delete: allow}]
instances:
- name: tenant1
  project: shop
  image: tiny
  state: running
  delete: allow
  files: {/a: {content: b, delete: allow, on_change: [sh, -c, ': -phush']}}",
        );
        let tenant = |code, command: &str, parts: &[&str]| {
            fails(server, &format!("seedbed --remote tenant {command}"), code, parts)
        };
        if server.is_clustered() {
            let allow = "project set shop restricted.cluster.target=allow";
            tenant(1, "apply shop.yaml --source shop --prune", &[allow, "nothing was changed"]);
            server.sh(&format!("lxc {allow}"));
        }
        tenant(0, "apply shop.yaml --source shop --prune", &[]);
        assert_eq!(server.sh("lxc exec tenant1 --project shop -- cat /a"), "b");
        for command in ["plan shop.yaml --source shop", "drift", "status", "watch shop.yaml --source shop --once"] {
            tenant(0, command, &[]);
        }
        let export = server.sh("seedbed --remote tenant export --with-sources");
        assert!(
            export.contains("tenant1") && !export.contains("storage_pools") && !export.contains("projects:"),
            "{export}"
        );
        let own = server.get("/1.0/profiles/seedbed-inventory?project=shop").to_string();
        assert!(own.contains("sealed_commands") && !own.contains("hush"), "{own}");
        assert_eq!(server.get("/1.0/profiles/seedbed-inventory"), inventory);
        assert!(!server.seedbed(0, "export").contains("seedbed-"));

        for foreign in ["config: {user.a: b}", "profiles: [{name: p, project: other}]", "networks: [{name: br1}]"] {
            server.write("foreign.yaml", foreign);
            tenant(1, "apply foreign.yaml", &["restricted to projects"]);
        }
        server.write("shop.yaml", "profiles: [{name: kept, project: shop}]");
        tenant(0, "apply shop.yaml --source shop --prune", &["2 to delete"]);
        tenant(0, "remote release tenant", &[]);
        assert!(!server.sh("lxc profile list --project shop").contains("seedbed-"));
    });
}
