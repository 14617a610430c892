//! The options of lists, and tables on a narrow terminal.

use super::tmux::Terminal;
use super::{shows, typed};
use crate::lab;

const PROFILES: &str = "
profiles:
- {name: web10, description: front}
- {name: web2, description: front}
- {name: db1, description: back}
";

const LISTS: &str = "list, status, history, drift, explain, get network, cluster list, cluster list-tokens, \
    cluster group list, cluster upgrade, config trust list, config trust list-tokens, image list, image alias list, storage list, \
    project list, source list, hold list, audit list, audit verify, operation list, warning list, webhook list";

#[test]
fn lists_are_filtered_sorted_and_cut_in_every_format_and_fit_a_narrow_terminal() {
    lab::with(&["10.93.0.1"], |lab| {
        lab.form();
        let node = &lab.nodes[0];
        node.run_ok(&["apply", &lab.write("profiles.yaml", PROFILES)]);
        assert!(typed(node, "seedbed profile delete web2 --filter x").ends_with("exit 64\n"));
        assert!(typed(node, "seedbed get profile web2 --sort name").contains("does not print one\nexit 64"));
        for (options, names) in [
            ("--sort name", "db1 default web2 web10"),
            ("--sort -description,name --filter name!=default", "web2 web10 db1"),
            ("--filter BACK", "db1"),
            ("--filter 'NAME=w*' --filter 'name>web2' --filter 'used_by<=0'", "web10"),
        ] {
            let text = shows(node, &format!("seedbed profile list -f csv --columns name {options}"), &["exit 0"]);
            assert_eq!(text.replace('\n', " "), format!("{names} exit 0 "), "{options}");
        }
        let json = |options: &[&str]| -> serde_json::Value {
            let arguments = [&["profile", "list", "-f", "json", "--filter", "name=web2"][..], options].concat();
            serde_json::from_str(&node.run_ok(&arguments)).expect("JSON")
        };
        assert_eq!(json(&[]), serde_json::json!([node.get("/1.0/profiles/web2")]));
        assert_eq!(json(&["--columns", "description"]), serde_json::json!([{"description": "front"}]));
        assert_eq!(node.run_ok(&["cluster", "upgrade", "--columns", "member"]), "MEMBER\nnode1\n");
        assert!(typed(node, "seedbed cluster upgrade --all --filter node2").ends_with("exit 64\n"));
        for list in LISTS.split(", ") {
            let text = typed(node, &format!("seedbed {list} --sort colour"));
            assert!(text.contains("has no column `colour`; it has ") && text.ends_with("exit 64\n"), "{list}: {text}");
        }

        let Some(terminal) = Terminal::open(node, "39") else { return };
        terminal.press(&["seedbed cluster list", "Enter"]);
        terminal.shows(&["\nNAME node1\nURL https://10.93.0.1:8443\n", "\nSTATE ONLINE\n"]);
    });
}
