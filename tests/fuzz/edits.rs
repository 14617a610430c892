//! Edits every value of a text in turn, and checks that nothing else changes.

use seedbed_manifest::edit::{YamlChange, YamlEdit, edit, value_at, values_of};
use serde_json::{Value, json};

/// The fuzzer's inputs can have thousands of values, and each edit parses all of them.
const FUZZED_VALUES_MAX: usize = 24;

/// How many values were edited, and which of these edits were refused.
#[derive(Default)]
pub struct Tally {
    pub values: usize,
    pub refused: Vec<String>,
}

/// Makes every kind of edit at the first values of the bytes. None may panic, and each result must be a text that can be read.
pub fn fuzz(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    for (document, path) in leaves(&text).into_iter().take(FUZZED_VALUES_MAX) {
        let above = path[..path.len() - 1].to_vec();
        let edits = [
            (path.clone(), YamlChange::Set(json!("one\n two: #\n"))),
            (path.clone(), YamlChange::Set(json!({"a": ["b", {"c": ""}]}))),
            (path.clone(), YamlChange::Remove),
            (path.clone(), YamlChange::Move { to: vec!["moved".to_owned(), "here".to_owned()] }),
            (path.clone(), YamlChange::Move { to: [above.clone(), vec!["renamed".to_owned()]].concat() }),
            (above, YamlChange::Insert { index: Some(0), value: json!({"name": "new"}) }),
        ];
        for (path, change) in edits {
            let edited = edit(&text, &[YamlEdit { document, path, change }]);
            assert!(values_of(&edited.text).is_ok(), "{:?} became {:?}", text, edited.text);
            assert!(edited.refusals == [None] || edited.text == text, "a refused edit changes {text:?}");
        }
    }
}

/// Gives each scalar of a text another value. The other values, the comments and the other lines must stay.
pub fn change_each_value(text: &str, tally: &mut Tally) {
    let Ok(documents) = values_of(text) else { return };
    for (document, path) in leaves(text) {
        tally.values += 1;
        let old = value_at(&documents[document], &path).and_then(Value::as_str).unwrap_or_default();
        let new = if old.contains('\n') { "first\nsecond\n" } else { "edited" };
        let edited = edit(text, &[YamlEdit { document, path: path.clone(), change: YamlChange::Set(json!(new)) }]);
        if let [Some(refusal)] = edited.refusals[..] {
            tally.refused.push(format!("{}: {refusal}", path.join("/")));
            continue;
        }
        let mut expected = documents.clone();
        *expected[document].pointer_mut(&seedbed_model::pointer(&path)).expect("the value") = json!(new);
        let context = format!("{} in\n{}", path.join("/"), edited.text);
        assert_eq!(values_of(&edited.text), Ok(expected), "{context}");
        assert_eq!(edited.text.matches('#').count() + old.matches('#').count(), text.matches('#').count(), "{context}");
        let (before, after): (Vec<&str>, Vec<&str>) =
            (text.split_inclusive('\n').collect(), edited.text.split_inclusive('\n').collect());
        let first = before.iter().zip(&after).take_while(|(old, new)| old == new).count();
        let last = before[first..].iter().rev().zip(after[first..].iter().rev()).take_while(|(old, new)| old == new);
        assert!(after.len() - first - last.count() <= new.matches('\n').count() + 1, "{context}");
        let has_bare_line_feed = |text: &str| text.matches('\n').count() > text.matches("\r\n").count();
        assert!(has_bare_line_feed(text) || !has_bare_line_feed(&edited.text) || !text.contains('\n'), "{context}");
        assert_eq!(edited.text.ends_with('\n'), text.ends_with('\n'), "{context}");
    }
}

/// The document and the path of each scalar.
fn leaves(text: &str) -> Vec<(usize, Vec<String>)> {
    fn below(value: &Value, path: &[String], found: &mut Vec<Vec<String>>) {
        let mut step = |name: String, inner: &Value| below(inner, &[path, &[name]].concat(), found);
        match value {
            Value::Object(map) => map.iter().for_each(|(key, inner)| step(key.clone(), inner)),
            Value::Array(items) => items.iter().enumerate().for_each(|(index, inner)| step(index.to_string(), inner)),
            _ => found.extend(Some(path.to_vec()).filter(|path| !path.is_empty())),
        }
    }
    let mut all = Vec::new();
    for (document, root) in values_of(text).unwrap_or_default().iter().enumerate() {
        let mut paths = Vec::new();
        below(root, &[], &mut paths);
        all.extend(paths.into_iter().map(|path| (document, path)));
    }
    all
}
