//! The inventory that 47866fb4 has written on a server still holds: see tests/fixtures/README.md.

use std::fs;
use std::path::PathBuf;

use seedbed_test_support::repository_file;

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

fn fixture(server: &Server) -> PathBuf {
    repository_file(format!("tests/fixtures/47866fb4/inventory-{}.json", if server.is_incus { "incus" } else { "lxd" }))
}

/// Lets a release write the fixture, when `SEEDBED_RECORD` names its program.
fn record(server: &Server) {
    let Some(program) = std::env::var_os("SEEDBED_RECORD") else { return };
    let old = format!("{} --remote local", program.display());
    server.sh(&format!(
        "{old} apply site.yaml --source site --reason recorded; {old} hold profile/held --for 12h --reason repairs"
    ));
    fs::write(fixture(server), server.sh(&format!("lxc profile get {RECORD}"))).expect("a file");
}

#[test]
fn owners_declarations_secret_marks_and_history_of_47866fb4_are_read() {
    with(|server| {
        server.write("site.yaml", SITE);
        record(server);
        server.seedbed(0, "apply site.yaml --take-over");
        server.sh(&format!("lxc profile set {RECORD}=\"$(cat {})\"", fixture(server).display()));

        server.seedbed(0, "drift");
        assert_has(&server.seedbed(0, "history"), &["recorded"]);
        assert_has(&server.seedbed(5, "apply site.yaml"), &["belongs to the source `site`"]);
        assert!(!server.seedbed(0, "export --with-sources").contains("hidden"));
        let less = SITE
            .replace("limits.cpu: 2, ", "")
            .replace("- {name: spare}", "")
            .replace("- {name: kept, protect: true}", "");
        assert_has(&server.apply(&less, "--source site --prune"), &["limits.cpu: 2 -> (none)", "it is protected"]);
        assert!(server.has("/1.0/profiles/kept") && !server.has("/1.0/profiles/spare"));
    });
}
