//! The tutorial, with real nginx and PostgreSQL, while a client keeps requesting. `make service` builds the image.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use crate::book::{Page, with_cluster};
use crate::lab::Lab;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/service.squashfs");
const REQUEST: &str = "curl -fsS --noproxy '*' --max-time 10 http://10.93.0.1:8080/";

/// Ends the client, also when the page fails.
struct Finished<'a>(&'a AtomicBool);

impl Drop for Finished<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// How many requests fail during `work`.
fn failed_requests(lab: &Lab, commit: &str, work: impl FnOnce()) -> usize {
    let (is_done, mut results) = (AtomicBool::new(false), Vec::new());
    thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                results.push(lab.nodes[1].type_in(lab.dir.path(), REQUEST).status.success());
                thread::sleep(Duration::from_millis(100));
            }
        });
        let _finished = Finished(&is_done);
        work();
    });
    let failed = results.iter().filter(|has_passed| !**has_passed).count();
    println!("{commit}: {failed} of {} requests failed", results.len());
    assert!(results.len() > 3);
    failed
}

/// Provides the root of the image, and the empty repository.
pub fn prepare(lab: &Lab) {
    lab.sh(0, &format!("ln -s {ROOT} shop.squashfs; git init -q --bare -b main shop.git"), &[]);
}

/// A page about this site, with the paths of the laboratory.
pub fn read_page(mut page: Page, lab: &Lab) -> Page {
    let dir = lab.dir.path().display();
    page.replace("/etc/seedbed-age.key", &format!("{dir}/age.key"));
    page.replace("https://git.example.org/shop.git", &format!("file://{dir}/shop.git"));
    page.replace("git -C shop", "git -c user.name=ops -c user.email=ops@example.org -C shop");
    page.replace("curl -s", "curl -s --noproxy '*'");
    page
}

#[test]
#[ignore = "needs a root of Debian, sops and age: make service"]
fn a_service_is_changed_by_commits_alone() {
    with_cluster(3, "linux", |lab| {
        prepare(lab);
        let mut page = read_page(Page::read("docs/first-service.md"), lab);
        page.run_until(lab, "sed -i s/Hello");
        assert_eq!(failed_requests(lab, "a changed configuration", || page.run_until(lab, "echo")), 0);
        failed_requests(lab, "a new password", || page.run_until(lab, "sed -i 's/count"));
        assert_eq!(failed_requests(lab, "a third web server", || page.run_until(lab, "sed -i s/fcgiwrap")), 0);
        assert_eq!(failed_requests(lab, "a bad commit", || page.run_rest(lab)), 0);
        lab.sh(0, "seedbed status", &[]);
    });
}
