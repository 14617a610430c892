//! The inventories that releases have written on a server still hold: see tests/fixtures/README.md.

use seedbed_test_support::repository_file;
use serde_json::{Value, json};

use crate::server::{Server, assert_has, with};

const SITE: &str = "
projects: [{name: shop}]
network_acls: [{name: inner, ingress: [{action: allow, protocol: tcp, destination_port: '22'}]}]
profiles:
- {name: web, project: shop, secrets: [user.licence], config: {limits.cpu: 2, user.licence: hidden}}
- {name: kept, protect: true}
- {name: held}
- {name: spare}
";
const RECORD: &str = "seedbed-inventory user.seedbed.record";
const KEY: &str = ".config/seedbed/history.key";

/// The path of a fixture, whose name has the server's product in the place of `*`.
fn fixture(server: &Server, name: &str) -> String {
    let name = name.replace('*', if server.is_incus { "incus" } else { "lxd" });
    repository_file(format!("tests/fixtures/{name}")).display().to_string()
}

fn load_inventory(server: &Server, name: &str) {
    server.sh(&format!("record=$(cat {}); lxc profile set {RECORD}=\"$record\"", fixture(server, name)));
}

/// Checks owners, declarations, secret marks and the history. It prunes with a part of `site`.
fn assert_manages(server: &Server, site: &str) {
    // Only the newest of these releases has recorded digests of secrets.
    let (code, said) = server.try_on(1, "seedbed --remote local drift");
    assert!(said.contains("No drift") && code == if said.contains("no digest yet") { 4 } else { 0 }, "{said}");
    assert_has(&server.seedbed(0, "history"), &["recorded"]);
    assert_has(&server.seedbed(5, "apply site.yaml"), &["belongs to the source `site`"]);
    assert!(!server.seedbed(0, "export --with-sources").contains("hidden"));
    let less =
        site.replace("limits.cpu: 2, ", "").replace("- {name: spare}", "").replace("- {name: kept, protect: true}", "");
    assert_has(&server.apply(&less, "--source site --prune"), &["limits.cpu: 2 -> (none)", "it is protected"]);
    assert!(server.has("/1.0/profiles/kept") && !server.has("/1.0/profiles/spare"));
}

#[test]
fn owners_declarations_secret_marks_and_history_of_47866fb4_are_read() {
    with(|server| {
        server.write("site.yaml", SITE);
        server.seedbed(0, "apply site.yaml --take-over");
        load_inventory(server, "47866fb4/inventory-*.json");
        assert_manages(server, SITE);
    });
}

/// `SITE` with an instance.
fn site_with(instance: &str) -> String {
    format!(
        "{SITE}storage_pools: [{{name: data, driver: dir}}]
instances:
- {{{instance}, image: tiny, devices: {{root: {{type: disk, path: /, pool: data}}}}}}\n"
    )
}

/// Makes four applies: the second renames the instance and gives it a file, the third changes a profile, and the last fails.
/// `journal.json` gets the inventory from the middle of the second, as a killed client would leave it.
fn make_applies(server: &Server, program: &str) {
    let renamed = site_with(
        "name: released, renamed_from: unreleased, state: running, files: {/etc/extra: {content: text, delete: allow}},
   health: {exec: [sh, -c, 'touch /reached; test -e /go'], interval: 1s, grace: 3m}",
    );
    let earlier = |site: &str| site.replace("2, user.licence: hidden", "1, user.licence: expired");
    server.import_image("tiny");
    server.write("1.yaml", &earlier(&site_with("name: unreleased")));
    server.write("2.yaml", &earlier(&renamed));
    server.write("site.yaml", &renamed);
    let devices = "{root: {type: disk, path: /, pool: data}, lost: {type: disk, source: /no/such/place, path: /srv}}";
    server.write("4.yaml", &format!("instances: [{{name: refused, image: tiny, devices: {devices}}}]"));
    server.sh(&format!(
        "run() {{ {program} --remote local \"$@\"; }}
        run apply 1.yaml --source site --reason recorded
        run apply 2.yaml --source site --timeout 3m &
        until lxc exec released -- test -e /reached; do kill -0 $!; sleep 0.5; done
        lxc profile get {RECORD} >journal.json
        lxc exec released -- touch /go; wait $!
        run apply site.yaml --source site
        run hold profile/held --for 12h --reason repairs
        ! run apply 4.yaml"
    ));
}

/// Runs a test on a server with the objects of `make_applies`, and the release's key for the history.
/// When `SEEDBED_RECORD` names the program of a release, that one makes the applies, and the fixtures are written.
fn with_applies(release: &str, test: impl FnOnce(&Server)) {
    with(|server| {
        let [inventory, journal, key] = ["inventory-*.json", "journal-*.json", "history-*.key"]
            .map(|name| fixture(server, &format!("{release}/{name}")));
        if let Some(program) = std::env::var_os("SEEDBED_RECORD") {
            make_applies(server, &program.to_string_lossy());
            server.sh(&format!(
                "set -C; lxc profile get {RECORD} >{inventory}; cat journal.json >{journal}; cat {KEY} >{key}"
            ));
        } else {
            make_applies(server, "seedbed");
            // The inventory knows an instance by its UUID.
            let recorded: Value = serde_json::from_str(&server.read(&inventory)).expect("an inventory");
            let uuid = recorded["objects"]["instance/released"]["uuid"].as_str().expect("a UUID");
            server.sh("lxc config unset user.seedbed.key");
            server.sh(&format!("install -D {key} {KEY}; lxc config set released volatile.uuid={uuid}"));
        }
        test(server);
    });
}

#[test]
fn the_failures_rollbacks_journal_and_files_of_6b3c8e9a_are_used() {
    assert_uses_the_records_of("6b3c8e9a");
}

#[test]
fn the_failures_rollbacks_journal_and_files_of_0e951351_are_used() {
    assert_uses_the_records_of("0e951351");
}

#[test]
fn the_failures_rollbacks_journal_and_files_of_de69ab36_are_used() {
    assert_uses_the_records_of("de69ab36");
}

fn assert_uses_the_records_of(release: &str) {
    with_applies(release, |server| {
        load_inventory(server, &format!("{release}/inventory-*.json"));
        assert_has(&server.seedbed(4, "status"), &["instance/refused", "the last apply has failed"]);
        // The next apply of the client with the file puts its records under a key on the server.
        let as_colleague = "SEEDBED_CONF=$PWD/other seedbed --remote local apply --revision 2";
        assert_has(&server.try_on(1, as_colleague).1, &["that client's `history.key`"]);
        server.write("other.yaml", "profiles: [{name: default}]");
        server.seedbed(0, "apply other.yaml --merge");
        server.sh(as_colleague);
        let config = &server.get("/1.0/profiles/web?project=shop")["config"];
        assert_eq!(*config, json!({"limits.cpu": "1", "user.licence": "expired"}));

        load_inventory(server, &format!("{release}/journal-*.json"));
        assert_has(&server.seedbed(0, "history"), &["unfinished"]);
        assert_has(&server.seedbed(5, "apply site.yaml --only instance/released"), &["instance/released belongs to"]);
        server.apply(&server.read("site.yaml"), "--source site");

        load_inventory(server, &format!("{release}/inventory-*.json"));
        server.sh("lxc exec released -- test -e /etc/extra");
        assert_manages(server, &site_with("name: released"));
        server.sh("lxc exec released -- test ! -e /etc/extra");
    });
}
