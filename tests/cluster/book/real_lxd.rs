//! The commands of the book that need a running LXD.

use seedbed_test_support::lab::{Process, Product};

use super::page::Page;
use super::setup::sh;
use crate::lab::{Lab, with};

/// LXD gets the state directory of the machine.
fn start(lab: &Lab) -> Process {
    let lxd = Product("lxd").start(&lab.nodes[0].space, &lab.nodes[0].state_dir, "");
    let script = "lxc config set core.trust_password sekret
        lxc storage create data dir
        lxc profile device add default root disk path=/ pool=data";
    sh(&lab.nodes[0], script);
    lxd
}

#[test]
fn an_existing_lxd_is_exported_planned_and_applied() {
    if !Product("lxd").can_run() {
        return;
    }
    with(&["10.0.0.5"], |lab| {
        let _lxd = start(lab);
        let mut page = Page::read("docs/first-hour.md");
        page.prepare(lab);
        page.run_rest(lab);
    });
}

#[test]
#[ignore = "needs the daemon of LXD: make interop"]
fn a_running_lxd_is_asked_and_its_dump_is_a_manifest() {
    with(&["10.0.0.5"], |lab| {
        let _lxd = start(lab);
        for heading in ["Asking a running LXD or Incus", "Moving over"] {
            let mut page = Page::section("docs/lxd-and-incus.md", heading);
            page.prepare(lab);
            page.replace("/var/lib/lxd", &lab.nodes[0].state_dir.to_string_lossy());
            page.run_rest(lab);
        }
        sh(&lab.nodes[0], "grep 'pool: data' site.yaml");
    });
}
