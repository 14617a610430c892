//! Findings together with the object that they are about.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_model::{Finding, Key};

/// A finding about one object.
pub struct ObjectFinding {
    /// The object.
    pub subject: Key,
    /// The message for a row that already names the object.
    pub statement: String,
    /// The finding, with a message that is understood alone.
    pub finding: Finding,
}

impl ObjectFinding {
    /// Puts the subject before a message that continues it: `is being removed`.
    pub fn predicate(subject: &Key, finding: Finding) -> Self {
        Self::joined(subject, " ", finding)
    }

    /// Puts the subject and a colon before the message.
    pub fn labelled(subject: &Key, finding: Finding) -> Self {
        Self::joined(subject, ": ", finding)
    }

    /// Keeps the message as it is.
    pub fn verbatim(subject: &Key, finding: Finding) -> Self {
        Self { subject: subject.clone(), statement: finding.message.clone(), finding }
    }

    fn joined(subject: &Key, separator: &str, finding: Finding) -> Self {
        let mut joined = Self::verbatim(subject, finding);
        joined.finding.message = format!("{subject}{separator}{}", joined.statement);
        joined
    }
}

/// The findings of a plan, with the subjects of those that have one.
#[derive(Default)]
pub struct PlanFindings {
    /// The findings in order. They are only added to.
    pub all: Vec<Finding>,
    /// The subjects by position in `all`.
    subjects: BTreeMap<usize, Key>,
}

impl PlanFindings {
    /// Adds a finding about one object.
    pub fn add(&mut self, ObjectFinding { subject, finding, .. }: ObjectFinding) {
        self.subjects.insert(self.all.len(), subject);
        self.all.push(finding);
    }

    /// Whether an error is among them.
    pub fn has_error(&self) -> bool {
        self.all.iter().any(Finding::is_error)
    }

    /// The objects that errors are about.
    pub fn error_subjects(&self) -> BTreeSet<&Key> {
        self.subjects.iter().filter(|(at, _)| self.all[**at].is_error()).map(|(_, subject)| subject).collect()
    }

    /// The messages of the errors about `subject`, or those of all errors if it has none.
    pub fn error_text(&self, subject: &Key) -> String {
        let errors = || self.all.iter().enumerate().filter(|(_, finding)| finding.is_error());
        let is_own = |at: &usize| self.subjects.get(at) == Some(subject);
        let has_own = errors().any(|(at, _)| is_own(&at));
        let shown = errors().filter(|(at, _)| !has_own || is_own(at));
        shown.map(|(_, finding)| finding.message.as_str()).collect::<Vec<_>>().join("; ")
    }
}

#[cfg(test)]
mod tests {
    use seedbed_model::Code;

    use super::*;

    #[test]
    fn an_object_does_not_get_the_errors_of_one_whose_name_begins_with_its_own() {
        let [web, web2, db] = ["profile/web", "profile/web2", "profile/db"].map(|key| key.parse().expect("a key"));
        let mut findings = PlanFindings::default();
        findings.add(ObjectFinding::predicate(&web2, Code::BeingRemoved.error("is being removed")));
        findings.add(ObjectFinding::labelled(&web, Code::UnknownKey.error("unknown key")));
        assert_eq!(findings.error_text(&web), "profile/web: unknown key");
        assert_eq!(findings.error_text(&db), "profile/web2 is being removed; profile/web: unknown key");
    }
}
