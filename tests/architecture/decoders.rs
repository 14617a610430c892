//! The program has two JSON decoders: `src/model/compile_once/decode.rs` says why.

use super::{Source, every_token, is_separator, name_at, planted};

pub fn json_has_two_decoders(source: &Source) -> Vec<String> {
    if source.path.contains("/tests/") {
        return Vec::new();
    }
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        let is_named = |at, names: &[&str]| name_at(tokens, at).is_some_and(|name| names.contains(&name.as_str()));
        if is_named(at, &["serde_json"])
            && is_separator(tokens, at + 1)
            && is_named(at + 3, &["from_reader", "from_str", "from_value"])
            && !source.is_test_line(tokens[at].span().start().line)
        {
            faults.push(source.fault(tokens[at].span(), "use `decode::text` or `decode::value`"));
        }
    });
    faults
}

#[test]
fn a_third_decoder_is_caught() {
    let text = "fn f() { serde_json::from_str(a); serde_json::from_value(b); serde_json::from_slice(c); }";
    assert_eq!(planted(json_has_two_decoders, "src/plan/planted.rs", text), 2);
}
