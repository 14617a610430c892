//! The rules, each with a stable code. Users suppress findings and look up explanations by it.

mod commands;
mod objects;
mod sets;

use commands::OF_COMMANDS;
use objects::OF_OBJECTS;
use sets::OF_SETS;

use seedbed_model::Code;

/// One rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    /// The code, such as `SB014`. It never changes and is never reused.
    pub code: Code,
    /// A short name of the finding.
    pub title: &'static str,
    /// Why it matters and what to do.
    pub explanation: &'static str,
    /// Whether comments cannot suppress the finding, because the file or a part of it is unusable.
    pub is_mandatory: bool,
}

/// All rules, ordered by code.
pub static RULES: &[Rule] = &joined::<{ OF_FILES.len() + OF_COMMANDS.len() }>(OF_FILES, OF_COMMANDS);

const OF_FILES: &[Rule] = &joined::<{ OF_OBJECTS.len() + OF_SETS.len() }>(OF_OBJECTS, OF_SETS);

const fn joined<const N: usize>(one: &[Rule], other: &[Rule]) -> [Rule; N] {
    let mut all = [one[0]; N];
    let mut at = 0;
    while at < N {
        all[at] = if at < one.len() { one[at] } else { other[at - one.len()] };
        at += 1;
    }
    all
}

const fn rule(code: Code, title: &'static str, explanation: &'static str) -> Rule {
    Rule { code, title, explanation, is_mandatory: false }
}

impl Rule {
    const fn mandatory(self) -> Self {
        Self { is_mandatory: true, ..self }
    }
}

/// The rule with this code.
pub fn find(code: &str) -> Option<&'static Rule> {
    RULES.iter().find(|rule| rule.code == code)
}

#[cfg(test)]
mod tests {
    use crate::codes::*;

    #[test]
    fn codes_stand_in_order_and_once() {
        assert!(RULES.windows(2).all(|pair| pair[0].code < pair[1].code));
        assert_eq!(find("SB014").map(|rule| rule.title), Some("an unknown configuration key"));
        assert_eq!(find("SB999"), None);
    }

    #[test]
    fn every_code_is_explained() {
        assert_eq!(RULES.iter().map(|rule| rule.code).collect::<Vec<_>>(), seedbed_model::Code::ALL);
    }
}
