//! The summary line of a plan.

use super::impact::consequence::{ConsequenceDetail, ConsequenceKind};
use super::report::Plan;
use seedbed_kinds::directives;
use seedbed_model::{Code, Severity};

/// So many objects or values are named in one note.
const NAMED_MAX: usize = 20;

impl Plan {
    /// The changes in one sentence: `5 to create, 1 to change, nothing to delete`.
    pub fn headline(&self) -> String {
        if self.is_empty() && self.barred.is_empty() {
            return self.nothing();
        }
        let losses = self.consequences.iter().filter(|it| it.kind == ConsequenceKind::DataDeleted);
        let deletions = match losses.filter(|it| !it.deletes_backups()).count() {
            0 => "to delete".to_owned(),
            with_data => format!("to delete ({with_data} with data)"),
        };
        let changed = || self.changes.iter();
        let of_instances =
            changed().filter(|it| !it.restarts.is_empty() && directives::has(&it.key, directives::RESTART));
        let rebuilt = changed().filter(|it| it.is_rebuild()).count();
        let replaced = self.consequences.iter().filter(|it| it.kind == ConsequenceKind::RootReplaced).count();
        let waiting = self
            .consequences
            .iter()
            .filter(|consequence| consequence.detail == Some(ConsequenceDetail::AwaitsRestore))
            .count();
        let effects = [
            (rebuilt, "rebuilt"),
            (replaced.saturating_sub(rebuilt + waiting), "recreated without data"),
            (of_instances.count(), "restarted"),
        ];
        let effects: Vec<String> =
            effects.iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{count} {what}")).collect();
        let updates =
            if effects.is_empty() { "to change".to_owned() } else { format!("to change ({})", effects.join(", ")) };
        let all = [
            (self.summary.create, "to create"),
            (self.summary.resume, "to resume"),
            (self.summary.update, updates.as_str()),
            (self.summary.adopt, "to adopt"),
            (self.summary.delete, deletions.as_str()),
            (self.summary.barred, "refused"),
        ];
        let some = all.iter().filter(|(count, _)| *count > 0);
        let mut parts: Vec<String> = some.map(|(count, what)| format!("{count} {what}")).collect();
        if self.consequences.iter().any(|it| it.deletes_backups()) {
            parts.push("backups to delete".to_owned());
        } else if self.summary.delete == 0 {
            parts.push("nothing to delete".to_owned());
        }
        // Not all that is wrong is wrong with one object.
        if self.summary.barred == 0 && !self.barred.is_empty() {
            parts.push(format!("stopped by {}", count_of(self.barred.len(), "error", "errors")));
        }
        if self.summary.waiting > 0 {
            let silent: Vec<String> = self.offline.iter().map(|silent| silent.member.to_string()).collect();
            parts.push(format!("{} waiting for {}", self.summary.waiting, silent.join(", ")));
        }
        parts.join(", ")
    }

    /// Whether the apply may change secrets that this plan has not compared.
    pub fn has_uncompared_secrets(&self) -> bool {
        self.notes.iter().any(|note| note.code == Code::UnreadableSecret && note.severity == Severity::Note)
    }

    /// Whether declarations have changed whose effect only a cluster knows.
    pub fn has_undecided_changes(&self) -> bool {
        self.notes.iter().any(|note| note.code == Code::UndecidedChange)
    }

    /// The message of an empty plan. Held objects are not compared, so the message does not claim that they are as
    /// declared.
    fn nothing(&self) -> String {
        if self.has_undecided_changes() {
            return "the manifests differ, and the effect depends on the cluster".to_owned();
        }
        if self.has_uncompared_secrets() {
            return "secrets not compared, otherwise nothing to change".to_owned();
        }
        // A warning with this code is about an object that is left out.
        let held = self.notes.iter().filter(|note| note.code == Code::Held && note.severity == Severity::Note).count();
        let as_declared = count_of(self.unchanged.saturating_sub(held), "object", "objects");
        let text = format!("nothing to change, {as_declared} as declared");
        if held == 0 { text } else { format!("{text}, {held} held") }
    }
}

/// `1 object`, `2 objects`.
pub fn count_of(count: usize, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

/// The first of some names, and how many more there are.
pub fn some_of(mut names: impl Iterator<Item = String>) -> String {
    let named = names.by_ref().take(NAMED_MAX).collect::<Vec<_>>().join(", ");
    match names.count() {
        0 => named,
        more => format!("{named}, and {more} more"),
    }
}
