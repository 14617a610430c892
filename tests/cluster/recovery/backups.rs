//! Backups by hand and by schedule, and copies to look at.

use std::fs;

use super::{TIMEOUT, ok, says, with_cluster};
use crate::book::Page;
use crate::lab::{Node, exists, wait_for};

#[test]
fn backups_are_private_checked_and_made_by_schedule() {
    with_cluster(|lab| {
        let node = &lab.nodes[0];
        Page::section("docs/operating/backup.md", "Creating a backup").run_rest(lab);
        says(node, "stat -c %a cluster.tar", 0, "600");
        says(node, "grep -c 'PRIVATE KEY' cluster.tar", 1, "0");
        says(node, "seedbed backup database cluster.tar", 1, "exists");
        let whole = fs::read(lab.dir.path().join("cluster.tar")).expect("the backup");
        let mut flipped = whole.clone();
        flipped[whole.len() / 2] ^= 1;
        for damaged in [&flipped[..], &whole[..whole.len() / 2], &whole[..0]] {
            fs::write(lab.dir.path().join("bad.tar"), damaged).expect("a file");
            says(node, "seedbed backup verify bad.tar", 1, "damaged");
            says(node, "seedbed restore --database bad.tar --yes", 1, "damaged");
        }
        says(node, "seedbed restore c1 snap0 --database cluster.tar", 64, "cannot be used with");
        ok(
            node,
            "mkdir node2/database-backups; for n in mine scheduled-1 scheduled-10; do cp cluster.tar node2/database-backups/$n.tar; done",
        );
        ok(node, "touch node3/database-backups");
        Page::section("docs/operating/backup.md", "On a schedule").run_rest(lab);
        for node in &lab.nodes[..2] {
            wait_for("a scheduled backup", TIMEOUT, || node.run_ok(&["backup", "list"]).contains("scheduled-2"));
        }
        wait_for("the failure of node3", TIMEOUT, || {
            node.get("/1.0/cluster/members/node3").is_some_and(|it| it.to_string().contains("BackupFailed"))
        });
        wait_for("the oldest to go", TIMEOUT, || !exists(&lab.nodes[1], "database-backups/scheduled-1.tar"));
        says(node, "stat -c %a node2/database-backups/mine.tar node1/database-backups", 0, "600\n700");
    });
}

#[test]
fn a_copy_to_look_at_acts_on_nothing() {
    with_cluster(|lab| {
        let site = "storage_pools: [{name: data, driver: dir}]\nnetworks: [{name: br7, type: bridge}]\n";
        lab.nodes[0].run_ok(&["apply", &lab.write("site.yaml", site)]);
        ok(&lab.nodes[0], "seedbed config set backups.database.schedule=@daily && seedbed backup database cluster.tar");
        says(&lab.nodes[0], "seedbed restore --database cluster.tar --inspect", 5, "is not empty");
        // It runs where node1 ran, beside the other two, and is even told to use the real host.
        lab.nodes[0].kill9();
        let mut page = Page::section("docs/operating/backup.md", "Inspecting a backup");
        page.run(&lab.nodes[0], "seedbed restore");
        page.take("seedbed daemon");
        lab.nodes[0].state_dir = lab.dir.path().join("copy");
        lab.nodes[0].start();
        let copy: &Node = &lab.nodes[0];
        copy.wait_ready();
        assert!(page.run(copy, "seedbed export").contains("br7"));
        page.run_rest(lab);
        says(copy, "seedbed audit list", 0, "profile/before");
        says(copy, "seedbed restore --database cluster.tar --yes", 5, "can only be read");
        assert_eq!(copy.request("GET", "/1.0/resources?target=node2", None).0, 503);
        assert!(!copy.shell("ss -tanp").contains("seedbed") && !copy.shell("ip link").contains("br7"));
        assert!(!exists(copy, "storage-pools/data") && !exists(copy, "database-backups"));
        lab.nodes[0].stop();
        says(&lab.nodes[0], "seedbed cluster recover-from-quorum-loss --yes", 5, "never becomes a member");
    });
}
