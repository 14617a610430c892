//! `seedbed logs` and `seedbed doctor`, and the commands of their page.

use serde_json::Value;

use super::tmux::Terminal;
use super::{apply_with_a_fault, shows, typed, wait_text};
use crate::book::Page;
use crate::lab::with_three;

#[test]
fn doctor_and_logs_lead_to_each_fault() {
    with_three(|lab| {
        shows(&lab.nodes[0], "seedbed doctor", &["ok       storage: dir", "error    daemon: cannot reach", "exit 1"]);
        // Each command of the laboratory has mounts of its own.
        let without_tools = "mount -t tmpfs none /usr/sbin && seedbed doctor";
        shows(&lab.nodes[0], without_tools, &["→ apt install lvm2\n", "apt install nftables\n"]);
        lab.form();
        // The disk of the machine that runs this may be nearly full, which is a warning.
        let well = shows(&lab.nodes[0], "seedbed doctor", &["1 more may fail", "\n0 errors"]);
        assert_eq!(well.contains(" 0 warnings"), well.ends_with("exit 0\n"), "{well}");
        apply_with_a_fault(lab);
        let mut page = Page::read("docs/terminal.md");
        for start in ["seedbed cluster list", "seedbed logs", "seedbed doctor"] {
            let step = page.take(start);
            let is_shown =
                |text: &str| step.missing(text).is_empty() && text.ends_with(&format!("exit {}\n", step.code));
            wait_text(start, || typed(&lab.nodes[0], &step.line), is_shown);
        }
        shows(&lab.nodes[2], "seedbed logs node2 --grep network/br7", &["uplink", "exit 0"]);

        lab.nodes[2].kill9();
        shows(&lab.nodes[0], "seedbed doctor", &["error    node3: silent for", "→ on node3: seedbed doctor"]);
        lab.nodes[1].kill9();
        let alone =
            shows(&lab.nodes[0], "seedbed doctor", &["error    quorum: node1", "recover-from-quorum-loss", "exit 1"]);
        assert!(!alone.contains("cluster remove") && !alone.contains("br7"), "advice on old data: {alone}");
        shows(&lab.nodes[0], "seedbed logs", &["node1  INFO", "The log of node2 is missing", "exit 4"]);
    });
}

#[test]
fn logs_are_merged_by_time_and_followed_through_the_restart_of_a_member() {
    with_three(|lab| {
        lab.form();
        let text =
            shows(&lab.nodes[1], "seedbed logs --since 1h -f json", &["node3 has no lines from before", "exit 0"]);
        let records: Vec<Value> = text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        let time =
            |record: &Value| record["at"].as_str().expect("a time").parse::<jiff::Timestamp>().expect("RFC 3339");
        assert!(records.iter().map(time).is_sorted(), "{text}");
        assert!(lab.nodes.iter().all(|node| records.iter().any(|record| record["member"] == node.name)), "{text}");
        assert!(!text.contains("sekret"), "{text}");
        assert_eq!(shows(&lab.nodes[1], "seedbed logs -n 2", &["exit 0"]).lines().count(), 3);
        assert!(!shows(&lab.nodes[1], "seedbed logs --level warn", &["exit 0"]).contains("INFO"));
        shows(&lab.nodes[1], "seedbed logs node9", &["there is no member node9", "exit 1"]);
        assert_eq!(lab.nodes[1].request("GET", "/1.0/seedbed/logs?level=loud", None).0, 400);

        let Some(terminal) = Terminal::open(&lab.nodes[0], "250") else { return };
        terminal.press(&["seedbed logs node3 --follow --grep socket=", "Enter"]);
        terminal.shows(&["node3 INFO ready"]);
        lab.nodes[2].kill9();
        terminal.shows(&["The log of node3 is missing"]);
        lab.nodes[2].start();
        assert_eq!(terminal.shows(&["node3 INFO ready member=node3"]).matches("ready member=").count(), 2);
        lab.nodes[0].kill9();
        terminal.shows(&["! Trying again"]);
    });
}
