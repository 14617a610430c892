//! The spec that a declaration leads to: merged with the stored one, and completed with the values that the system chooses.

use super::ObjectDiff;
use crate::context::Mode;
use crate::diff::choices::{with_paths, with_requested_choices};
use crate::diff::failed_attempt;
use crate::diff::merge::{keep_chosen, keep_left_out, merge, merge_stored, with_absent};
use crate::diff::projected::Projected;
use seedbed_kinds::{self as kinds, Completion, Problem, Rng, directives};
use seedbed_model::{FieldPath, Object, Phase, Spec};

impl ObjectDiff<'_> {
    /// The desired spec, with the paths of the values that the system has chosen.
    pub(super) fn spec(
        &self,
        draft: &mut Projected<'_>,
        rng: &mut dyn Rng,
    ) -> Result<(Spec, Vec<FieldPath>), Vec<Problem>> {
        let Some(stored) = self.basis() else {
            let merged = directives::without(self.key, merge(&Spec::default(), None, &self.declared.spec, self.mode));
            let merged = self.kind.normalise(&merged, None).map_err(|problem| vec![problem])?;
            let chosen = self.completed(&merged, draft, rng);
            return Ok(with_paths(&merged, chosen));
        };
        let old = &stored.spec;
        let mut merged = merge_stored(self.kind, stored, &self.declared.spec, self.mode);
        if self.mode == Mode::Merge {
            keep_chosen(self.kind, &mut merged, &self.declared.spec, stored);
        } else {
            kinds::exclusive::remove_undeclared(&mut merged, stored, &self.declared.spec, self.input.state);
        }
        keep_left_out(&mut merged, old, self.declared);
        for added in self.input.undone.and_then(|all| all.get(self.key)).into_iter().flatten() {
            added.remove_from(&mut merged);
        }
        // What has failed may have lacked something that is there now, such as the image that an alias stands for.
        if merged == *old && stored.phase != Phase::Errored && !self.has_open_values(&merged) {
            return Ok((merged, Vec::new()));
        }
        let merged = self.kind.normalise(&merged, Some(old)).map_err(|problem| vec![problem])?;
        let chosen = match self.mode {
            _ if self.is_defined_only() => self.completed(&merged, draft, rng),
            Mode::Declarative => {
                self.without_absent(self.completed(&with_absent(self.kind, merged.clone(), stored), draft, rng))
            }
            // Only requested values are chosen.
            Mode::Merge => with_requested_choices(&merged, self.completed(&merged, draft, rng), old),
        };
        let is_same = self.kind.normalise(old, Some(old)).is_ok_and(|old| old == chosen);
        if is_same { Ok((old.clone(), Vec::new())) } else { Ok(with_paths(&merged, chosen)) }
    }

    /// The stored object, unless the declaration replaces its keys.
    fn basis(&self) -> Option<&Object> {
        self.stored.filter(|stored| !failed_attempt::is_replaced(stored, self.declared, self.input))
    }

    fn completed(&self, merged: &Spec, draft: &mut Projected<'_>, rng: &mut dyn Rng) -> Spec {
        let mut chosen = merged.clone();
        let held = self.basis().map(|object| &object.spec);
        let applied = self.basis().and_then(|object| object.applied.as_ref());
        self.kind.complete(&mut chosen, &mut Completion { key: self.key, held, applied, around: draft, rng });
        chosen
    }

    /// Whether the system has to choose a value.
    fn has_open_values(&self, merged: &Spec) -> bool {
        let config = merged.config();
        let mut absent = self.kind.absent_values(self.key, merged).into_iter();
        self.mode == Mode::Declarative && absent.any(|(name, _)| config.value(name).is_none())
    }

    /// Removes values that the stored object implies by leaving them out. Declaring such a value is no change.
    fn without_absent(&self, mut spec: Spec) -> Spec {
        let held = self.stored.map(|object| object.spec.config()).unwrap_or_default();
        let mut config = spec.config();
        let absent = self.kind.absent_values(self.key, &spec);
        let count = config.len();
        for (name, means) in absent.into_iter().filter(|(name, _)| !held.contains_key(*name)) {
            if config.value(name) == Some(means) {
                config.remove(name);
            }
        }
        if config.len() < count {
            spec.set_config(&config);
        }
        spec
    }
}
