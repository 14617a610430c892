//! Suppression comments: `# seedbed: allow CODE reason`.
//!
//! A directive applies to its own line, or to the next line with content when it is alone on its line, and to all lines
//! of a value that begins there. It must give a reason, name a rule that can be suppressed, and match a finding. Invalid
//! and unused directives are findings themselves.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;

use crate::codes::{self, Rule};
use crate::report::findings::{Findings, clip};
use crate::source::Source;
use crate::yaml::dom::{Document, Span, Value, YamlNode, place};
use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding, Place, suggest};

/// The prefix of a directive. Comments are parsed only in texts that contain it.
const MARK: &str = "seedbed:";

/// The maximum number of directives in a set. Each one needs memory and is compared with each finding.
const DIRECTIVES_MAX: usize = 10_000;

/// The maximum length of a reason in words.
const REASON_WORDS_MAX: usize = 200;

/// A suppressed finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuppressedFinding {
    /// The finding.
    pub finding: Finding,
    /// The author's reason.
    pub reason: String,
    /// The place of the directive.
    pub at: Place,
}

/// The directives of one source or of a set.
#[derive(Debug, Default)]
pub struct Suppressions {
    directives: Vec<Directive>,
    /// Whether there were more directives than the maximum.
    has_more: bool,
}

#[derive(Debug)]
struct Directive {
    rule: &'static Rule,
    reason: String,
    place: Place,
    /// The line whose findings are suppressed.
    line: u32,
    /// The bytes of a value that begins at that line and continues below it, where no comment can stand.
    value: Range<usize>,
}

/// Whether a text may contain directives.
pub fn may_be_in(text: &str) -> bool {
    text.contains(MARK)
}

/// Parses one comment, without its `#`. An invalid directive returns a finding.
pub fn read(source: &Source, comment: &str, span: Span, into: &mut Suppressions) -> Option<Finding> {
    let mut words = comment.trim().strip_prefix(MARK)?.split_whitespace();
    let verb = words.next().unwrap_or_default();
    let code = words.next().unwrap_or_default();
    let mut reason = words.take(REASON_WORDS_MAX).collect::<Vec<_>>().join(" ");
    clip(&mut reason);
    let place = place(&source.path, span, String::new());
    if verb != "allow" {
        return misspelt(verb, code).map(|finding| finding.at(place));
    }
    let rule = match codes::find(&code.to_uppercase()) {
        None => return Some(unknown(code).at(place)),
        Some(rule) if rule.is_mandatory => return Some(mandatory(rule).at(place)),
        Some(_) if reason.is_empty() => {
            let finding = Code::SuppressionWithoutReason.error(format!("`allow {code}` gives no reason")).at(place);
            return Some(finding.helping(format!("add the reason: # seedbed: allow {code} REASON")));
        }
        Some(rule) => rule,
    };
    if into.directives.len() >= DIRECTIVES_MAX {
        into.has_more = true;
        return None;
    }
    into.directives.push(Directive { rule, reason, place, line: line_of(source, span), value: 0..0 });
    None
}

// Other comments may mention Seedbed, too. Only a comment with a code, or with a word similar to `allow`, counts as a
// directive.
fn misspelt(verb: &str, code: &str) -> Option<Finding> {
    let is_code = |word: &str| codes::find(&word.to_uppercase()).is_some();
    let is_meant = is_code(verb) || is_code(code) || key_table::nearest(verb, ["allow"].into_iter()).is_some();
    let finding = is_meant.then(|| Code::SuppressionWithoutReason.error("this directive cannot be read"))?;
    Some(finding.helping("write `# seedbed: allow CODE REASON`"))
}

fn unknown(code: &str) -> Finding {
    if code.is_empty() {
        let finding = Code::UnknownSuppression.error("`allow` names no rule");
        return finding.helping(format!(
            "write `# seedbed: allow CODE REASON`; {} lists all codes",
            suggest!("explain").without_remote()
        ));
    }
    let finding = Code::UnknownSuppression.error(format!("`{code}` is not a rule"));
    let upper = code.to_uppercase();
    // Codes are short and similar, so only a single wrong character gives a clear suggestion.
    let near = |rule: &&Rule| strsim::damerau_levenshtein(rule.code.as_str(), &upper) == 1;
    let mut near = codes::RULES.iter().filter(near);
    match (near.next(), near.next()) {
        (Some(meant), None) => finding.noting(format!("did you mean `{}`, {}?", meant.code, meant.title)),
        _ => finding.helping(format!("{} lists all codes", suggest!("explain").without_remote())),
    }
}

fn mandatory(rule: &Rule) -> Finding {
    let message = format!("{} cannot be allowed: {}", rule.code, rule.title);
    Code::MandatoryRule.error(message).helping("without that the file would be unusable: correct it")
}

fn line_of(source: &Source, span: Span) -> u32 {
    let start = source.text[..span.start].rfind('\n').map_or(0, |at| at + 1);
    if !source.text[start..span.start].trim().is_empty() {
        return span.line;
    }
    let below = source.text[span.start..].lines().skip(1);
    let skipped = below.take_while(|line| line.trim().is_empty() || line.trim_start().starts_with('#')).count();
    span.line.saturating_add(u32::try_from(skipped + 1).unwrap_or(u32::MAX))
}

/// Collects the bytes of the scalars that do not end on the line of their key, by that line and by their own first one.
fn collect_long_values(source: &str, node: &YamlNode<'_>, key_line: u32, values: &mut HashMap<u32, Range<usize>>) {
    match &node.value {
        Value::Map(entries) => {
            for entry in entries {
                collect_long_values(source, &entry.value, entry.key_span.line, values);
            }
        }
        Value::List(items) => {
            for item in items {
                collect_long_values(source, item, item.span.line, values);
            }
        }
        Value::Scalar(_) => {
            let bytes = node.span.start..node.span.end;
            let has_lines = source.get(bytes.clone()).is_some_and(|written| written.contains(['\n', '\r']));
            // The value of an alias stands above its key.
            if node.span.line >= key_line && (has_lines || node.span.line > key_line) {
                values.insert(key_line, bytes.clone());
                values.insert(node.span.line, bytes);
            }
        }
    }
}

impl Suppressions {
    /// Adds the directives of another source.
    pub fn extend(&mut self, other: Self) {
        let room = DIRECTIVES_MAX - self.directives.len();
        self.has_more |= other.has_more || other.directives.len() > room;
        self.directives.extend(other.directives.into_iter().take(room));
    }

    /// Lets each directive of one source cover all lines of the value that begins at its line.
    pub fn extend_over_values(&mut self, documents: &[Document<'_>]) {
        if self.directives.is_empty() {
            return;
        }
        let mut values = HashMap::new();
        for document in documents {
            collect_long_values(document.text, &document.root, document.root.span.line, &mut values);
        }
        for directive in &mut self.directives {
            directive.value = values.get(&directive.line).cloned().unwrap_or_default();
        }
    }

    /// A finding when there were more directives than the maximum.
    pub fn too_many(&self) -> Option<Finding> {
        let message = format!("this set has more than {DIRECTIVES_MAX} comments that allow something");
        let finding = Code::SetTooLarge.error(message);
        self.has_more
            .then(|| finding.helping("correct what they allow, or use --each when its files are sets of their own"))
    }

    /// Whether a directive suppresses this finding.
    pub fn covers(&self, finding: &Finding) -> bool {
        self.position(finding).is_some()
    }

    fn position(&self, finding: &Finding) -> Option<usize> {
        let place = finding.place.as_ref().filter(|_| !self.directives.is_empty())?;
        self.directives.iter().position(|directive| {
            let is_covered = directive.line == place.line || directive.value.contains(&place.start);
            directive.rule.code == finding.code && is_covered && directive.place.file == place.file
        })
    }

    /// Removes the suppressed findings and warns about unused directives.
    ///
    /// Files in `partial` have unreadable parts, which may contain the matching finding. Their directives are not
    /// reported as unused.
    pub fn apply(self, findings: &mut Vec<Finding>, partial: &BTreeSet<&str>) -> Vec<SuppressedFinding> {
        if self.directives.is_empty() {
            return Vec::new();
        }
        let mut allowed = Vec::new();
        let mut used = vec![false; self.directives.len()];
        for finding in std::mem::take(findings) {
            let Some(at) = self.position(&finding) else {
                findings.push(finding);
                continue;
            };
            used[at] = true;
            let Directive { reason, place, .. } = &self.directives[at];
            allowed.push(SuppressedFinding { finding, reason: reason.clone(), at: place.clone() });
        }
        let unused = self.directives.into_iter().zip(used).filter(|(_, used)| !used).map(|(directive, _)| directive);
        let known = unused.filter(|directive| !partial.contains(directive.place.file.as_str()));
        let mut unused_directive = Findings::default();
        unused_directive.extend(known.map(Directive::unused_directive));
        findings.extend(unused_directive.into_vec());
        allowed
    }
}

impl Directive {
    fn unused_directive(self) -> Finding {
        let Self { rule, place, line, .. } = self;
        let message = format!("nothing on line {line} violates {}: this comment is not needed", rule.code);
        Code::UnusedSuppression.warning(message).at(place).helping("remove it, or move it to the line of the finding")
    }
}
