//! No decision reads a message that Seedbed wrote: a fact that a decision needs is a field or a variant.

use proc_macro2::{Spacing, TokenTree};

use super::{Source, every_token, is_punct, name_at, planted};

/// The names of texts for people.
const PROSE: [&str; 9] = ["action", "advice", "cause", "help", "hint", "message", "note", "reason", "why"];

/// Those among them that are never one word of a list, so that even a comparison with a whole text reads them.
const SENTENCES: [&str; 4] = ["advice", "hint", "message", "why"];

/// The methods that look into a text.
const READERS: [&str; 10] = [
    "contains",
    "ends_with",
    "find",
    "rfind",
    "rsplit_once",
    "split",
    "split_once",
    "starts_with",
    "strip_prefix",
    "strip_suffix",
];

/// The methods that only pass a text on.
const VIEWS: [&str; 4] = ["as_deref", "as_str", "to_lowercase", "trim"];

/// The real host reads what tools and the kernel print.
const REAL_HOST: &str = "src/linux/";

/// The readers of records that have a fact only in their text, each with its number of reads. The list may only shrink.
const OF_RECORDS: &[(&str, usize, &str)] = &[
    ("src/kinds/records/history/rollback_cause.rs", 1, "the descriptions of rollbacks in the history"),
    ("src/kinds/source/commits.rs", 1, "the reason of a trial, which names its set"),
    ("src/kinds/source/facts.rs", 1, "the statuses of sources up to de69ab36"),
    ("src/model/condition.rs", 1, "all members store a condition alike, so a new field needs a new level"),
    ("src/model/text/firewall_block.rs", 1, "the same"),
];

/// The readers of texts that others have written.
const OF_OTHERS: &[(&str, usize, &str)] = &[
    ("src/member-commands/instance.rs", 1, "the wording of LXD's API"),
    ("src/client/calls.rs", 1, "the same"),
    ("src/client/missing.rs", 1, "the same"),
    ("src/commands/base/mod.rs", 1, "git"),
    ("src/commands/command/drift/expect.rs", 1, "a user's file"),
    ("src/gitops/git/repository.rs", 1, "git"),
    ("src/target-lxd/events.rs", 1, "the events of LXD and Incus"),
    ("src/target-lxd/snapshot/stale_profiles.rs", 2, "the same"),
    ("src/target-lxd/write/executor.rs", 2, "the answers of LXD and Incus"),
    ("src/target-lxd/write/images.rs", 1, "the same"),
    ("src/target-lxd/write/requests.rs", 3, "the same"),
    ("src/target-lxd/write/run.rs", 2, "the same"),
    ("src/target-lxd/write/service.rs", 1, "the same"),
    ("src/terminal/process.rs", 1, "a panic of tokio"),
];

/// The readers that only word a text anew for display.
const FOR_DISPLAY: &[(&str, usize, &str)] = &[
    ("src/member-commands/command/power.rs", 2, "names an instance only once"),
    ("src/controller/reporting.rs", 1, "shortens a line of the log"),
    ("src/commands/refusals.rs", 1, "folds findings with the same wording"),
    ("src/service/telemetry/log_buffer.rs", 1, "a user searches the log"),
    ("src/ui/pages/sources/applies.rs", 1, "shows a reason in two columns"),
    ("src/ui/parts.rs", 1, "sets quoted words as code"),
];

pub fn no_decision_reads_a_message(source: &Source) -> Vec<String> {
    let is_test = ["tests/", "tests.rs", "/real/", "/real.rs", "/lab.rs"].iter().any(|part| source.path.contains(part));
    if is_test || source.path.starts_with(REAL_HOST) {
        return Vec::new();
    }
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        if reads_prose(tokens, at) && !source.is_test_line(tokens[at].span().start().line) {
            faults.push(source.fault(tokens[at].span(), "this reads a message: give the fact a field or a variant"));
        }
    });
    let exceptions = OF_RECORDS.iter().chain(OF_OTHERS).chain(FOR_DISPLAY);
    let allowed: usize = exceptions.filter(|(path, ..)| *path == source.path).map(|(_, count, _)| count).sum();
    if faults.len() > allowed { faults } else { Vec::new() }
}

/// Whether the token names a text, and the tokens after it read that text.
fn reads_prose(tokens: &[TokenTree], at: usize) -> bool {
    let (name, mut next) = match &tokens[at] {
        // An error as text.
        TokenTree::Ident(name) if name == "to_string" => ("message".to_owned(), at + 2),
        TokenTree::Ident(name) => (name.to_string(), at + 1),
        // A field of JSON: `text(entry, "reason")` or `entry["reason"]`.
        TokenTree::Group(group) => match group.stream().into_iter().last() {
            Some(TokenTree::Literal(field)) => (field.to_string().trim_matches('"').to_owned(), at + 1),
            _ => return false,
        },
        _ => return false,
    };
    if !PROSE.contains(&name.as_str()) {
        return false;
    }
    while method_at(tokens, next).is_some_and(|method| VIEWS.contains(&method.as_str())) {
        next += 3;
    }
    let is_searched = method_at(tokens, next).is_some_and(|method| READERS.contains(&method.as_str()));
    is_searched || SENTENCES.contains(&name.as_str()) && is_compared_with_text(tokens, next)
}

fn method_at(tokens: &[TokenTree], dot: usize) -> Option<String> {
    name_at(tokens, dot + 1).filter(|_| is_punct(&tokens[dot], '.'))
}

/// Whether `==` or `!=` stands here, followed by a text or a constant.
fn is_compared_with_text(tokens: &[TokenTree], at: usize) -> bool {
    let Some([TokenTree::Punct(first), second, value]) = tokens.get(at..at + 3) else { return false };
    let is_comparison = "=!".contains(first.as_char()) && first.spacing() == Spacing::Joint && is_punct(second, '=');
    let is_text = match value {
        TokenTree::Literal(text) => text.to_string().starts_with('"'),
        TokenTree::Ident(name) => !name.to_string().contains(char::is_lowercase),
        _ => false,
    };
    is_comparison && is_text
}

#[test]
fn a_decision_by_a_message_is_caught() {
    for (body, faults) in [
        (r#"status.message.contains(" was rolled back")"#, 1),
        ("row.action.as_str().strip_prefix(ADDED)", 1),
        (r#"error.to_string().starts_with("the apply")"#, 1),
        (r#"text(entry, "reason").strip_prefix("commit ")"#, 1),
        (r#"cell.message == CAN_FAIL_OVER || failure.message != "gone""#, 2),
        ("status.message == before.message && status.reason == Reason::Refused", 0),
        (r#"message.is_empty() && key.starts_with("user.")"#, 0),
    ] {
        let text = format!("fn f() {{ {body}; }}");
        assert_eq!(planted(no_decision_reads_a_message, "src/plan/planted.rs", &text), faults, "{body}");
    }
}

#[test]
fn a_reader_of_old_records_has_only_its_own_reads() {
    let read = "message.split_once(AT_FORGE);";
    for (reads, faults) in [(1, 0), (2, 2)] {
        let text = format!("fn f() {{ {} }}", read.repeat(reads));
        assert_eq!(planted(no_decision_reads_a_message, "src/kinds/source/facts.rs", &text), faults);
    }
}
