//! What an operator sees in a terminal.

mod diagnosis;
mod lists;
pub mod tmux;
mod top;

use std::process::Output;
use std::time::Duration;

use crate::lab::{Lab, Node, wait_for};

pub const TIMEOUT: Duration = Duration::from_secs(90);

const SITE: &str = "
storage_pools:
- {name: data, driver: dir}
networks:
- name: br7
  config: {ipv4.address: none, ipv6.address: none}
  members: {node2: {bridge.external_interfaces: uplink}}
";

/// Applies a pool, and a network that node2 cannot make: its uplink is a bridge.
pub fn apply_with_a_fault(lab: &Lab) {
    lab.nodes[1].shell("ip link add uplink type bridge");
    lab.nodes[0].run(&["apply", "--timeout", "1s", &lab.write("site.yaml", SITE)]);
    lab.nodes[0].wait_status("/1.0/networks/br7", "Errored");
    lab.nodes[0].wait_status("/1.0/storage-pools/data", "Created");
}

/// Reads a text until it is as wanted. Each new one is printed, for the report of a failure.
pub fn wait_text(what: &str, mut read: impl FnMut() -> String, is_wanted: impl Fn(&str) -> bool) -> String {
    let mut last = String::new();
    wait_for(what, TIMEOUT, || {
        let text = read();
        if text != last {
            println!("{text}");
        }
        last = text;
        is_wanted(&last)
    });
    last
}

/// Types a line until its output has these parts. On a busy machine a member may be without a leader for a moment.
fn shows(node: &Node, line: &str, parts: &[&str]) -> String {
    wait_text(&format!("{line}: {parts:?}"), || typed(node, line), |text| parts.iter().all(|part| text.contains(part)))
}

/// Both outputs of a line, and `exit N`.
fn typed(node: &Node, line: &str) -> String {
    let Output { status, stdout, stderr } = node.type_in(node.state_dir.parent().expect("a directory"), line);
    format!("{}exit {}\n", String::from_utf8_lossy(&[stdout, stderr].concat()), status.code().unwrap_or(-1))
}
