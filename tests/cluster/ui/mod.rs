//! The web page on three members: in a browser, and as an intruder meets it.

mod access;
mod axe;
mod browser;
mod long;
mod operator;
mod outages;
mod sources;
mod terminal;

use std::path::Path;
use std::process::Command;

use crate::lab::{Lab, with_three};
use seedbed_test_support::skip;

/// Runs a test on a cluster with imagined machines that `site.sh` has furnished.
fn with_site(test: impl FnOnce(&mut Lab)) {
    let found =
        Command::new("sh").args(["-c", "command -v chromium && command -v curl && command -v openssl"]).output();
    if !found.is_ok_and(|out| out.status.success()) {
        return skip("the Debian packages chromium, curl and openssl are needed");
    }
    with_three(|lab| {
        lab.start_imagined();
        let members = lab.list(&["node1", "node2", "node3"]);
        for node in &lab.nodes {
            node.run_ok(&["init", "--preseed", &members]);
        }
        lab.nodes[0].wait_members(3, "Online");
        sh(lab, &fixture("site.sh"));
        test(lab);
    });
}

fn fixture(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/ui").join(name)).expect("a file")
}

/// Types lines on the first member, which must succeed, and returns their output.
#[track_caller]
fn sh(lab: &Lab, lines: &str) -> String {
    let out = lab.nodes[0].type_in(lab.dir.path(), lines);
    let said = String::from_utf8_lossy(&out.stdout).into_owned();
    assert!(out.status.success(), "{lines}\n{said}{}", String::from_utf8_lossy(&out.stderr));
    said
}

/// The revision of the first apply of `site.sh`.
fn first_apply(lab: &Lab) -> String {
    let history = lab.nodes[0].get("/1.0/seedbed/history").expect("the history");
    let found = history.as_array().expect("a list").iter().rfind(|it| it["objects"].to_string().contains("\"data\""));
    found.expect("the apply of the pool")["revision"].to_string()
}

/// Every screen: its name, its path, and something that it says.
fn screens(lab: &Lab) -> Vec<(&'static str, String, &'static str)> {
    let first = first_apply(lab);
    let all = [
        ("overview", "", "storage-pool/data Converged ready ready ready"),
        ("member", "/members/node2", "instance/web-1 Converged ready"),
        (
            "object",
            "/objects/storage-pool/data",
            "source: /srv/b source: /srv/b volatile.initial_source: /srv/b as stored",
        ),
        ("edited", "/objects/profile/web", "config.limits.cpu 2 8 drifted"),
        ("hostile", "/objects/profile/shop:till", "<script>alert(1)</script>"),
        ("instances", "/instances", "web-1 Running default node2"),
        ("volumes", "/volumes", "data/custom/uploads ready default node3"),
        ("plans", "/plans", "database good"),
        ("plan", "/plans/database", "+ network/back"),
        ("drift", "/drift", "config.limits.cpu 2 8"),
        ("history", "/history", "change profile/web config.limits.cpu"),
        ("apply", "/history/FIRST", "10.77.0.1/24"),
        ("back", "/back/FIRST", "Plan back to revision"),
        ("sources", "/sources", "fleet Ready"),
        ("source", "/sources/fleet", "profile/batch"),
        ("instance", "/objects/instance/web-1", "It has no snapshots."),
        ("terminal", "/terminal/instance/web-1", "The program runs as root."),
        ("upgrade", "/upgrade", concat!("node3 ", env!("CARGO_PKG_VERSION"))),
    ];
    all.into_iter().map(|(name, path, text)| (name, format!("/ui{}", path.replace("FIRST", &first)), text)).collect()
}
