//! The commands of the book that need a running LXD.

use super::page::Page;
use super::setup::sh;
use crate::lab::with;

/// LXD gets the state directory of the machine. The laboratory ends it with the namespace.
const START: &str = "unshare -m -p -f --kill-child --mount-proc \
    sh -c 'mount -t tmpfs none /run/lock; exec lxd --group root' > node1.log 2>&1 &
lxd waitready --timeout 120
lxc config set core.trust_password sekret
lxc storage create data dir
lxc profile device add default root disk path=/ pool=data";

#[test]
#[ignore = "needs the daemon of LXD: make interop"]
fn a_running_lxd_is_asked_and_its_dump_is_a_manifest() {
    with(&["10.0.0.5"], |lab| {
        sh(&lab.nodes[0], START);
        for heading in ["Asking a running LXD or Incus", "Moving over"] {
            let mut page = Page::section("docs/lxd-and-incus.md", heading);
            page.prepare(lab);
            page.replace("/var/lib/lxd", &lab.nodes[0].state_dir.to_string_lossy());
            page.run_rest(lab);
        }
        sh(&lab.nodes[0], "grep 'pool: data' site.yaml");
    });
}
