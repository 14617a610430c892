//! The page in a browser. One browser and one cluster serve all of it, because starting them is most of the time.

use std::time::Duration;

use serde_json::json;

use super::browser::Browser;
use super::{screens, sh, with_site};
use crate::lab::{Lab, wait_for};

#[test]
fn an_operator_reads_acts_and_watches_members_fail() {
    with_site(|lab| {
        let watcher = (lab.leader() + 1) % 3;
        let browser = &mut Browser::signed_in(lab, &lab.nodes[watcher]);
        for (_, path, text) in screens(lab) {
            browser.open(&path);
            browser.sees(text);
            browser.audit();
        }
        the_audit_finds_planted_barriers(browser);
        keys_work_and_typing_survives_a_change(lab, browser);
        browser.call("Emulation.setScriptExecutionDisabled", json!({"value": true}));
        drift_is_resolved(lab, browser);
        browser.call("Emulation.setScriptExecutionDisabled", json!({"value": false}));
        an_instance_is_stopped_and_started(lab, browser);
        a_plan_is_applied_kept_and_taken_back(lab, browser);
        super::sources::a_source_shows_its_commit_its_health_and_its_waves(lab, browser);
        super::terminal::a_terminal_reaches_another_member_and_ends_with_its_session(lab, watcher, browser);
        members_fail(lab, watcher, browser);
    });
}

fn the_audit_finds_planted_barriers(browser: &mut Browser) {
    browser.value("footer = document.querySelector('footer'); footer.append(document.createElement('input'))");
    browser.value("footer.style.color = '#ccc'; footer.style.width = '3000px'");
    let found = browser.barriers().to_string();
    assert!(found.contains("label:") && found.contains("color-contrast:") && found.contains("reflow:"), "{found}");
}

fn keys_work_and_typing_survives_a_change(lab: &Lab, browser: &mut Browser) {
    browser.open("/ui");
    browser.press("?");
    browser.sees("Next and previous row");
    browser.press("?");
    browser.press("/");
    browser.call("Input.insertText", json!({"text": "late"}));
    sh(lab, "seedbed profile create late");
    browser.sees("profile/late");
    browser.wait("document.activeElement.value == 'late'");
    browser.click("Filter");
    browser.press("ArrowDown");
    browser.wait("document.activeElement.textContent == 'profile/late'");
}

/// The overview has the counts and the notices of `status`.
fn the_overview_agrees_with_status(lab: &Lab, browser: &mut Browser, parts: &[&str]) {
    let status = sh(lab, "seedbed status 2>&1 || true");
    let counts = status.lines().find(|line| line.contains(" objects: ")).and_then(|line| line.split(" · ").next());
    browser.open("/ui/");
    browser.sees(counts.expect("the summary of status"));
    for part in parts {
        assert!(status.contains(part), "{status}");
        browser.sees(part);
    }
    assert_eq!(browser.value("document.querySelector('.hero').classList.contains('good')"), false);
}

fn drift_is_resolved(lab: &Lab, browser: &mut Browser) {
    the_overview_agrees_with_status(lab, browser, &["1 drifted"]);
    browser.open("/ui/drift");
    browser.fill("reason", "load test");
    browser.click("Hold");
    assert!(sh(lab, "seedbed hold list").contains("load test"));
    the_overview_agrees_with_status(lab, browser, &["1 drifted", "profile/web is held until"]);
    browser.open("/ui/objects/profile/web");
    browser.sees("profile/web is held until");
    browser.open("/ui/drift");
    browser.screen(390, "light");
    let found = "document.querySelector('[data-label=By]').getBoundingClientRect().right <= innerWidth";
    assert_eq!(browser.value(found), true);
    browser.screen(1200, "light");
    browser.click("Release");
    sh(lab, "seedbed profile set web limits.cpu=6");
    browser.click("Put back");
    browser.sees("profile/web has been changed since");
    browser.click("Drift");
    browser.click("Put back");
    assert_eq!(sh(lab, "seedbed profile get web limits.cpu"), "2\n");
    sh(lab, "seedbed profile set web limits.cpu=4 && seedbed profile unset web limits.memory");
    browser.click("Drift");
    browser.click("Accept");
    browser.sees("No drift was found.");
    assert_eq!(sh(lab, "seedbed profile get web limits.cpu"), "4\n");
}

fn an_instance_is_stopped_and_started(lab: &Lab, browser: &mut Browser) {
    let status = || lab.nodes[0].get("/1.0/instances/web-1").expect("the instance")["status"].clone();
    browser.open("/ui/objects/instance/web-1");
    browser.sees("web-1 has started");
    let flooded =
        r"it => (it.firstChild.append('boot\n'.repeat(100)), it.offsetHeight < 300 && it.scrollHeight > 2000)";
    browser.wait(&format!("({flooded})(document.querySelector('.console'))"));
    browser.click("Stop");
    browser.sees("The instance is stopped.");
    assert_eq!(status(), "Stopped");
    browser.sees("It is not running. It was stopped on request.");
    browser.audit();
    browser.click("Start");
    browser.sees("The instance is running.");
    assert_eq!(status(), "Running");
    browser.sees("It has no health check.");
    browser.sees("It has no backup target. It has no replica.");
    browser.click("Restart");
    browser.sees("The instance was restarted.");
    browser.fill("snapshot", "before-upgrade");
    browser.click("Take a snapshot");
    browser.wait(r"/before-upgrade\s.*\snever/.test(document.body.innerText)");
    assert!(lab.nodes[0].get("/1.0/instances/web-1/snapshots/before-upgrade").is_some());
    browser.audit();
}

fn a_plan_is_applied_kept_and_taken_back(lab: &Lab, browser: &mut Browser) {
    let node = &lab.nodes[0];
    let before = node.get("/1.0/seedbed/history").expect("the history")[0]["revision"].to_string();
    browser.open("/ui/plans/database");
    assert_eq!(browser.value("document.querySelector('pre').textContent"), sh(lab, "cat plan.txt"));
    browser.fill("confirm_ms", "600000");
    browser.fill("reason", "new & <b>bold</b>");
    browser.click("Apply");
    browser.wait("(it => parseInt(it.textContent) < it.dataset.leftMs / 1000)(document.querySelector('[role=timer]'))");
    browser.audit();
    browser.click("Keep it");
    browser.sees("network/back Converged ready ready ready");
    assert!(node.get("/1.0/seedbed/confirm").expect("its state")["pending"].is_null());
    browser.open("/ui/plans/database");
    browser.sees("was used already");
    browser.click("Drop");
    browser.sees("No plan is saved.");
    browser.open(&format!("/ui/history/{before}"));
    browser.click("Back to this");
    browser.fill("reason", "too early");
    browser.click("Go back");
    wait_for("the profile to go", Duration::from_secs(90), || node.request("GET", "/1.0/profiles/db", None).0 == 404);
    browser.open("/ui/history");
    browser.sees("“new & <b>bold</b>”");
    browser.sees("“too early”");
    browser.open("/ui");
}

/// The page is never opened again here: all of it arrives by events.
fn members_fail(lab: &mut Lab, watcher: usize, browser: &mut Browser) {
    lab.nodes[watcher].run_ok(&["config", "set", "cluster.offline_threshold=600"]);
    let first = Some(lab.leader()).filter(|leader| *leader != watcher).unwrap_or((watcher + 1) % 3);
    lab.nodes[first].kill9();
    browser.sees(&format!("{} does not answer.", lab.nodes[first].name));
    browser.sees(&format!("on {}: seedbed doctor", lab.nodes[first].name));
    browser.wait(&format!("/(?<!{}):8443 · leader/.test(document.body.innerText)", lab.nodes[first].address));
    browser.audit();
    lab.nodes[3 - watcher - first].kill9();
    browser.sees("Nothing can be changed now");
    browser.sees("storage-pool/data unknown");
    browser.audit();
    lab.nodes[watcher].kill9();
    browser.sees("This member does not answer");
    browser.sees("storage-pool/data unknown unknown unknown unknown");
}
