//! A git source in the browser: its commits, the health of its objects, its waves, and actions on what it owns.

use std::time::Duration;

use super::browser::Browser;
use super::sh;
use crate::lab::{Lab, wait_for};

const GIT: &str = "git -C shop -c user.name='Shop team' -c user.email=shop@example.org";
/// The state beside the heading.
const BADGE: &str = "document.querySelector('.bar .state').textContent";

/// Commits a database with this health check, and two web servers that come after it. All have a file with the subject.
pub fn commit(lab: &Lab, check: &str, subject: &str) {
    let shared = format!("image: base, state: running, files: {{/etc/motd: {{content: '{subject}'}}}}");
    let db = format!("{{name: db, {shared}, health: {{exec: ['{check}'], interval: 1s, grace: 1s, failures: 1}}}}");
    let app = format!("{{name: app, count: 2, after: [db], {shared}, health: {{exec: ['true'], interval: 1s}}}}");
    lab.write("shop/site.yaml", &format!("instances:\n- {db}\n- {app}\n"));
    sh(lab, &format!("{GIT} add site.yaml && {GIT} commit --quiet --message '{subject}'"));
}

pub fn start_shop(lab: &Lab) {
    sh(lab, "git init --quiet shop");
    commit(lab, "true", "Open the shop");
    sh(lab, "seedbed source add shop --git \"file://$PWD/shop\" --interval 1s && seedbed source sync shop");
}

pub fn a_source_shows_its_commit_its_health_and_its_waves(lab: &Lab, browser: &mut Browser) {
    start_shop(lab);
    browser.open("/ui/sources");
    browser.click("shop");
    browser.sees(&format!("In force {} Open the shop by Shop team", &sh(lab, "git -C shop rev-parse HEAD")[..12]));
    browser.sees("3 healthy");
    browser.wait(&format!("{BADGE} == 'Ready'"));
    an_action_that_the_source_would_undo_offers_a_hold(lab, browser);

    // From here on the page follows by itself.
    browser.open("/ui/sources/shop");
    commit(lab, "false", "Move the database to <b>port 5433</b>");
    browser.sees("Move the database to <b>port 5433</b>");
    browser.sees("1 of 3 failed instance/db 2 of 3 held back instance/app-1 3 of 3 held back instance/app-2");
    browser.sees("2 held back, 1 failing");
    browser.sees("instance/app-1 Held back held back");
    browser.sees("It owns 3 objects, and 1 is failing.");
    browser.sees("Sync Ready");
    browser.wait(&format!("{BADGE} == 'Degraded'"));
    browser.audit();
    browser.open("/ui/sources");
    browser.sees("shop Degraded");
    for command in ["seedbed source list", "seedbed source show shop"] {
        let shown = sh(lab, command);
        assert!(shown.contains("its objects are degraded (2 held back, 1 failing)"), "{shown}");
    }
    assert!(sh(lab, "seedbed source show shop --format json").contains("\"held_back\": 2"));
    browser.open("/ui/instances");
    browser.sees("db Running Degraded default");
    browser.sees("app-1 Running held back default");
    browser.open("/ui/objects/instance/app-2");
    browser.sees("held back its files are not written, because an instance of an earlier wave is not ready");
    browser.open("/ui/objects/instance/db");
    browser.sees("Unhealthy");

    browser.click("Its source");
    sh(lab, &format!("echo 'instances: 7' > shop/site.yaml && {GIT} commit --quiet --all --message 'A typo'"));
    browser.wait("/In force \\w+ Move the database[^]*Not in force \\w+ A typo/.test(document.body.innerText)");
    commit(lab, "true", "Repair the database");
    browser.sees("3 healthy");
    browser.wait(&format!("{BADGE} == 'Ready' && !/Rollout to|A typo/.test(document.body.innerText)"));
    assert!(!sh(lab, "seedbed source list").contains("degraded"));
}

fn an_action_that_the_source_would_undo_offers_a_hold(lab: &Lab, browser: &mut Browser) {
    let is = |status: &str| lab.nodes[0].get("/1.0/instances/app-1").is_some_and(|it| it["status"] == status);
    browser.open("/ui/objects/instance/app-1");
    browser.sees("Healthy Its health check passes.");
    browser.sees("The source shop declares it running, and will undo a stop.");
    browser.audit();
    browser.fill("reason", "disk check");
    browser.click("Hold and stop");
    browser.sees("It is held until");
    sh(lab, "seedbed source sync shop");
    assert!(is("Stopped") && sh(lab, "seedbed hold list").contains("disk check"));
    browser.click("Its source");
    browser.sees("2 healthy, 1 on hold");
    browser.open("/ui/objects/instance/app-1");
    browser.click("Release");
    wait_for("the source to start it", Duration::from_secs(90), || is("Running"));
    sh(lab, "seedbed source sync shop");
}
