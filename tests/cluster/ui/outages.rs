//! Every screen while members are cut off. The browser runs on the first machine, and so always reaches that member.

use std::time::Duration;

use super::axe::violations;
use super::browser::Browser;
use super::{fixture, screens, sh, with_site};
use crate::lab::{Lab, Node, wait_for};

const ALERT: &str = "document.querySelector('main [role=alert]')";

/// Waits until exactly one member, leaving out one that is cut off, says that it leads.
fn leader_without(lab: &Lab, away: Option<usize>) -> usize {
    let leads =
        |node: &Node| node.get("/1.0/metrics").is_some_and(|text| text.to_string().contains(r"\nseedbed_leader 1"));
    let mut leaders: Vec<usize> = Vec::new();
    wait_for("one leader", Duration::from_secs(90), || {
        leaders = (0..lab.nodes.len()).filter(|at| Some(*at) != away && leads(&lab.nodes[*at])).collect();
        leaders.len() == 1
    });
    leaders[0]
}

#[test]
#[ignore = "holds an election for each screen: make ui"]
fn every_screen_that_is_opened_during_a_leader_change_recovers_by_itself() {
    with_site(|lab| {
        let browser = &mut Browser::signed_in(lab, &lab.nodes[0]);
        for (name, path, text) in screens(lab) {
            let old = leader_without(lab, None);
            lab.cable(old + 1, "down");
            browser.load(&path);
            let status = browser.status();
            assert!(status == 200 || status == 503, "{name}: {}", browser.value("document.body.innerText"));
            let new = leader_without(lab, Some(old));
            println!("{name}: {status} while {} took over from {}", lab.nodes[new].name, lab.nodes[old].name);
            lab.cable(old + 1, "up");
            browser.sees(text);
            browser.wait(&format!("!{ALERT} && !document.body.innerText.includes('It cannot be applied')"));
            lab.nodes.iter().for_each(|node| node.wait_members(3, "Online"));
        }
        browser.audit();
    });
}

/// What a screen says about node2 when that is silent. The others must read as always.
fn about_silence(screen: &str) -> Option<&'static str> {
    match screen {
        "overview" => Some("node2 does not answer."),
        "member" => Some("Silent for"),
        "object" => Some("node2 offline"),
        "instances" => Some("web-1 unknown Degraded default node2"),
        "volumes" => Some("data/custom/cache offline default node2"),
        "drift" => Some("The host of node2 is unknown"),
        "upgrade" => Some("Offline"),
        _ => None,
    }
}

#[test]
#[ignore = "needs axe-core: make ui"]
fn no_screen_takes_a_silent_member_or_a_cluster_without_a_leader_for_well() {
    with_site(|lab| {
        sh(lab, "seedbed storage volume create data cache --target node2");
        sh(lab, "seedbed launch base local --target node1");
        let (browser, all, mut found) = (&mut Browser::signed_in(lab, &lab.nodes[0]), screens(lab), Vec::new());
        lab.cable(2, "down");
        for (name, path, text) in &all {
            browser.open(path);
            browser.sees(about_silence(name).unwrap_or(*text));
            browser.audit();
            if about_silence(name).is_some() {
                found.extend(violations(browser));
            }
        }
        lab.cable(3, "down");
        browser.wait(ALERT);
        for (name, path, _) in &all {
            browser.load(path);
            browser.sees("Nothing can be changed now");
            // These two are worked out anew, which is never done from outdated data.
            let status = if ["drift", "back"].contains(name) { 503 } else { 200 };
            let claim = browser.value(&fixture("claim.js"));
            if browser.status() != status || !claim.is_null() {
                found.push(format!("{name} without a leader: {}, {claim}", browser.status()));
            }
            browser.audit();
        }
        // The terminal stays on offer, because a command in an instance needs no log entry.
        sh(lab, "seedbed exec local -- true");
        browser.load("/ui/plans/database");
        found.extend(violations(browser));
        assert!(found.is_empty(), "{}", found.join("\n"));
        lab.cable(2, "up");
        lab.cable(3, "up");
        browser.click("Apply");
        lab.nodes[0].wait_status("/1.0/networks/back", "Created");
    });
}
