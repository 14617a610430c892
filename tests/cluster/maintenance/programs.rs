//! Several releases to install on the machines. The later ones are this test program, which links the same library and declares
//! a higher level: a second build of the library would take minutes.

use std::ffi::OsString;

use seedbed_model::Level;
use seedbed_service::Release;

use crate::lab::Node;

pub const NEXT: Level = Level(Level::NEWEST.0 + 1);

/// What can be installed.
#[derive(Clone, Copy)]
pub enum Program {
    /// The program as it is shipped.
    Current,
    /// One of the next level.
    Next,
    /// One that serves no clients below the next level.
    Demanding,
    /// One that does not run.
    Broken,
}

fn path(node: &Node) -> String {
    node.state_dir.with_extension("seedbed").display().to_string()
}

impl Program {
    /// Replaces the program of a machine, as a package manager does. A daemon that runs is not touched.
    pub fn install(self, node: &Node) {
        let later = |level_min: Level| {
            let test = "--exact maintenance::programs::main_of_later_releases --ignored --nocapture --quiet";
            let program = std::env::current_exe().expect("this program");
            format!("RUST_MIN_STACK=8388608 LATER_LEVEL_MIN={level_min} exec -a \"$0\" '{}' {test}", program.display())
        };
        let run = match self {
            Self::Current => format!("exec -a \"$0\" '{}' $LATER_ARGUMENTS", env!("CARGO_BIN_EXE_seedbed")),
            Self::Next => later(Level::FLOOR),
            Self::Demanding => later(NEXT),
            Self::Broken => "exit 127".to_owned(),
        };
        // The laboratory names the shipped program first. The harness has arguments of its own, so ours go around it.
        let arguments = "[[ $1 == /* ]] && shift\n[[ $1 == --exact ]] || export LATER_ARGUMENTS=\"$*\"";
        // Another process writes it: a file that this one had open while another test forked could not be executed.
        let script = format!(
            "cat > {0}.new <<'END'\n#!/bin/bash\n{arguments}\n{run}\nEND\nchmod +x {0}.new; mv {0}.new {0}",
            path(node)
        );
        assert_eq!(node.shell(&script), "");
    }

    /// Installs it and starts its daemon, without waiting for that.
    pub fn start(self, node: &mut Node) {
        self.install(node);
        let path = path(node);
        node.start_as(&[path.as_str()], &["--host", "fake"]);
    }
}

#[test]
#[ignore = "no test: other tests run it as a program"]
fn main_of_later_releases() {
    let read = |name: &str| std::env::var_os(name).map(|value| value.to_string_lossy().into_owned());
    let (Some(arguments), Some(level_min)) = (read("LATER_ARGUMENTS"), read("LATER_LEVEL_MIN")) else { return };
    let level_min = Level(level_min.parse().expect("a level"));
    Release { version: "99.0.0".to_owned(), level: NEXT, level_min }.declare().expect("the first");
    let exit = seedbed_member_commands::run(["seedbed"].into_iter().chain(arguments.split(' ')).map(OsString::from));
    std::process::exit(i32::from(exit.code()));
}
