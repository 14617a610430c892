//! The exact text after each kind of edit.

use serde_json::json;

use super::*;

fn steps(path: &str) -> Vec<String> {
    path.split('/').map(str::to_owned).collect()
}

fn at(path: &str, change: YamlChange) -> YamlEdit {
    YamlEdit { document: 0, path: steps(path), change }
}

fn set(path: &str, value: impl Into<Json>) -> YamlEdit {
    at(path, YamlChange::Set(value.into()))
}

fn remove(path: &str) -> YamlEdit {
    at(path, YamlChange::Remove)
}

fn insert(path: &str, index: Option<usize>, value: impl Into<Json>) -> YamlEdit {
    at(path, YamlChange::Insert { index, value: value.into() })
}

fn relocate(path: &str, to: &str) -> YamlEdit {
    at(path, YamlChange::Move { to: steps(to) })
}

/// Checks each case also as Windows saves it.
fn check(cases: &[(&str, YamlEdit, &str)]) {
    let as_on_windows = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let mut wrong = Vec::new();
    for (before, change, after) in cases {
        let mut forms = vec![((*before).to_owned(), (*after).to_owned())];
        forms.extend(before.contains('\n').then(|| (as_on_windows(before), as_on_windows(after))));
        for (before, after) in forms {
            let edited = edit(&before, std::slice::from_ref(change));
            if edited != (EditedText { text: after.clone(), refusals: vec![None] }) {
                wrong.push(format!("{before:?}: wanted {after:?}, got {edited:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_new_value_keeps_the_quotes_and_the_comment_of_the_old_one() {
    check(&[
        ("a: 1  # one\nb: 2\n", set("a", "8"), "a: 8  # one\nb: 2\n"),
        ("a: \"1\"\n", set("a", "8"), "a: \"8\"\n"),
        ("a: 'x'\n", set("a", "it's"), "a: 'it''s'\n"),
        ("a: 'x'\n", set("a", "a\tb"), "a: \"a\\tb\"\n"),
        ("a: x\n", set("a", "no"), "a: \"no\"\n"),
        ("a: x\n", set("a", Json::Null), "a: null\n"),
        ("a:\nb: 2\n", set("a", "x"), "a: x\nb: 2\n"),
        ("a: # none\nb: 2\n", set("a", "x"), "a: x # none\nb: 2\n"),
        ("a: !!str 1\n", set("a", "2"), "a: !!str 2\n"),
        ("a: &unused 1\n", set("a", "2"), "a: &unused 2\n"),
        ("größe: 😀 # ü\nb: {é: 1, c: 2}\n", set("b/c", "x,y"), "größe: 😀 # ü\nb: {é: 1, c: \"x,y\"}\n"),
        ("a: one\n  two\nb: 2", set("a", "x"), "a: x\nb: 2"),
        ("a:\n  b: 1\nc: 2\n", set("a", Json::Null), "a: null\nc: 2\n"),
        ("a:\n- x\n- y # last\n", set("a/1", "z"), "a:\n- x\n- z # last\n"),
    ]);
}

#[test]
fn blocks_keep_their_indentation_and_the_comment_of_their_header() {
    check(&[
        (
            "a: | # text\n    x\n    y\n\n# next\nb: 2\n",
            set("a", "p\nq\n"),
            "a: | # text\n    p\n    q\n\n# next\nb: 2\n",
        ),
        ("a: |\n  x\nb: 2\n", set("a", "p"), "a: |-\n  p\nb: 2\n"),
        ("a: >\n  x\n  y\nb: 2\n", set("a", "p\n"), "a: >\n  p\nb: 2\n"),
        ("a: |\n  x\nb: 2\n", set("a", ""), "a: \"\"\nb: 2\n"),
        ("a: x # note\nb: 2\n", set("a", "p\nq\n"), "a: | # note\n  p\n  q\nb: 2\n"),
        // As a block, it would swallow the comment.
        ("a: x\n    # note\nb: 2\n", set("a", "p\nq\n"), "a: \"p\\nq\\n\"\n    # note\nb: 2\n"),
        ("a: |\n  x\n", set("b", "1"), "a: |\n  x\nb: 1\n"),
        ("a: {b: x}\n", set("a/b", "p\nq"), "a: {b: \"p\\nq\"}\n"),
    ]);
}

#[test]
fn new_keys_and_items_get_the_style_of_their_neighbours() {
    check(&[
        ("a:\n    b: 1 # one\n# end\n", set("a/c/d", "2"), "a:\n    b: 1 # one\n    c:\n        d: 2\n# end\n"),
        ("a:\n  b: 1", set("c", "2"), "a:\n  b: 1\nc: 2"),
        ("a: {}\n", set("a/b", "1"), "a:\n  b: 1\n"),
        ("a: # none\n", set("a/b", "1"), "a: # none\n  b: 1\n"),
        ("a: {b: 1}\n", set("a/c/d", "2"), "a: {b: 1, c: {d: 2}}\n"),
        ("a: {b: {}}\n", set("a/b/c", "2"), "a: {b: {c: 2}}\n"),
        ("{\n  \"a\": \"1\"\n}\n", set("b", "2"), "{\n  \"a\": \"1\",\n  \"b\": \"2\"\n}\n"),
        ("a: {\n  b: 1, # one\n  }\n", set("a/c", "2"), "a: {\n  b: 1, # one\n  c: 2,\n  }\n"),
        (
            "a:\n  - name: x\n",
            insert("a", None, json!({"b": "1", "name": "w"})),
            "a:\n  - name: x\n  - name: w\n    b: 1\n",
        ),
        ("a:\n- {name: x}\n", insert("a", None, json!({"name": "w"})), "a:\n- {name: x}\n- {name: w}\n"),
        ("a:\n- x\n", insert("a", Some(0), "w"), "a:\n- w\n- x\n"),
        ("a: [x, z]\n", insert("a", Some(1), "w"), "a: [x, w, z]\n"),
        ("a: []\n", insert("a", None, "x"), "a:\n- x\n"),
        ("# nothing\n", insert("a", None, "x"), "# nothing\na:\n- x\n"),
        ("", set("a/b", "1"), "a:\n  b: 1\n"),
    ]);
}

#[test]
fn a_removal_leaves_the_comments_of_other_lines() {
    check(&[
        ("a: 1\n# about b\nb: 2 # two\nc: 3\n", remove("b"), "a: 1\n# about b\nc: 3\n"),
        ("a: 1\nb: 2\n", remove("a"), "b: 2\n"),
        ("a: 1\nb:\n  c: |\n    x", remove("b"), "a: 1"),
        ("a: # keep\n  b: 1\nc: 2\n", remove("a/b"), "a: {} # keep\nc: 2\n"),
        ("a:\n- x\nc: 2\n", remove("a/0"), "a: []\nc: 2\n"),
        ("a:\n- b: 1\n  c: 2\n", remove("a/0/b"), "a:\n- c: 2\n"),
        ("a:\n- b: 1\n  # about c\n  c: 2\n", remove("a/0/b"), "a:\n-\n  # about c\n  c: 2\n"),
        ("a:\n- b: 1\n", remove("a/0/b"), "a:\n- {}\n"),
        ("a: {b: 1, c: 2}\n", remove("a/b"), "a: {c: 2}\n"),
        ("a: {b: 1, c: 2}\n", remove("a/c"), "a: {b: 1}\n"),
        ("a: [x] # one\n", remove("a/0"), "a: [] # one\n"),
        ("a: [\n  x, # one\n  y # two\n  ]\n", remove("a/1"), "a: [\n  x, # one\n  ]\n"),
        ("{\n  \"a\": 1,\n  \"b\": 2\n}\n", remove("b"), "{\n  \"a\": 1\n}\n"),
    ]);
}

#[test]
fn a_moved_entry_keeps_its_text() {
    check(&[
        ("'a': 1 # one\nb: 2\n", relocate("a", "c"), "'c': 1 # one\nb: 2\n"),
        ("a: '1' # one\nb:\n  c: 2\n", relocate("a", "b/a"), "b:\n  c: 2\n  a: '1' # one\n"),
        ("b: 2\na: 1\n", relocate("a", "c/a"), "b: 2\nc:\n  a: 1\n"),
        ("b:\n  a: |\n    x\n\n    y\n", relocate("b/a", "a"), "b: {}\na: |\n  x\n\n  y\n"),
        ("b:\na:\n- x # one\n", relocate("a", "b/a"), "b:\n  a:\n  - x # one\n"),
        ("l: [{n: 1, a: 2}]\n", relocate("l/0/a", "l/0/c/a"), "l: [{n: 1, c: {a: 2}}]\n"),
        ("l: [{c: {a: ':1'}}]\n", relocate("l/0/c/a", "c/a"), "l: [{c: {}}]\nc:\n  a: ':1'\n"),
        ("b: {c: 1}\na: x,y\n", relocate("a", "b/a"), "b: {c: 1, a: \"x,y\"}\n"),
    ]);
}

#[test]
fn edits_address_documents_and_build_on_each_other() {
    let text = "---\n# empty\n---\na: 1\n---\na: 1\n";
    let edits = [set("b/c", "2"), set("b/d", "3"), relocate("b/c", "e"), remove("a"), remove("a")];
    let edited = edit(text, &edits.map(|edit| YamlEdit { document: 1, ..edit }));
    assert_eq!(edited.text, "---\n# empty\n---\na: 1\n---\nb:\n  d: 3\ne: 2\n");
    assert_eq!(edited.refusals, [None, None, None, None, Some(EditRefusal::Missing)]);
}

#[test]
fn shared_and_occupied_places_and_broken_texts_are_refused() {
    let shared = "a: &x {k: 1}\nb: *x\nc: {<<: *x}\nd: 1 # one\n";
    let large = format!("a: 1\n#{}", "x".repeat(request::TEXT_BYTES_MAX));
    for (text, change, refusal) in [
        (shared, set("a/k", "2"), EditRefusal::Anchor),
        (shared, set("b/k", "2"), EditRefusal::Anchor),
        (shared, set("c/k", "2"), EditRefusal::Anchor),
        (shared, remove("c/k"), EditRefusal::Anchor),
        (shared, relocate("d", "c"), EditRefusal::Occupied),
        (shared, relocate("d", "c/d"), EditRefusal::Form),
        (shared, set("d/e", "2"), EditRefusal::Occupied),
        ("a: [1\n", set("a", "2"), EditRefusal::Syntax),
        (&large, set("a", "2"), EditRefusal::TooLarge),
    ] {
        let edited = edit(text, std::slice::from_ref(&change));
        assert!(edited.text == text, "{change:?}");
        assert_eq!(edited.refusals, [Some(refusal)], "{change:?}");
    }
}
