//! What a rollback has to remove by name. The earlier declaration is not enough: what a merge has
//! added stays when it is left out.

use crate::diff::merged_values;
use seedbed_kinds::data::DataId;
use seedbed_kinds::instance::service::{AFTER, FILES, HEALTH};
use seedbed_model::{PriorAction, PriorObject, Put, Spec};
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

    /// The action of the row for what a write adds to a `stored` spec, unless its stored declaration will tell that.
    pub fn action(stored: &Spec, put: &Put) -> Option<PriorAction> {
        // A rename by hand drops the declaration of an instance or a volume.
        let lasting = put.applied.as_ref().filter(|_| !DataId::applies_to(&put.key)).and_then(merged_values::without);
        let is_undeclared = |it: &Self| !lasting.as_ref().is_some_and(|declared| it.is_in(declared));
        let paths = Vec::from_iter(Self::all(stored, &put.spec).into_iter().filter(is_undeclared).map(|it| it.0));
        (!paths.is_empty()).then_some(PriorAction::Added(paths))
    }

    /// Those of such a row; `None` for any other row.
    pub fn of_row(row: &PriorObject) -> Option<Vec<Self>> {
        let PriorAction::Added(paths) = &row.action else { return None };
        Some(paths.iter().cloned().map(Self).collect())
    }

    pub fn is_in(&self, spec: &Spec) -> bool {
        let Some((field, below)) = self.0.split_first() else { return false };
        has(spec, field) && below.iter().try_fold(&spec.0[field], Value::get).is_some()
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

fn has(spec: &Spec, field: &str) -> bool {
    spec.0.get(field).is_some_and(|it| it != "" && !it.as_array().is_some_and(Vec::is_empty))
}
