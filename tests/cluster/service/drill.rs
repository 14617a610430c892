//! The runbook of backups: the tutorial's site runs with data, loses all members, and comes back on new ones.

use super::tutorial::{prepare, read_page};
use crate::book::{Page, with_cluster};
use crate::lab::Lab;

/// What outlives the members: the repositories, the keys, the image, and the clone of the manifests.
const KEPT: &str = "shop shop.git shop.tar shop.squashfs age.key";

#[test]
#[ignore = "needs a root of Debian, sops and age: make backups"]
fn three_new_members_serve_the_data_of_three_destroyed_ones() {
    let elsewhere = tempfile::tempdir().expect("a directory");
    let elsewhere = elsewhere.path().display();
    let runbook = |lab: &Lab| {
        let mut page = read_page(Page::section("docs/backups.md", "Runbook: a site comes back"), lab);
        page.replace("/etc/seedbed/restic.key", &format!("{elsewhere}/restic.key"));
        page
    };
    with_cluster(3, "linux", |lab| {
        prepare(lab);
        read_page(Page::read("docs/first-service.md"), lab).end_before(lab, "sed -i s/Hello");
        let mut page = runbook(lab);
        page.run_until(lab, "sed -i");
        lab.sh(0, &format!("sed -i 's|/mnt/backups|{elsewhere}|; s|/etc/seedbed|{elsewhere}|' shop/backups.yaml"), &[]);
        page.end_before(lab, "seedbed image import");
        lab.sh(0, &format!("cp -a {KEPT} {elsewhere}"), &[]);
    });
    with_cluster(3, "linux", |lab| {
        lab.sh(0, &format!("for name in {KEPT}; do cp -a {elsewhere}/$name .; done"), &[]);
        let mut page = runbook(lab);
        for typed_before in
            ["openssl", "seedbed source set", "cp", "sed", "git", "seedbed exec", "seedbed backup create"]
        {
            page.take(typed_before);
        }
        page.run_rest(lab);
        lab.sh(0, "seedbed status; seedbed backup create db", &[]);
    });
}
