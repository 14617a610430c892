//! The tutorials and guides of the three jobs. The tutorials that need a server are typed on Incus and on Seedbed.

use seedbed_test_support::lab::Product;

use super::chapters::{follow, while_watching};
use super::page::Page;
use super::setup::{with_cluster, with_daemons};
use crate::lab::{Lab, with};

const GIT: &str = "git -c user.name=ops -c user.email=ops@example.org -c commit.gpgsign=false";

/// Gives the commits of a page an author.
fn with_author(mut page: Page) -> Page {
    for verb in ["commit", "revert"] {
        page.replace(&format!("git {verb}"), &format!("{GIT} {verb}"));
    }
    page
}

/// Makes a page call this program where it calls the client of Incus.
fn with_client(mut page: Page, client: &str) -> Page {
    for noun in ["profile", "storage"] {
        page.replace(&format!("incus {noun}"), &format!("{client} {noun}"));
    }
    page
}

/// Runs a test on an empty Incus, and gives it the path of the client.
fn with_incus(test: impl FnOnce(&Lab, &str)) {
    let incus = Product("incus");
    if !incus.can_run() {
        return;
    }
    with(&["10.0.0.5"], |lab| {
        let _daemon = incus.start(&lab.nodes[0].space, &lab.nodes[0].state_dir, "");
        test(lab, &incus.client().to_string_lossy());
    });
}

/// Runs the test of a tutorial on Incus, and then on Seedbed with the changes that the tutorial names.
fn on_both(open: impl Fn() -> Page, test: impl Fn(&Lab, Page)) {
    with_incus(|lab, client| test(lab, with_client(open(), client)));
    with_daemons(1, "fake", |lab| {
        let mut page = with_client(open(), "seedbed");
        page.replace(" --remote incus", "");
        test(lab, page);
    });
}

#[test]
fn a_first_preseed_is_applied_changed_and_rolled_back() {
    on_both(|| Page::read("docs/first-preseed.md"), follow);
}

#[test]
fn a_first_repository_is_followed_and_its_drift_repaired() {
    on_both(
        || with_author(Page::read("docs/first-repository.md")),
        |lab, mut page| {
            while_watching(lab, &mut page, |page| {
                page.run_until(lab, "sed -i s/limits.cpu/");
                lab.until("grep 'repaired profile/web' watch.log && grep -e '- profile/legacy' watch.log");
                page.run_rest(lab);
            });
        },
    );
}

#[test]
fn a_first_pipeline_checks_a_branch() {
    with_daemons(1, "fake", |lab| {
        follow(lab, with_author(Page::read("docs/first-pipeline.md")));
        lab.sh(0, "cat plan.md", &["### seedbed plan: changes", "2 -> 4", "profile/legacy"]);
    });
}

#[test]
fn the_guides_apply_and_validate() {
    with_cluster(1, "fake", |lab| {
        follow(lab, Page::read("docs/apply.md"));
        follow(lab, Page::read("docs/ci.md"));
    });
}

#[test]
fn the_repository_of_the_readme_drives_an_incus() {
    with_incus(|lab, client| {
        lab.sh(0, &format!("{client} profile create web; {client} profile set web limits.cpu=2"), &[]);
        let mut page = with_author(Page::section("README.md", "A repository that drives an Incus"));
        while_watching(lab, &mut page, |_| {
            lab.sh(0, &format!("sed -i 's/cpu: 2/cpu: 4/' site/server.yaml; {GIT} commit -qam more"), &[]);
            lab.sh(0, "seedbed source sync watch --remote incus", &[]);
            lab.sh(0, &format!("{client} profile set web limits.cpu=8"), &[]);
            lab.until("grep 'repaired profile/web' watch.log");
        });
    });
}

#[test]
fn files_get_manual_changes_and_fixes() {
    with_daemons(1, "fake", |lab| follow(lab, Page::read("docs/editing-files.md")));
}
