//! The commands of a page, which a test types one after the other.

use std::collections::VecDeque;
use std::fs;

use super::markdown::{self, Block};
use super::step::Step;
use crate::lab::{Lab, Node};

/// A page, or a section of one, with the commands that have not been typed yet.
pub struct Page {
    path: String,
    blocks: Vec<Block>,
    left: VecDeque<Step>,
}

impl Page {
    /// A whole page, by its path from the top of the repository.
    pub fn read(path: &str) -> Self {
        Self::of(path, markdown::blocks(&markdown::read(path)))
    }

    /// What stands below a heading (given without its `#`), with its subsections.
    pub fn section(path: &str, heading: &str) -> Self {
        let mut blocks = markdown::blocks(&markdown::read(path));
        blocks.retain(|block| block.headings.iter().any(|above| above == heading));
        assert!(!blocks.is_empty(), "{path} has no block below `{heading}`");
        Self::of(path, blocks)
    }

    fn of(path: &str, blocks: Vec<Block>) -> Self {
        let typed = blocks.iter().filter(|block| block.language == "console" && block.not_run.is_none());
        let left = typed.flat_map(|block| Step::all_of(&block.text)).collect();
        Self { path: path.to_owned(), blocks, left }
    }

    /// The block whose first line is the comment `# NAME`.
    pub fn file(&self, name: &str) -> String {
        let first = format!("# {name}\n");
        let found = self.blocks.iter().find(|block| block.text.starts_with(&first));
        found.unwrap_or_else(|| panic!("{} shows no file {name}", self.path)).text.clone()
    }

    /// Writes the YAML files that the page shows, and lets the usual state directory stand for the first machine's.
    pub fn prepare(&mut self, lab: &Lab) {
        for block in &self.blocks {
            let Some(name) = block.file_name() else { continue };
            let path = lab.dir.path().join(name.trim_start_matches('/'));
            fs::create_dir_all(path.parent().expect("a directory")).expect("directories");
            fs::write(path, &block.text).expect("a file");
        }
        self.replace("/var/lib/seedbed", &lab.nodes[0].state_dir.to_string_lossy());
    }

    /// Fails unless `output` has every line of the first `text` block.
    pub fn check_screen(&self, output: &str) {
        self.screen().check_text(output);
    }

    /// The first `text` block, as the output of the page.
    pub fn screen(&self) -> Step {
        let screen = self.blocks.iter().find(|block| block.language == "text").expect("a screen");
        let shown = screen.text.lines().map(str::to_owned).collect();
        Step { machine: None, line: self.path.clone(), code: 0, shown }
    }

    /// Puts what this run has, such as a token or a path, in the place of the page's word, in commands and outputs.
    pub fn replace(&mut self, written: &str, real: &str) {
        for step in &mut self.left {
            for line in step.shown.iter_mut().chain([&mut step.line]) {
                *line = line.replace(written, real);
            }
        }
    }

    /// The next command, which must start so, for a test that runs it by itself and then calls [`Step::check`].
    pub fn take(&mut self, start: &str) -> Step {
        let step = self.left.pop_front().unwrap_or_else(|| panic!("{} ends before `{start}`", self.path));
        assert!(step.line.starts_with(start), "{}: `{}` comes next, not `{start}`", self.path, step.line);
        step
    }

    /// Types the next command, which must start so, in the directory of [`Lab::write`]; returns its standard output.
    pub fn run(&mut self, node: &Node, start: &str) -> String {
        let step = self.take(start);
        step.check(&node.type_in(node.state_dir.parent().expect("the laboratory's directory"), &step.line))
    }

    /// Types the commands before the one that starts so, each on the machine of its prompt, or on the first.
    pub fn run_until(&mut self, lab: &Lab, start: &str) {
        while !self.left.front().is_some_and(|step| step.line.starts_with(start)) {
            assert!(!self.left.is_empty(), "{} ends before `{start}`", self.path);
            self.run_next(lab);
        }
    }

    /// Types all commands that are left in the same way.
    pub fn run_rest(&mut self, lab: &Lab) {
        while !self.left.is_empty() {
            self.run_next(lab);
        }
    }

    /// Types the commands before the one that starts so, and leaves the others to another test or laboratory.
    pub fn end_before(mut self, lab: &Lab, start: &str) {
        self.run_until(lab, start);
        self.left.clear();
    }

    fn run_next(&mut self, lab: &Lab) {
        let machine = self.left.front().and_then(|step| step.machine.as_deref());
        let node = lab.nodes.iter().find(|node| machine.is_none_or(|name| node.name == name));
        self.run(node.expect("the machine of the prompt"), "");
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        let left: Vec<&str> = self.left.iter().map(|step| step.line.as_str()).collect();
        assert!(left.is_empty() || std::thread::panicking(), "{}: never typed: {left:#?}", self.path);
    }
}
