//! The findings of a refusal as lines of its error. A finding that repeats for many objects is printed once.

use std::collections::BTreeMap;

use seedbed_model::{Finding, Key, plural};

/// A finding for up to this many objects is printed for each, with its place.
const REPEATED_MAX: usize = 3;
/// How many of the further objects of a finding are named.
const NAMED_MAX: usize = 10;

/// A finding, and the further objects of which others say the same.
struct Group<'a> {
    first: &'a Finding,
    further: Vec<&'a str>,
}

/// The lines below `headline`, which is not repeated.
pub fn finding_lines(findings: &[Finding], headline: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for Group { first, further } in groups(findings) {
        if first.message != headline || first.place.is_some() {
            lines.push(first.to_string());
        }
        lines.extend(first.note.iter().chain(&first.help).map(|line| format!("  {line}")));
        if !further.is_empty() {
            let named = further[..further.len().min(NAMED_MAX)].join(", ");
            let rest = if further.len() > NAMED_MAX { ", …" } else { "" };
            lines.push(format!("  the same for {}: {named}{rest}", plural(further.len(), "more object")));
        }
    }
    lines
}

fn groups(findings: &[Finding]) -> Vec<Group<'_>> {
    let mut counts: BTreeMap<Vec<String>, usize> = BTreeMap::new();
    for (_, wording) in findings.iter().filter_map(object_and_wording) {
        *counts.entry(wording).or_default() += 1;
    }
    let mut groups: Vec<Group<'_>> = Vec::new();
    let mut positions: BTreeMap<Vec<String>, usize> = BTreeMap::new();
    for finding in findings {
        let repeated = object_and_wording(finding).filter(|(_, wording)| counts[wording] > REPEATED_MAX);
        if let Some((object, wording)) = repeated {
            let position = *positions.entry(wording).or_insert(groups.len());
            if let Some(group) = groups.get_mut(position) {
                group.further.push(object);
                continue;
            }
        }
        groups.push(Group { first: finding, further: Vec::new() });
    }
    groups
}

/// The key with which a message begins, and all texts of the finding without that key.
fn object_and_wording(finding: &Finding) -> Option<(&str, Vec<String>)> {
    let object = finding.message.split(' ').next()?.trim_end_matches(':');
    let is_key = object.starts_with(char::is_lowercase) && object.contains('/') && object.parse::<Key>().is_ok();
    if !is_key {
        return None;
    }
    let code = finding.code.to_string();
    let texts = [&code, &finding.message].into_iter().chain(&finding.note).chain(&finding.help);
    Some((object, texts.map(|text| text.replace(object, "")).collect()))
}

#[cfg(test)]
mod tests {
    use seedbed_model::Code;

    use super::*;

    fn owned(name: &str, source: &str) -> Finding {
        Code::OtherSource.error(format!("profile/{name} belongs to the source `{source}`")).helping("ask its owner")
    }

    #[test]
    fn a_finding_is_printed_once_for_all_of_its_objects() {
        let mut findings: Vec<Finding> = (0..29).map(|number| owned(&format!("p{number}"), "site")).collect();
        findings.insert(1, owned("other", "lab"));
        let lines = finding_lines(&findings, "refused");
        assert_eq!(lines.len(), 5, "{lines:#?}");
        assert!(lines[0].contains("profile/p0 belongs to the source `site`"), "{lines:#?}");
        assert!(lines[2].starts_with("  the same for 28 more objects: profile/p1, profile/p2,"), "{lines:#?}");
        assert!(lines[3].contains("profile/other belongs to the source `lab`"), "{lines:#?}");
    }

    #[test]
    fn findings_without_an_object_or_with_their_own_hints_stay_apart() {
        let names = ["a", "b", "c", "d"];
        let findings = names.map(|name| Code::OtherSource.error(format!("`x/{name}` is wrong")));
        assert_eq!(finding_lines(&findings, "refused").len(), 4);
        let findings = names.map(|name| owned(name, "site").helping(format!("delete the backups of {name}")));
        assert_eq!(finding_lines(&findings, "refused").len(), 12);
    }
}
