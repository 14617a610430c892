//! A command with a value in it is built by `suggest!`, which quotes the value and adds the reader's `--remote`.

use std::sync::LazyLock;

use proc_macro2::TokenTree;
use regex::Regex;

use super::{Source, assert_none, every_token, sources, test_files};

/// The name of the program, and a gap of `format!` before the sentence goes on.
static FORMATTED_COMMAND: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?:^|[\s`(])seedbed (?:[\w …=/'-]|\. -)*\{").expect("a valid pattern"));

/// The beginnings of texts in which `seedbed` is the name of the program, and no command.
const NO_COMMANDS: [&str; 6] = [
    "validate with the seedbed of",
    "seedbed {} has hit a bug",
    "seedbed {purpose}\n",
    "`{}` has version {found} of its tables",
    "this cluster has switched to level",
    "a command has level",
];

fn formatted_commands(source: &Source) -> Vec<String> {
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        if let TokenTree::Literal(literal) = &tokens[at]
            && !source.is_test_line(literal.span().start().line)
            && let Ok(text) = syn::parse_str::<syn::LitStr>(&literal.to_string()).map(|text| text.value())
            && FORMATTED_COMMAND.is_match(&text)
            && !NO_COMMANDS.iter().any(|beginning| text.starts_with(beginning))
        {
            faults.push(source.fault(literal.span(), "build the command with `suggest!`, which quotes its arguments"));
        }
    });
    faults
}

#[test]
fn no_command_is_formatted_by_hand() {
    let sources = sources("src");
    let tests = test_files(&sources);
    let product = sources.iter().filter(|source| !tests.contains(&source.path) && !source.path.contains("tests/"));
    assert_none(&product.flat_map(formatted_commands).collect::<Vec<_>>());
}

#[test]
fn a_command_that_is_formatted_by_hand_is_caught() {
    for (expression, faults) in [
        (r#"format!("seedbed apply {}", path.display())"#, 1),
        (r#"format!("to end it: seedbed hold release {key}")"#, 1),
        (r#"format!("run `seedbed {noun} delete NAME`")"#, 1),
        (r#"format!("then: seedbed apply . --source {source}")"#, 1),
        ("format!(\"to undo it: seedbed \\\n    rollback {revision}\")", 1),
        (r#"format!("to end it: {}", suggest!("hold release {}", key))"#, 0),
        (r#"format!("on {member}: seedbed doctor. It has {count} checks")"#, 0),
    ] {
        let source = Source::new("src/plan/planted.rs", &format!("fn f() {{ {expression}; }}"));
        assert_eq!(formatted_commands(&source).len(), faults, "{expression}");
    }
}
