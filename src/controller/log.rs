//! The log of one loop of `seedbed watch`. A failure that lasts is logged once, not at each round.

use std::collections::BTreeSet;

use super::WatchArgs;
use super::subject::WatchSubject;
use seedbed_commands::status_view::DisplayTime;
use seedbed_manifest::{self as manifest, Source};
use seedbed_model::{Finding, HintReader};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// How many failures are remembered. A server's messages may differ each time.
const SHOWN_MAX: usize = 100;

pub struct WatchLog {
    screen: Screen,
    /// `SITE: ` where several sites share the log.
    prefix: String,
    /// The name of the source.
    source: String,
    /// Who reads the log. A controller writes the message of its status for no reader in particular.
    reader: HintReader,
    /// The failures that were shown since the last success.
    failures: BTreeSet<String>,
    /// The lines on the objects that the last repair has left out.
    withheld: BTreeSet<String>,
    /// The last line on why there is no set.
    state: String,
}

impl WatchLog {
    pub fn new(subject: &WatchSubject, args: &WatchArgs) -> Self {
        Self {
            screen: subject.session.screen,
            prefix: if args.all_sites { format!("{}: ", subject.name) } else { String::new() },
            source: subject.name.clone(),
            reader: subject.reader(),
            failures: BTreeSet::new(),
            withheld: BTreeSet::new(),
            state: String::new(),
        }
    }

    fn for_reader(&self, text: &str) -> String {
        seedbed_status::source_message(&self.source, text, &self.reader)
    }

    pub fn line(&self, text: &str) {
        self.screen.say(&format!("{}  {}{}", DisplayTime::here().clock(), self.prefix, self.for_reader(text)));
    }

    /// Logs a state that may last, unless it is the last one. Returns whether it has.
    pub fn state(&mut self, text: &str) -> bool {
        if self.state == text {
            return false;
        }
        text.clone_into(&mut self.state);
        self.line(text);
        true
    }

    /// Logs what an apply waits for, while the loop goes on.
    pub fn show_wait(&mut self, message: &str) {
        self.state(&format!("{message}; other work goes on meanwhile"));
    }

    pub fn forget_state(&mut self) {
        self.state.clear();
    }

    pub fn findings(&self, findings: &[Finding], sources: &[Source]) {
        let screen = self.screen;
        if findings.is_empty() || (screen.is_quiet && !findings.iter().any(Finding::is_error)) {
            return;
        }
        let colour = if screen.talk.is_coloured() { manifest::Colour::Always } else { manifest::Colour::Never };
        screen.print_talk(&screen.talk.own(&manifest::render(findings, sources, colour)));
    }

    pub fn fail(&self, failure: &Failure) {
        let for_reader = |lines: &[String]| lines.iter().map(|line| self.for_reader(line)).collect();
        self.screen.fail(&Failure {
            exit: failure.exit,
            message: format!("{}{}", self.prefix, self.for_reader(&failure.message)),
            details: for_reader(&failure.details),
            untouched: failure.untouched.clone(),
            hints: for_reader(&failure.hints),
            cause: None,
        });
    }

    /// Shows a failure, unless it was shown since the last success. Returns whether it has.
    pub fn show_once(&mut self, failure: &Failure) -> bool {
        if self.failures.len() >= SHOWN_MAX {
            self.failures.clear();
        }
        let is_new = self.failures.insert(failure.message.clone());
        if is_new {
            self.fail(failure);
        }
        is_new
    }

    /// Logs each state that the last call did not have. The second text of a pair may change while the state lasts.
    pub fn show_withheld(&mut self, states: Vec<(String, String)>) {
        let new = states.iter().filter(|(state, _)| !self.withheld.contains(state));
        new.for_each(|(state, outlook)| self.line(&format!("{state}; {outlook}")));
        self.withheld = states.into_iter().map(|(state, _)| state).collect();
    }

    /// After a success or with another set, every failure is new.
    pub fn forget(&mut self) {
        self.failures.clear();
    }
}
