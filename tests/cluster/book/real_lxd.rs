//! The commands of the book that need a running LXD.

use std::path::Path;

use seedbed_test_support::{lxd_program, skip};

use super::page::Page;
use super::setup::sh;
use crate::lab::{Lab, with};

/// LXD gets the state directory of the machine. The laboratory ends it with the namespace.
fn start(lab: &Lab, lxd: &Path) {
    let lxd = lxd.display();
    let script = format!(
        "unshare -m -p -f --kill-child --mount-proc sh -c 'mount -t tmpfs none /run/lock; exec {lxd} --group root' > node1.log 2>&1 &
        {lxd} waitready --timeout 120
        lxc config set core.trust_password sekret
        lxc storage create data dir
        lxc profile device add default root disk path=/ pool=data"
    );
    sh(&lab.nodes[0], &script);
}

#[test]
fn an_existing_lxd_is_exported_planned_and_applied() {
    if !lxd_program().exists() {
        return skip("it needs the daemon of LXD, which `make test` unpacks");
    }
    for open in [|| Page::section("README.md", "If you run LXD or Incus"), || Page::read("docs/first-hour.md")] {
        with(&["10.0.0.5"], |lab| {
            start(lab, &lxd_program());
            let mut page = open();
            page.prepare(lab);
            page.run_rest(lab);
        });
    }
}

#[test]
#[ignore = "needs the daemon of LXD: make interop"]
fn a_running_lxd_is_asked_and_its_dump_is_a_manifest() {
    with(&["10.0.0.5"], |lab| {
        start(lab, Path::new("lxd"));
        for heading in ["Asking a running LXD or Incus", "Moving over"] {
            let mut page = Page::section("docs/lxd-and-incus.md", heading);
            page.prepare(lab);
            page.replace("/var/lib/lxd", &lab.nodes[0].state_dir.to_string_lossy());
            page.run_rest(lab);
        }
        sh(&lab.nodes[0], "grep 'pool: data' site.yaml");
    });
}
