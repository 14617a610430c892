//! A person at a pseudo-terminal, who reads each question before answering it.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::process::Child;
use std::sync::mpsc::{Receiver, channel};

use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};

use super::TIMEOUT;
use crate::lab::Node;

pub struct Terminal {
    child: Child,
    keyboard: File,
    output: Receiver<String>,
    screen: String,
    /// How much of the screen was read.
    read_bytes: usize,
}

impl Terminal {
    pub fn start(node: &Node, arguments: &[&str]) -> Self {
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
        let keyboard = File::from(openpt(flags).expect("a terminal"));
        unlockpt(&keyboard).expect("unlocked");
        let far = || ioctl_tiocgptpeer(&keyboard, flags).expect("its other end");
        let mut command = node.space.command(env!("CARGO_BIN_EXE_seedbed"));
        command.args(["--color", "never"]);
        command.args(arguments).env("SEEDBED_DIR", &node.state_dir);
        let child = command.stdin(far()).stdout(far()).stderr(far()).spawn().expect("started");
        let ((sender, output), mut display) = (channel(), keyboard.try_clone().expect("a second handle"));
        std::thread::spawn(move || {
            let mut bytes = [0_u8; 4096];
            while let Ok(count @ 1..) = display.read(&mut bytes) {
                let _the_test_may_be_over = sender.send(String::from_utf8_lossy(&bytes[..count]).into_owned());
            }
        });
        Self { child, keyboard, output, screen: String::new(), read_bytes: 0 }
    }

    /// For each pair: waits for the text and for a question at or after it, and types the answer.
    pub fn talk(mut self, dialogue: &[(&str, &str)]) -> Self {
        for &(expected, answer) in dialogue {
            while !(self.screen[self.read_bytes..].contains(expected) && self.screen.ends_with(": ")) {
                let more = self.output.recv_timeout(TIMEOUT);
                let more = more.unwrap_or_else(|_| panic!("`{expected}` does not come:\n{}", self.screen));
                self.screen.push_str(&more);
            }
            self.read_bytes = self.screen.len();
            writeln!(self.keyboard, "{answer}").expect("typed");
        }
        self
    }

    /// Waits for the end, which must have this code, and returns all that was shown.
    pub fn end(mut self, code: i32) -> String {
        while let Ok(more) = self.output.recv_timeout(TIMEOUT) {
            self.screen.push_str(&more);
        }
        assert!(!self.screen.ends_with(": "), "a question is left:\n{}", self.screen);
        assert_eq!(self.child.wait().expect("its end").code(), Some(code), "{}", self.screen);
        println!("{}", self.screen);
        self.screen
    }
}
