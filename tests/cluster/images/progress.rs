//! What an apply and `lxc launch` show while an image comes slowly.

use super::with_site;
use crate::book::Page;
use crate::terminal::tmux::Terminal;

const SITE: &str = "
images: [{name: base, source: 'https://own.test#debian/12'}]
instances: [{name: web1, image: base, state: running}]
";

#[test]
fn an_apply_shows_each_open_placement_and_the_time_left_of_a_download() {
    with_site(1, "fake", |site| {
        site.script("truncate -s 4M root.squashfs", "");
        site.publish("debian/12", "20260101");
        site.server.content.lock().is_slow = true;
        site.lab.write("site.yaml", SITE);
        let Some(terminal) = Terminal::open(&site.lab.nodes[0], "100") else { return };
        terminal.press(&["seedbed apply --yes site.yaml", "Enter"]);
        terminal.shows(&["0/2 objects", "remote-image/base on node1: ", " left · ", "instance/web1 on node1: "]);
        terminal.shows_as_in(&Page::section("docs/terminal.md", "The progress of an apply"));
        terminal.press(&["C-c"]);
        terminal.shows(&["You have stopped watching", "\n%\n"]);

        terminal
            .press(&["seedbed apply --yes site.yaml 2>&1 | sed -u 's/.* left /piped: left /'; seedbed top", "Enter"]);
        terminal.shows(&["piped: left · "]);
        site.server.content.lock().is_slow = false;
        terminal.shows(&["[1 Objects]"]);
        terminal.press(&["3"]);
        terminal.shows(&["> web1 RUNNING", " % "]);
    });
}

#[test]
fn lxc_launch_shows_the_pull_on_another_member() {
    with_site(2, "fake", |site| {
        site.script("truncate -s 4M root.squashfs", "");
        site.publish("24.04", "20260101");
        site.server.content.lock().is_slow = true;
        let Some(terminal) = Terminal::open(&site.lab.nodes[0], "100") else { return };
        terminal.press(&["LXD_DIR=node1 LXD_CONF=lxc lxc launch ubuntu:24.04 c1 --target node2", "Enter"]);
        terminal.shows(&["Retrieving image: pulling the image"]);
        site.server.content.lock().is_slow = false;
        terminal.shows(&["Starting c1"]);
    });
}
