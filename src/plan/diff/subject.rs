//! Findings together with the object that they are about.

use std::collections::BTreeMap;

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

    /// Adds findings whose messages name their subject already.
    pub fn about(&mut self, subject: &Key, findings: impl IntoIterator<Item = Finding>) {
        findings.into_iter().for_each(|finding| self.add(ObjectFinding::verbatim(subject, finding)));
    }

    /// Whether an error is among them.
    pub fn has_error(&self) -> bool {
        self.all.iter().any(Finding::is_error)
    }

    /// The errors, each with its subject. Every error that a rollback can meet has one.
    pub fn errors(&self) -> impl Iterator<Item = (Option<&Key>, &Finding)> {
        self.all.iter().enumerate().filter(|(_, it)| it.is_error()).map(|(at, it)| (self.subjects.get(&at), it))
    }
}
