//! A real terminal: a tmux server of its own with one shell.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::wait_text;
use crate::book::Page;
use crate::instances::lacking;
use crate::lab::Node;

pub struct Terminal {
    socket: PathBuf,
}

impl Terminal {
    /// A shell in the laboratory's directory, in which `seedbed` talks to this member; `None` without tmux.
    pub fn open(node: &Node, width: &str) -> Option<Self> {
        if lacking(&["tmux"]).is_some() {
            seedbed_test_support::skip("tmux is needed: make packages");
            return None;
        }
        let programs = Path::new(env!("CARGO_BIN_EXE_seedbed")).parent().expect("its directory").display();
        let dir = node.state_dir.display();
        let shell =
            format!("cd '{dir}/..' && env -i TERM=screen PS1='% ' PATH='{programs}:/bin' SEEDBED_DIR='{dir}' /bin/sh");
        let terminal = Self { socket: node.state_dir.with_extension("tmux") };
        terminal.tmux(&["new-session", "-d", "-x", width, "-y", "24", &shell]);
        terminal.shows(&["%"]);
        Some(terminal)
    }

    /// Types texts, and keys by the names of tmux.
    pub fn press(&self, keys: &[&str]) {
        self.tmux(&[&["send-keys"][..], keys].concat());
    }

    pub fn resize(&self, width: &str, height: &str) {
        self.tmux(&["resize-window", "-x", width, "-y", height]);
    }

    /// Waits until the screen has all these parts, in which a blank stands for any number of them.
    pub fn shows(&self, parts: &[&str]) -> String {
        let has_all = |screen: &str| {
            let screen = screen.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
            parts.iter().all(|part| screen.contains(part))
        };
        wait_text(&format!("{parts:?}"), || self.tmux(&["capture-pane", "-p"]), has_all)
    }

    /// Waits until the screen has the lines that a page of the book shows.
    pub fn shows_as_in(&self, page: &Page) {
        let shown = page.screen();
        wait_text(&shown.line, || self.tmux(&["capture-pane", "-p"]), |screen| shown.missing(screen).is_empty());
    }

    fn tmux(&self, arguments: &[&str]) -> String {
        let mut command = Command::new("tmux");
        command.env("SHELL", "/bin/sh").args(["-u", "-f", "/dev/null", "-S"]).arg(&self.socket);
        let out = command.args(arguments).output().expect("run tmux");
        String::from_utf8_lossy(&[out.stdout, out.stderr].concat()).into_owned()
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        self.tmux(&["kill-server"]);
    }
}
