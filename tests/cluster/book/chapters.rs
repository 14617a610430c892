//! The README, and the chapters that need nothing special. Runbooks are typed beside the tests of their topics.

use std::time::Duration;

use super::page::Page;
use super::setup::{repository, with_cluster, with_container, with_daemons};
use crate::instances::equip;
use crate::lab::{Lab, wait_for, with};

/// Writes the files that a page shows, and types all of it.
pub fn follow(lab: &Lab, mut page: Page) {
    page.prepare(lab);
    page.run_rest(lab);
}

/// Types the page up to its `watch`, and lets that run while the reader does more.
pub fn while_watching(lab: &Lab, page: &mut Page, more: impl FnOnce(&mut Page)) {
    page.prepare(lab);
    page.run_until(lab, "seedbed watch");
    let watch = page.take("seedbed watch");
    lab.sh(0, &format!("{} >watch.log 2>&1 & echo $! >watch.pid", watch.line), &[]);
    lab.until("grep -E 'applied|nothing to change' watch.log");
    more(page);
    watch.check_text(&lab.sh(0, "kill $(cat watch.pid); cat watch.log", &[]));
}

#[test]
fn the_readme_validates_applies_and_watches() {
    with_daemons(1, "linux", |lab| {
        while_watching(lab, &mut Page::section("README.md", "Validate, apply, watch"), |_| {
            lab.sh(0, "sed -i 's/cpu: 1/cpu: 2/' site/host.yaml", &[]);
            lab.until("seedbed profile get default limits.cpu | grep -x 2 && grep -e '->' watch.log");
        });
    });
}

#[test]
fn the_readme_forms_a_cluster() {
    with(&["10.55.60.171", "10.55.60.155"], |lab| {
        lab.start_imagined();
        follow(lab, Page::section("README.md", "A cluster from one file"));
        lab.nodes[1].wait_members(2, "Online");
        for node in &lab.nodes {
            let pool = node.get(&format!("/1.0/storage-pools/data?target={}", node.name)).expect("the pool");
            assert_eq!((&pool["status"], &pool["driver"]), (&"Created".into(), &"zfs".into()));
        }
        assert_eq!(lab.nodes[0].get("/1.0").expect("the server")["config"].get("core.trust_password"), None);
    });
}

#[test]
fn a_first_cluster_is_formed() {
    with_daemons(3, "fake", |lab| follow(lab, Page::read("docs/first-cluster.md")));
}

#[test]
fn manifests_are_explained_and_laid_over_each_other() {
    with_cluster(1, "fake", |lab| follow(lab, Page::read("docs/manifests.md")));
}

#[test]
fn plans_are_saved_rolled_back_confirmed_and_rolled_out() {
    with_cluster(3, "linux", |lab| {
        let mut page = Page::read("docs/plans.md");
        page.prepare(lab);
        page.run(&lab.nodes[0], "seedbed apply");
        let applies = lab.nodes[0].get("/1.0/seedbed/history").expect("the history");
        for word in ["show", "rollback"] {
            page.replace(&format!("{word} 14"), &format!("{word} {}", applies[0]["revision"]));
        }
        page.run_rest(lab);
    });
}

#[test]
fn networks_are_connected_filtered_and_forwarded() {
    with_container(2, "linux", |lab| {
        follow(lab, Page::read("docs/networks.md"));
        lab.nodes[0].run_ok(&["delete", "--force", "c1", "web"]);
    });
}

#[test]
fn a_pipeline_validates_plans_and_applies_over_https() {
    with_cluster(1, "fake", |lab| {
        let mut page = Page::read("docs/pipelines.md");
        page.prepare(lab);
        page.run_until(lab, "export ");
        let exports = page.take("export ").line;
        page.replace("seedbed --remote", &format!("{exports} SEEDBED_DIR=/nowhere; seedbed --remote"));
        page.run_rest(lab);
        assert_eq!(lab.nodes[0].get("/1.0/profiles/web").expect("applied")["config"]["limits.cpu"], "2");
    });
}

#[test]
fn the_cluster_follows_the_example_repository() {
    with_cluster(1, "fake", |lab| {
        let mut page = Page::read("docs/gitops.md");
        page.replace("https://git.example.org/ops/base.git", &repository(lab, "examples/gitops"));
        follow(lab, page);
        let web = lab.nodes[0].get("/1.0/profiles/web").expect("applied");
        assert_eq!(web["config"]["limits.cpu"], "1");
        assert_eq!(web["config"]["environment.LOG_LEVEL"], "debug");
    });
}

#[test]
fn a_site_is_checked_and_applied_by_its_name() {
    with_cluster(1, "fake", |lab| {
        follow(lab, Page::read("docs/sites.md"));
        assert_eq!(lab.nodes[0].get("/1.0/profiles/web").expect("applied")["config"]["limits.cpu"], "1");
    });
}

#[test]
fn drift_is_shown_and_others_are_told() {
    with_cluster(1, "fake", |lab| {
        follow(lab, Page::read("docs/drift.md"));
        follow(lab, Page::read("docs/webhooks.md"));
    });
}

#[test]
fn errors_are_as_the_book_shows_them() {
    with_cluster(3, "fake", |lab| {
        let one = &lab.nodes[0];
        one.run_ok(&["network", "create", "br9", "ipv4.address=none", "ipv6.address=none"]);
        // However long the page takes, node3 is silent and not yet offline.
        one.run_ok(&["config", "set", "cluster.offline_threshold=600"]);
        wait_for("three voters", Duration::from_secs(30), || {
            (1..=3).all(|number| {
                let member = one.get(&format!("/1.0/cluster/members/node{number}")).unwrap_or_default();
                member["roles"].as_array().is_some_and(|roles| roles.iter().any(|role| role == "database"))
            })
        });
        lab.cable(3, "down");
        wait_for("the silence of node3", Duration::from_secs(30), || {
            String::from_utf8_lossy(&one.run(&["status"]).stdout).contains("node3 has been silent")
        });
        follow(lab, Page::read("docs/errors.md"));
    });
}

#[test]
fn clients_and_files_of_lxd_are_taken() {
    with_cluster(1, "fake", |lab| {
        for heading in ["LXD's client", "Checking their preseed files"] {
            follow(lab, Page::section("docs/lxd-and-incus.md", heading));
        }
        let mut page = Page::read("docs/access.md");
        page.run_until(lab, "seedbed config trust add");
        let token = page.run(&lab.nodes[0], "seedbed config trust add");
        page.replace("TOKEN", token.trim());
        page.run_rest(lab);
    });
}

#[test]
fn a_first_container_is_used() {
    with_cluster(2, "linux", |lab| {
        equip(lab);
        follow(lab, Page::read("docs/instances.md"));
    });
}

#[test]
fn devices_are_added() {
    with_container(1, "fake", |lab| follow(lab, Page::read("docs/devices.md")));
}

#[test]
fn instances_and_volumes_are_configured() {
    with_container(1, "fake", |lab| {
        follow(lab, Page::read("docs/api.md"));
        follow(lab, Page::read("docs/workloads.md"));
    });
}

#[test]
fn instances_and_volumes_are_moved_copied_and_exported() {
    with_container(3, "linux", |lab| follow(lab, Page::read("docs/transfer.md")));
}
