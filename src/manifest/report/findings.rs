//! A bounded list of findings. A file may contain a million mistakes, but the first ones are enough.

use seedbed_model::{Code, Finding, Severity};

/// The number of findings that are kept; further ones are only counted.
const FINDINGS_MAX: usize = 1_000;

/// The maximum length of a text in a finding, in bytes. A name can be as long as a file.
const TEXT_BYTES_MAX: usize = 1_000;

/// A bounded list of findings.
#[derive(Debug, Default)]
pub struct Findings {
    kept: Vec<Finding>,
    dropped: usize,
    /// The highest severity of the dropped findings.
    worst: Option<Severity>,
}

impl Findings {
    /// Adds a finding.
    pub fn push(&mut self, finding: Finding) {
        if self.is_full() {
            self.dropped += 1;
            self.worst = self.worst.max(Some(finding.severity));
        } else {
            self.kept.push(clipped(finding));
        }
    }

    /// Whether further findings would only be counted, so that the search can stop.
    pub fn is_full(&self) -> bool {
        self.kept.len() >= FINDINGS_MAX
    }

    /// The kept findings.
    pub fn kept(&self) -> &[Finding] {
        &self.kept
    }

    /// Adds another list, including its number of dropped findings.
    pub fn absorb(&mut self, other: Self) {
        self.extend(other.kept);
        self.dropped += other.dropped;
        self.worst = self.worst.max(other.worst);
    }

    /// All kept findings. When some were dropped, the last one states how many.
    pub fn into_vec(self) -> Vec<Finding> {
        let Self { mut kept, dropped, worst } = self;
        if kept.len() >= FINDINGS_MAX {
            let message = format!("there are more findings than the {FINDINGS_MAX} that are shown");
            // The dropped findings may contain errors, which must still fail the input.
            let graver = worst.max(kept.iter().map(|finding| finding.severity).max());
            let finding =
                Finding { severity: graver.unwrap_or(Severity::Error), ..Code::TooManyFindings.error(message) };
            let help = match dropped {
                0 => "correct these first".to_owned(),
                dropped => format!("correct these first: at least {dropped} were left out"),
            };
            kept.push(finding.helping(help));
        }
        kept
    }
}

impl Extend<Finding> for Findings {
    fn extend<T: IntoIterator<Item = Finding>>(&mut self, findings: T) {
        findings.into_iter().for_each(|finding| self.push(finding));
    }
}

fn clipped(mut finding: Finding) -> Finding {
    let places = finding.place.iter_mut().chain(finding.also.iter_mut().map(|label| &mut label.place));
    places.for_each(|place| clip(&mut place.pointer));
    finding.also.iter_mut().for_each(|label| clip(&mut label.note));
    clip(&mut finding.message);
    finding.note.iter_mut().chain(&mut finding.help).for_each(clip);
    finding
}

/// Truncates a long text.
pub fn clip(text: &mut String) {
    if text.len() <= TEXT_BYTES_MAX {
        return;
    }
    let end = (0..=TEXT_BYTES_MAX).rev().find(|at| text.is_char_boundary(*at));
    text.truncate(end.unwrap_or_default());
    text.push('…');
    text.shrink_to_fit();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_finding_says_that_there_are_more_and_is_as_grave_as_they_are() {
        let mut findings = Findings::default();
        findings.extend((0..FINDINGS_MAX + 5).map(|_| Finding::warning(Code::InvalidObject, "odd")));
        findings.push(Finding::error(Code::InvalidObject, "bad"));
        assert!(findings.is_full());
        let all = findings.into_vec();
        assert_eq!(all.len(), FINDINGS_MAX + 1);
        let last = all.last().expect("one");
        assert_eq!((last.code.as_str(), last.severity), ("SB160", Severity::Error));
        assert_eq!(last.help, ["correct these first: at least 6 were left out"]);
    }

    #[test]
    fn long_texts_are_cut_between_characters() {
        let mut findings = Findings::default();
        findings.push(Finding::error(Code::InvalidObject, "é".repeat(1_000)));
        let all = findings.into_vec();
        assert_eq!(all[0].message.chars().count(), 501);
        assert!(all[0].message.ends_with('…'));
    }
}
