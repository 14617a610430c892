//! The symbols at the start of a plan's lines, with their styles and their legend. Each has one meaning.

use super::change::{Action, PlannedChange};
use super::report::Plan;
use seedbed_model::{Code, Finding};

/// The semantic style of a piece of text. The screen decides on its colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// An object or value is added.
    Added,
    /// An object or value changes.
    Changed,
    /// An object or value is removed.
    Removed,
    /// A change waits for a member.
    Blocked,
    /// The state is unknown because a member is offline.
    Unknown,
    /// The important part of a line.
    Strong,
    /// The unimportant part of a line.
    Dim,
}

const ADDED: &str = "+";
const CHANGED: &str = "~";
const REMOVED: &str = "-";
const ADOPTED: &str = "=";
const RECREATED: &str = "±";
const READ: &str = "<";
pub(super) const REFUSED: &str = "x";
pub(super) const WARNING: &str = "!";
pub(super) const NOTE: &str = "?";

/// The symbols with their meanings, in the order of the legend.
const MEANINGS: [(&str, &str); 9] = [
    (ADDED, "add"),
    (CHANGED, "change"),
    (REMOVED, "remove"),
    (ADOPTED, "adopt"),
    (RECREATED, "needs recreating"),
    (REFUSED, "refused"),
    (WARNING, "warning"),
    (NOTE, "note"),
    (READ, "secret read"),
];

pub(super) fn change_symbol(change: &PlannedChange) -> (&'static str, Style) {
    match change.action {
        Action::Create | Action::Resume if change.is_blocked() => (WARNING, Style::Blocked),
        Action::Create | Action::Resume => (ADDED, Style::Added),
        Action::Update | Action::Retry => (CHANGED, Style::Changed),
        Action::Adopt => (ADOPTED, Style::Dim),
        Action::Delete => (REMOVED, Style::Removed),
        // Deleting and creating again, which Seedbed never does by itself.
        Action::Recreate => (RECREATED, Style::Removed),
        Action::Refused => (REFUSED, Style::Blocked),
    }
}

pub(super) fn note_symbol(note: &Finding) -> (&'static str, Style) {
    if Code::is_any(&note.code, &[Code::NotPruned, Code::LeftOver, Code::Held, Code::Lockout, Code::InvalidFile]) {
        (WARNING, Style::Blocked)
    } else if note.code == Code::ReferenceRead {
        (READ, Style::Dim)
    } else {
        (NOTE, Style::Unknown)
    }
}

impl Plan {
    /// The meanings of the symbols that the text of this plan may have, in one line. A plan without changes has none.
    pub fn legend(&self) -> Option<String> {
        if self.changes.is_empty() {
            return None;
        }
        let used = MEANINGS.iter().filter(|(symbol, _)| self.uses(symbol));
        let meanings: Vec<String> = used.map(|(symbol, meaning)| format!("{symbol} {meaning}")).collect();
        Some(format!("Legend: {}", meanings.join("   ")))
    }

    fn uses(&self, symbol: &str) -> bool {
        let is_in_details = match symbol {
            ADDED | CHANGED | REMOVED => true,
            REFUSED => self.changes.iter().any(|change| !change.barred.is_empty() || change.action == Action::Recreate),
            WARNING => !self.consequences.is_empty(),
            NOTE => !self.offline.is_empty(),
            _ => false,
        };
        is_in_details
            || self.changes.iter().any(|change| change_symbol(change).0 == symbol)
            || self.notes.iter().any(|note| note_symbol(note).0 == symbol)
    }
}
