//! What a rollback has to remove by name. The earlier declaration is not enough: a merge records nothing of what it adds and removes
//! nothing, and a secret stays when it is left out.

use seedbed_kinds::instance::service::{AFTER, FILES, HEALTH};
use seedbed_model::Spec;
use serde_json::Value;

/// The fields whose entries are added one by one.
const MAPS: [&str; 3] = ["config", "devices", FILES];
/// The optional fields that are added whole.
const WHOLE: [&str; 6] = ["description", HEALTH, AFTER, "ingress", "egress", "ports"];

/// The path of a field, or of an entry in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddedEntry(Vec<String>);

impl AddedEntry {
    /// Those that a spec has `now`, and its `target` has not.
    pub fn all(target: &Spec, now: &Spec) -> Vec<Self> {
        let has = |spec: &Spec, field: &str| {
            spec.0.get(field).is_some_and(|it| it != "" && !it.as_array().is_some_and(Vec::is_empty))
        };
        let whole = WHOLE.into_iter().filter(|field| has(now, field) && !has(target, field));
        let mut all: Vec<Self> = whole.map(|field| Self(vec![field.to_owned()])).collect();
        MAPS.into_iter()
            .for_each(|field| Self::below(&[field.to_owned()], target.0.get(field), now.0.get(field), &mut all));
        all
    }

    fn below(path: &[String], target: Option<&Value>, now: Option<&Value>, all: &mut Vec<Self>) {
        let is_computed = |name: &str| name.starts_with("volatile.") || name.starts_with("image.");
        for (name, value) in now.and_then(Value::as_object).into_iter().flatten().filter(|(name, _)| !is_computed(name))
        {
            let path = [path, std::slice::from_ref(name)].concat();
            match target.and_then(|it| it.get(name)) {
                None => all.push(Self(path)),
                earlier => Self::below(&path, earlier, Some(value), all),
            }
        }
    }

    pub fn is_in(&self, spec: &Spec) -> bool {
        spec.0.get(&self.0[0]).and_then(|field| self.0[1..].iter().try_fold(field, Value::get)).is_some()
    }

    pub fn remove_from(&self, spec: &mut Spec) -> Option<Value> {
        let (last, above) = self.0.split_last()?;
        above.iter().try_fold(&mut spec.0, |map, name| map.get_mut(name)?.as_object_mut())?.remove(last)
    }

    /// As in a plan.
    pub fn path(&self) -> String {
        self.0.join(".")
    }
}
