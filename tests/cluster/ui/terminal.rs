//! The terminal of the page: its way to an instance, and its screen beside that of tmux.

use std::time::Duration;

use serde_json::{Value, json};

use super::browser::Browser;
use super::sh;
use crate::lab::{Lab, wait_for};

/// Output of programs for a screen of 20 columns and 6 rows.
const OUTPUTS: [&str; 14] = [
    "plain\r\nlines\twith a tab\x08\x08\x08T",
    "exactly twenty chars\r\nand one more than twenty",
    "1\r\n2\r\n3\r\n4\r\n5\r\n6\r\n7\r\n8",
    "abcdefgh\x1b[4G\x1b[2P\r\nabcdefgh\x1b[4G\x1b[2@\r\nabcdefgh\x1b[4G\x1b[2X\r\nabcdefgh\x1b[4G\x1b[1K\r\nabcdefgh\x1b[4G\x1b[K",
    "1\r\n2\r\n3\r\n4\r\n5\r\n6\x1b[2;4r\x1b[4;1H\n\nx\x1b[2;1H\x1bMy\x1b[r",
    "1\r\n2\r\n3\r\n4\r\n5\r\n6\x1b[2H\x1b[2L\x1b[5H\x1b[M",
    "1\r\n2\r\n3\r\n4\r\n5\r\n6\x1b[2S\x1b[T",
    "11\r\n22\r\n33\r\n44\x1b[2;2H\x1b[J",
    "11\r\n22\r\n33\r\n44\x1b[3;1H\x1b[1J",
    "shell\x1b[?1049h\x1b[Heditor\x1b[?1049l again",
    "\x1b[1;38;5;200;48;2;1;2;3mred\x1b[m \x1b]0;a title\x07\x1b[>4;2m\x1b[2 qtext",
    "a\x1b7\x1b[999;999Hz\x1b8b\x1b[3dc\x1b[99Ad\x1b[4b",
    "日本語 e\u{301}\x1b[10Gx",
    "abc\r\x1b[4hXY\x1b[4lZ\r\n\x1b[?7la line that does not wrap!",
];

pub fn a_terminal_reaches_another_member_and_ends_with_its_session(lab: &Lab, watcher: usize, browser: &mut Browser) {
    let other = &lab.nodes[(watcher + 1) % 3].name;
    sh(lab, &format!("seedbed launch base far --target {other}"));
    browser.open("/ui/objects/instance/far");
    browser.click("Terminal");
    the_screen_is_that_of_tmux(lab, browser);
    only_a_flood_is_skipped(browser);
    connect(browser, "echo 'a");
    browser.sees("has a quote without its end");
    connect(browser, "echo 'one'\\ word \"$HOME\"");
    browser.sees("one word $HOME");
    connect(browser, "missing");
    browser.sees("The program has failed: Command not found");
    connect(browser, "env");
    browser.sees("TERM=xterm");
    browser.sees("The program has ended with exit code 0.");
    lab.sh(0, "seedbed audit list", &["terminal/far"]);

    connect(browser, "cat");
    browser.sees("Connected.");
    browser.call("Input.insertText", json!({"text": "<img src=x> größe"}));
    browser.sees("<img src=x> größe");
    browser.audit();
    let programs = || {
        let operations = lab.nodes[0].get("/1.0/operations?recursion=1").expect("the operations");
        operations["running"].as_array().into_iter().flatten().filter(|it| it["class"] == "websocket").count()
    };
    assert_eq!(programs(), 1);
    lab.nodes[watcher].run_ok(&["ui", "--revoke"]);
    wait_for("the program to end", Duration::from_secs(90), || programs() == 0);
    browser.sees("Not connected: This page needs a link or a certificate.");
    browser.sign_in(&lab.nodes[watcher]);
}

fn connect(browser: &mut Browser, program: &str) {
    browser.fill("program", program);
    browser.wait("(it => it && (it.click(), true))(document.querySelector('#connect button:enabled'))");
}

/// Each text arrives at once, with a character that two pieces share.
fn only_a_flood_is_skipped(browser: &mut Browser) {
    browser.value("import('/ui/backlog.js').then((module) => (window.Backlog = module.Backlog))");
    browser.wait("window.Backlog");
    for (count, check) in [
        (500_000, "shown == sent"),
        (4_000_000, r"shown[0] == '\x18' && shown.length < 600000 && sent.endsWith(shown.slice(2))"),
    ] {
        browser.value(&format!(
            "window.sent = 'a' + 'é'.repeat({count}) + 'z', window.shown = '', \
             new Backlog((text) => (shown += text)).add(new TextEncoder().encode(sent)), true"
        ));
        browser.wait("shown.endsWith('z')");
        assert_eq!(browser.value(check), true, "{count}");
    }
}

fn the_screen_is_that_of_tmux(lab: &Lab, browser: &mut Browser) {
    browser.value("import('/ui/screen.js').then((module) => (window.Emulator = module.Screen))");
    browser.wait("window.Emulator");
    for (number, output) in OUTPUTS.iter().enumerate() {
        // The title shows when tmux has read everything.
        lab.write("output", &format!("{output}\x1b]2;shown\x07"));
        let tmux = format!("tmux -u -f /dev/null -S tmux-{number}");
        sh(lab, &format!("LC_ALL=C.UTF-8 {tmux} new-session -d -x 20 -y 6 'stty -opost; cat output; sleep 90'"));
        wait_for("tmux", Duration::from_secs(90), || {
            sh(lab, &format!("{tmux} display -p '#{{pane_title}}'")) == "shown\n"
        });
        let expected = sh(lab, &format!("{tmux} capture-pane -p; {tmux} kill-server"));
        let lines = "screen.lines.map((line) => line.map((cell) => cell.text).join('').trimEnd())";
        let shown =
            browser.value(&format!("(screen => (screen.write({}), {lines}))(new Emulator(20, 6))", json!(output)));
        assert_eq!(shown, expected.lines().collect::<Value>(), "{output:?}");
    }
}
