//! The Debian package on a clean Debian 12 that has booted, as `docs/installing.md` says. `make deb-test` builds both.

use super::{TIMEOUT, with_site};
use crate::book::Page;
use crate::lab::wait_for;

const TOP: &str = env!("CARGO_MANIFEST_DIR");

#[test]
#[ignore = "needs the package and a root of Debian: make deb-test"]
fn the_package_is_installed_upgraded_and_removed_without_surprises() {
    with_site(1, "linux", |site| {
        site.script("cp \"$1\"/target/debian-clean.squashfs root.squashfs", TOP);
        site.publish("debian/12", "20260101");
        site.ok(0, "seedbed launch images:debian/12 d1", "d1 is running");
        wait_for("the boot", TIMEOUT, || {
            site.run(0, "lxc exec d1 -- systemctl is-active multi-user.target").contains("exit 0")
        });
        for files in ["target/test-package/seedbed.deb", "tests/cluster/images/package-checks", "examples/systemd/*"] {
            site.ok(0, &format!("lxc file push {TOP}/{files} d1/srv/"), "");
        }
        let mut page = Page::read("docs/installing.md");
        for (start, state) in [
            ("apt-get install", "installed"),
            ("systemctl enable", "started"),
            ("seedbed waitready", "in_use"),
            ("apt-get install", "upgraded"),
            ("systemctl restart", "restarted"),
            ("apt-get purge", "purged"),
        ] {
            let step = page.take(start);
            step.check(&site.lab.nodes[0].run(&["exec", "d1", "--", "sh", "-c", &format!("cd /srv; {}", step.line)]));
            site.ok(0, &format!("lxc exec d1 -- sh /srv/package-checks {state}"), "");
        }
    });
}
