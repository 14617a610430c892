//! Codes of findings and reasons of conditions are variants of their enums, never text.

use proc_macro2::TokenTree;

use super::{Source, every_token, is_separator, name_at, planted};

/// The constructors that take any text. They are for the hosts and kinds of other programs, and for tests.
const WITH_ANY_REASON: [&str; 2] = ["lasting", "passing"];

pub fn codes_and_reasons_are_typed(source: &Source) -> Vec<String> {
    let is_test = ["tests/", "tests.rs", "/real/", "/real.rs", "/lab.rs"].iter().any(|part| source.path.contains(part));
    if is_test || source.path == "src/model/codes/finding.rs" {
        return Vec::new();
    }
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        let is_code = |text: &str| text.len() == 7 && text.starts_with("\"SB") && text[3..6].parse::<u16>().is_ok();
        let fault = match &tokens[at] {
            TokenTree::Literal(text) if is_code(&text.to_string()) => "use a variant of `Code`",
            TokenTree::Ident(name)
                if name == "HostError"
                    && is_separator(tokens, at + 1)
                    && name_at(tokens, at + 3).is_some_and(|name| WITH_ANY_REASON.contains(&name.as_str())) =>
            {
                "use `transient` or `permanent`, with a `ReasonCode`"
            }
            _ => return,
        };
        if !source.is_test_line(tokens[at].span().start().line) {
            faults.push(source.fault(tokens[at].span(), fault));
        }
    });
    faults
}

#[test]
fn a_code_or_reason_as_text_is_caught() {
    for (text, faults) in [
        ("fn f() { Finding::error(\"SB014\", text); HostError::lasting(doing, \"Busy\", cause); }", 2),
        ("fn f() { Code::UnknownKey.error(\"see SB014\"); HostError::permanent(doing, reason, cause); }", 0),
        ("#[cfg(test)]\nmod tests { const CODE: &str = \"SB014\"; }", 0),
    ] {
        assert_eq!(planted(codes_and_reasons_are_typed, "src/plan/planted.rs", text), faults, "{text}");
    }
}
