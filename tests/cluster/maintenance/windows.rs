//! Sources apply only within their maintenance windows.

use jiff::{SignedDuration, Timestamp};

use super::{TIMEOUT, refused};
use crate::book::Page;
use crate::lab::{wait_for, with};
use crate::sources::{status, wait_state};

/// A daily window of an hour that opens in so many seconds, and when that is, in milliseconds.
fn window_in(seconds: i64) -> (String, i64) {
    let start = Timestamp::now() + SignedDuration::from_secs(seconds);
    let end = start + SignedDuration::from_hours(1);
    (format!("{}-{}", start.strftime("%H:%M:%S"), end.strftime("%H:%M:%S")), start.as_second() * 1000)
}

#[test]
fn a_change_is_checked_at_once_and_applied_when_the_window_opens() {
    with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        let (one, later) = (&lab.nodes[0], window_in(7200).0);
        let site = lab.write("site.yaml", "profiles: [{name: site, colour: red}]");
        one.run_ok(&["source", "add", "site", "--path", &site, "--interval", "1s", "--window", &later]);
        wait_state(one, "site", "Stalled");
        lab.write("site.yaml", "profiles: [{name: site}]");
        let repository = lab.dir.path().join("repo").display().to_string();
        one.shell(&format!(
            "git init -q {repository}; cd {repository}; echo 'profiles: [{{name: repo}}]' > a.yaml; git add .; \
             git -c user.name=a -c user.email=a@example.org commit -qm first"
        ));
        let url = format!("file://{repository}");
        one.run_ok(&["source", "add", "repo", "--git", &url, "--interval", "1h", "--window", &later]);
        for name in ["site", "repo"] {
            wait_for("the wait for the window", TIMEOUT, || status(one, name)["reason"] == "OutsideWindow");
            refused(one, &format!("source sync {name}"), 5, "waits for the window at");
            assert_eq!(one.get(&format!("/1.0/profiles/{name}")), None);
        }
        refused(one, "source set site --window tonight", 1, "is not a window");
        refused(one, "source set site --interval soon", 1, "interval");
        one.run_ok(&["source", "set", "repo", "--interval", "2h"]);
        assert_eq!(one.get("/1.0/sources/repo").expect("the source")["interval"], "2h");

        let (soon, opening_ms) = window_in(3);
        for name in ["site", "repo"] {
            one.run_ok(&["source", "set", name, "--window", &later, "--window", &soon]);
        }
        for name in ["site", "repo"] {
            assert!(wait_state(one, name, "Ready")["last_success"].as_i64() >= Some(opening_ms));
            assert!(one.get(&format!("/1.0/profiles/{name}")).is_some());
        }
        Page::section("docs/operating/maintenance.md", "Maintenance windows for sources").run_rest(lab);
        assert!(!one.run_ok(&["source", "show", "site"]).contains("applies only"));
    });
}
