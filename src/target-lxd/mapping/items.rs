//! Fields of rules, ports and records that only a newer server knows. No manifest can declare them.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use seedbed_kinds::Kind;
use seedbed_model::{CollectMap as _, Spec};

/// Gives the unchanged items of the lists in the body of a `PUT` all fields that they have in the answer `now`. `before` is that
/// answer as it was planned.
pub fn keep_unknown(body: &mut Map<String, Value>, now: &Value, before: &Spec) {
    for (field, list) in body.iter_mut().filter_map(|(field, list)| Some((field, list.as_array_mut()?))) {
        let (Some(planned), Some(stored)) = (before.0.get(field).and_then(Value::as_array), now[field].as_array())
        else {
            continue;
        };
        let mut pairs: Vec<(&Value, &Value)> = planned.iter().zip(stored).collect();
        for item in list {
            let Some(at) = pairs.iter().position(|(planned, _)| *planned == item) else { continue };
            let (_, whole) = pairs.remove(at);
            if item.as_object().is_some_and(|known| known.iter().all(|(name, value)| whole[name] == *value)) {
                item.clone_from(whole);
            }
        }
    }
}

/// The fields with a value that the items in these lists of an answer have, and that their kind lacks: `ingress.FIELD`.
pub fn unknown(kind: &dyn Kind, lists: &[&str], answer: &Value) -> BTreeSet<String> {
    let is_set = |value: &Value| match value {
        Value::Array(items) => !items.is_empty(),
        Value::Object(map) => !map.is_empty(),
        _ => !(value.is_null() || *value == "" || *value == false || *value == 0),
    };
    let mut found = BTreeSet::new();
    for list in lists.iter().filter(|list| answer[**list][0].is_object()) {
        let spec = Spec([((*list).to_owned(), answer[*list].clone())].into_iter().collect_map());
        let Ok(typed) = kind.normalise(&spec, Some(&spec)) else { continue };
        let items = answer[*list].as_array().into_iter().flatten();
        for (item, known) in items.zip(typed.0.get(*list).and_then(Value::as_array).into_iter().flatten()) {
            let fields =
                item.as_object().into_iter().flatten().filter(|(name, it)| is_set(it) && known.get(name).is_none());
            found.extend(fields.map(|(name, _)| format!("{list}.{name}")));
        }
    }
    found
}
