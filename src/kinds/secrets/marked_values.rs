//! A mark belongs to its value: wherever a request puts a marked value under the same name, it is marked there too. Pure.

use std::collections::BTreeSet;

use seedbed_model::{Object, Put, Secret, Spec};

use super::{edit_snapshots, mark, marked, take, values};

/// The marked values of an object and of its snapshots, with their names.
#[derive(Debug, Default)]
pub struct MarkedValues(Vec<(String, Secret)>);

impl MarkedValues {
    /// Those of a stored object; `None` if it has none.
    pub fn of(mut object: Object) -> Option<Self> {
        let mut all = Self::default();
        edit_snapshots(&mut object.spec, &mut |copy| all.add(&copy.clone(), copy));
        object.applied.iter().for_each(|declaration| all.add(declaration, &mut object.spec));
        (!all.0.is_empty()).then_some(all)
    }

    fn add(&mut self, marks: &Spec, spec: &mut Spec) {
        self.0
            .extend(marked(marks).filter_map(|name| Some((name.to_owned(), Secret::new(take(spec, name)?.as_str()?)))));
    }

    /// Whether it has this value under this name.
    pub fn has(&self, name: &str, value: &str) -> bool {
        self.0.iter().any(|it| it.0 == name && it.1.reveal() == value)
    }

    /// The names, for an archive with the values.
    pub fn names(self) -> BTreeSet<String> {
        self.0.into_iter().map(|(name, _)| name).collect()
    }

    /// Marks the selected values in the snapshots of a change, and in its own settings where they differ from the `stored` ones.
    pub fn mark_in(put: &mut Put, stored: Option<Object>, is_marked: &dyn Fn(&str, &str) -> bool) {
        let (mut earlier, declaration) = stored.map(|it| (it.spec, it.applied)).unwrap_or_default();
        let earlier = values(&mut earlier);
        let found = |spec: &mut Spec, except: &[(String, &mut String)]| -> Vec<String> {
            values(spec)
                .into_iter()
                .filter(|it| !except.contains(it) && is_marked(&it.0, it.1))
                .map(|(name, _)| name)
                .collect()
        };
        edit_snapshots(&mut put.spec, &mut |copy| {
            let names = found(copy, &[]);
            mark(copy, names);
        });
        let names = found(&mut put.spec, &earlier);
        if !names.is_empty() {
            mark(put.applied.insert(declaration.unwrap_or_default()), names);
        }
    }
}
