//! Three-way merge for rollbacks: the keys that the apply changed are restored, and later changes stay.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::history::spec_of;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::records::confirmation::Content;
use seedbed_model::{CollectMap as _, Config, Management, Object, PlacementPolicy, Spec};

/// Merges an object: values that are still as the apply wrote them are restored, and all others stay as they are now.
/// Also returns the paths that were changed both by the apply and after it.
pub fn merged(was: &Object, wrote: &Content, now: &Object) -> (Object, Vec<String>) {
    let mut object = was.clone();
    let mut both = Vec::new();
    object.spec.0 = fields(&was.spec.0, &wrote.spec.0, &without_follow_ups(was, wrote, now).0, "", &mut both);
    if !wrote.is_managed_as(now) {
        let [was, wrote, now] = [&was.management, &wrote.management, &now.management]
            .map(|it| spec_of(&Management { waves: None, ..it.clone() }));
        object.management = Spec(fields(&was.0, &wrote.0, &now.0, "", &mut both)).read().unwrap_or(object.management);
    }
    let is_moved =
        !wrote.placements.is_empty() && !now.assigned().map(|(member, _)| member).eq(wrote.placements.keys());
    if is_moved && now.placement_policy == PlacementPolicy::One {
        object.placements = now.assigned().map(|(member, it)| (member.clone(), it.clone())).collect_map();
    }
    for (member, placement) in &mut object.placements {
        let (Some(wrote), Some(now)) = (wrote.placements.get(member), now.placements.get(member)) else { continue };
        let path = format!("{member} ");
        let own = fields(&map(&placement.config), &map(wrote), &map(&now.config), &path, &mut both);
        let texts = own.into_iter().filter_map(|(key, value)| Some((key, value.as_str()?.to_owned())));
        placement.config = texts.collect();
    }
    (object, both)
}

/// The present spec without what members have written to finish the apply, or to keep track of the data. That is no manual change.
fn without_follow_ups(was: &Object, wrote: &Content, now: &Object) -> Spec {
    let is_rebuild =
        InstanceTurn::rebuild_in(&wrote.spec).is_some_and(|it| Some(it) != InstanceTurn::rebuild_in(&was.spec));
    let mut spec = now.spec.clone();
    for field in seedbed_kinds::data::fields_of_data(&now.key).into_iter().chain(is_rebuild.then_some(IMAGE)) {
        spec.0.remove(field);
        spec.0.extend(wrote.spec.0.get(field).map(|value| (field.to_owned(), value.clone())));
    }
    spec
}

fn map(config: &Config) -> Map<String, Value> {
    config.iter().map(|(key, value)| (key.clone(), Value::String(value.clone()))).collect_map()
}

/// Merges maps key by key. All other values are merged as a whole, and so is a device that was added, removed or replaced.
fn fields(
    was: &Map<String, Value>,
    wrote: &Map<String, Value>,
    now: &Map<String, Value>,
    path: &str,
    both: &mut Vec<String>,
) -> Map<String, Value> {
    let names: BTreeSet<&String> = was.keys().chain(wrote.keys()).chain(now.keys()).collect();
    let nothing = Map::new();
    let mut merged = Map::new();
    for name in names {
        let (old, mid, new) = (was.get(name), wrote.get(name), now.get(name));
        let inner = |value: Option<&Value>| match value {
            None => Some(nothing.clone()),
            Some(Value::Object(inner)) => Some(inner.clone()),
            Some(_) => None,
        };
        // Members determine these keys, so they are no manual change.
        let is_worked_out = name.starts_with("volatile.");
        // The keys of one device mean nothing in another one, or without their device.
        let kind = |device: Option<&Value>| device.map(|device| device["type"].clone());
        let is_whole = path == "devices." && (kind(old) != kind(mid) || kind(mid) != kind(new));
        let value = if mid == new || is_worked_out {
            old.cloned()
        } else if !is_whole && let (Some(old), Some(mid), Some(new)) = (inner(old), inner(mid), inner(new)) {
            let inner = fields(&old, &mid, &new, &format!("{path}{name}."), both);
            (!inner.is_empty()).then_some(Value::Object(inner))
        } else {
            if old != mid && old != new {
                both.push(format!("{path}{name}"));
            }
            new.cloned()
        };
        merged.extend(value.map(|value| (name.clone(), value)));
    }
    merged
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn three(was: Value, wrote: Value, now: Value) -> (Value, Vec<String>) {
        let map = |value: Value| value.as_object().cloned().expect("an object");
        let mut both = Vec::new();
        let merged = fields(&map(was), &map(wrote), &map(now), "", &mut both);
        (Value::Object(merged), both)
    }

    #[test]
    fn each_key_goes_back_unless_somebody_has_changed_it_since() {
        let was = json!({"description": "old", "config": {"a": "1", "b": "1", "gone": "1"}});
        let wrote = json!({"description": "new", "config": {"a": "2", "b": "2", "c": "2"}});
        assert_eq!(three(was.clone(), wrote.clone(), wrote.clone()), (was.clone(), vec![]));
        let now = json!({"description": "new", "config": {"a": "2", "b": "3", "c": "2", "theirs": "3"}});
        let merged = json!({"description": "old", "config": {"a": "1", "b": "3", "gone": "1", "theirs": "3"}});
        assert_eq!(three(was.clone(), wrote.clone(), now), (merged, vec!["config.b".to_owned()]));
        // The values were restored manually, so no attention is needed.
        let now = json!({"description": "new", "config": {"a": "1", "b": "2", "c": "2"}});
        assert_eq!(three(was.clone(), wrote, now), (was, vec![]));
    }

    #[test]
    fn the_progress_of_a_restart_is_no_later_change() {
        let turn = |is_due| spec_of(&json!({"follow_up": {"turn": {"is_due": is_due}}}));
        let was = Object::blank(seedbed_model::Key::new("instance", "web"));
        let wrote = Content { spec: turn(false), management: Management::default(), placements: [].into() };
        let now = Object { spec: turn(true), ..was.clone() };
        assert_eq!(merged(&was, &wrote, &now), (was, vec![]));
    }

    #[test]
    fn a_key_that_somebody_took_away_since_stays_away() {
        let (was, wrote) = (json!({"config": {"a": "1"}}), json!({"config": {"a": "2"}}));
        assert_eq!(three(was, wrote, json!({})), (json!({}), vec!["config.a".to_owned()]));
    }
}
