//! The log of `seedbed watch`. A failure that lasts is logged once, not at each round.

use std::collections::BTreeSet;

use crate::status_view::DisplayTime;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// How many failures are remembered. A server's messages may differ each time.
const SHOWN_MAX: usize = 100;

pub struct WatchLog {
    screen: Screen,
    /// The failures that were shown since the last success.
    failures: BTreeSet<String>,
    /// The lines on the objects that the last repair has left out.
    withheld: BTreeSet<String>,
}

impl WatchLog {
    pub fn new(screen: Screen) -> Self {
        Self { screen, failures: BTreeSet::new(), withheld: BTreeSet::new() }
    }

    pub fn line(&self, text: &str) {
        self.screen.say(&format!("{}  {text}", DisplayTime::here().clock()));
    }

    /// Shows a failure, unless it was shown since the last success. Returns whether it has.
    pub fn show_once(&mut self, failure: &Failure) -> bool {
        if self.failures.len() >= SHOWN_MAX {
            self.failures.clear();
        }
        let is_new = self.failures.insert(failure.message.clone());
        if is_new {
            self.screen.fail(failure);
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
