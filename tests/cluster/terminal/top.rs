//! `seedbed top` in a real terminal.

use super::tmux::Terminal;
use super::{apply_with_a_fault, shows};
use crate::book::Page;
use crate::lab::with_three;

#[test]
fn top_shows_the_worst_first_follows_the_cluster_and_never_shows_old_data_as_the_present() {
    with_three(|lab| {
        lab.form();
        apply_with_a_fault(lab);
        shows(&lab.nodes[0], "seedbed top", &["network/br7", "exit 4"]);
        let Some(terminal) = Terminal::open(&lab.nodes[0], "100") else { return };
        terminal.press(&["seedbed top; echo ended with $?", "Enter"]);
        terminal.shows(&["! network/br7 on node2", "NODE3\n> network/br7 Errored ready", "[1 Objects]"]);
        terminal.shows_as_in(&Page::section("docs/terminal.md", "The whole screen: `seedbed top`"));
        terminal.press(&["Enter"]);
        terminal.shows(&["network/br7 · Errored", "node3 ready"]);
        terminal.press(&["2"]);
        terminal.shows(&["> node1 ONLINE", "database-leader"]);
        terminal.press(&["Down"]);
        terminal.shows(&["> node2"]);
        terminal.press(&["?"]);
        terminal.shows(&["move by a page"]);

        let profiles: String = (10..70).map(|number| format!("- {{name: web{number}}}\n")).collect();
        lab.nodes[1].run_ok(&["apply", &lab.write("many.yaml", &format!("profiles:\n{profiles}"))]);
        terminal.press(&["1/object=*web*", "Enter"]);
        terminal.shows(&["> profile/web10", "of 60 · /object=*web*"]);
        terminal.press(&["End"]);
        terminal.shows(&["> profile/web69", "-60 of 60"]);
        terminal.resize("3", "2");
        terminal.shows(&["…"]);
        terminal.resize("44", "14");
        terminal.press(&["Escape"]);
        terminal.shows(&["> network/br7 Errored 2/3 ready", "q quit"]);
        terminal.resize("100", "24");

        lab.nodes[0].run_ok(&["config", "set", "cluster.offline_threshold=600"]);
        lab.nodes[2].kill9();
        terminal.press(&["4"]);
        terminal.shows(&["node3 has been silent", "on node3: seedbed doctor"]);
        lab.nodes[1].kill9();
        terminal.press(&["1"]);
        terminal.shows(&["as node1 last knew them", "network/br7 unknown ready ? ?"]);
        lab.nodes[0].kill9();
        terminal.shows(&["Nothing is known now", &"\n".repeat(15)]);
        lab.nodes[0].start();
        terminal.shows(&["network/br7 unknown"]);
        terminal.press(&["q"]);
        terminal.shows(&["% seedbed top", "ended with 4"]);
        terminal.press(&["echo $((6 * 7))", "Enter"]);
        terminal.shows(&["7))\n", "42\n"]);
    });
}
