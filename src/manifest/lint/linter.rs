//! Runs all rules on the parts of a set, and collects the desired state.

use std::collections::BTreeMap;

use super::{dialect, placeholder, references, secret_variables, semantic};
use crate::dialect::Dialect;
use crate::included;
use crate::lint::suppress::Suppressions;
use crate::loaded::Options;
use crate::report::findings::Findings;
use crate::set::cluster::DeclaredCluster;
use crate::set::formation::Formation;
use crate::set::index::SetIndex;
use crate::set::memory_estimate;
use crate::set::object_set::{ObjectSet, SetObject};
use crate::yaml::substitute::Variables;
use seedbed_kinds::instance::service::{AFTER, order};
use seedbed_model::{Code, CollectMap as _, Desired, Finding, Key};

/// The data about the whole set that the rules need.
pub struct LintContext<'a, 's> {
    /// The index of all declared objects.
    pub index: &'a SetIndex<'s>,
    /// The suppression comments.
    pub suppressions: &'a Suppressions,
    /// The options of loading.
    pub options: &'a Options,
    /// The variables that were replaced.
    pub variables: Option<&'a Variables>,
    /// Whether some source has unreadable parts.
    pub is_partial: bool,
}

/// The objects of some documents, with the findings of their schema validation.
pub struct SetPart<'d> {
    /// The objects.
    pub set: ObjectSet<'d>,
    /// The findings of the schema validation.
    pub schema_findings: Findings,
}

/// Runs the rules on one part of the set after the other.
pub struct Linter<'d> {
    formation: Option<Formation<'d>>,
    /// The elements that the product of the dialect refuses.
    refused: Vec<Finding>,
    head: ObjectSet<'d>,
    schema_findings: Findings,
    findings: Findings,
    desired: Desired,
    /// The estimated size of the desired state in bytes.
    desired_bytes: usize,
    valid: usize,
}

/// The result of all rules.
pub struct LintResult {
    /// The findings of the schema validation.
    pub schema_findings: Findings,
    /// The `cluster:` section.
    pub cluster: Option<DeclaredCluster>,
    /// The findings of the rules.
    pub findings: Findings,
    /// The desired state; empty when it is not needed or too large.
    pub desired: Desired,
    /// The number of objects without an error.
    pub valid: usize,
    /// The file that declares each key of the server.
    pub server_keys: BTreeMap<String, String>,
}

impl<'d> Linter<'d> {
    /// A linter for a set with this `cluster:` section. `head` has the objects of the sections that affect the whole
    /// set, and `refused` the findings of the dialect.
    pub fn new(formation: Option<Formation<'d>>, head: ObjectSet<'d>, refused: Vec<Finding>) -> Self {
        Self {
            formation,
            refused,
            head,
            schema_findings: Findings::default(),
            findings: Findings::default(),
            desired: Desired::default(),
            desired_bytes: 0,
            valid: 0,
        }
    }

    /// Runs the rules on one part of the set. `number` is the one that the index has for the part.
    pub fn lint(mut self, part: SetPart<'_>, number: usize, context: &LintContext<'_, '_>) -> Self {
        let SetPart { mut set, schema_findings } = part;
        self.schema_findings.absorb(schema_findings);
        context.index.report_duplicates(&mut set, number);
        if let Some(formation) = &self.formation {
            formation.apply_to(&mut set);
        }
        self.lint_set(set, context);
        self
    }

    fn lint_set(&mut self, mut set: ObjectSet<'_>, context: &LintContext<'_, '_>) {
        let cluster = self.formation.as_ref().map(Formation::cluster);
        set.check(context.suppressions, context.options.dialect, &context.index.projects_with_networks);
        context.variables.into_iter().for_each(|variables| secret_variables::mark(&mut set, variables));
        placeholder::check(&mut set, context.suppressions);
        // A broken document may declare the objects that seem to be missing.
        if !context.is_partial {
            references::check(&mut set, context.index, cluster);
            semantic::check(&mut set, context.index, cluster, context.options.dialect);
        }
        dialect::mark(&self.refused, &mut set);
        self.valid += set.objects.values().filter(|found| !found.has_error).count();
        self.findings.absorb(set.findings);
        if context.options.only_findings {
            set.objects.retain(|_, found| {
                found.declared.spec.0.contains_key(AFTER) || included::has_any(&found.declared.spec)
            });
        }
        self.keep(set.objects, context.options.limits.desired_bytes_max);
    }

    // A set beyond the limit cannot be planned, so its objects are dropped.
    fn keep(&mut self, objects: BTreeMap<Key, SetObject<'_>>, bytes_max: usize) {
        for (key, found) in objects {
            self.desired_bytes += memory_estimate::of(&key, &found.declared);
            if self.desired_bytes > bytes_max {
                self.desired = Desired::default();
                return;
            }
            self.desired.objects.insert(key, found.declared);
        }
    }

    fn cycle(&self, index: &SetIndex<'_>) -> Option<Finding> {
        let specs = self.desired.objects.iter().map(|(key, declared)| (key, &declared.spec)).collect_map();
        let cycle = order::depths(&specs, &|key| index.objects.contains_key(key)).err()?;
        Some(order::cycle_finding(&cycle).at(self.desired.objects.get(cycle.first()?)?.place(&[AFTER])))
    }

    fn too_large_to_plan(&self, bytes_max: usize) -> Option<Finding> {
        let message =
            format!("the objects of this set take more than {} MiB, which is too large for a plan", bytes_max >> 20);
        let help = "split it into sets that are planned one by one; `seedbed validate` accepts larger ones";
        (self.desired_bytes > bytes_max).then(|| Code::SetTooLarge.error(message).helping(help))
    }

    /// Runs the rules on the sections that affect the whole set, and returns the result.
    pub fn done(mut self, context: &LintContext<'_, '_>) -> LintResult {
        let head = std::mem::take(&mut self.head);
        let server_keys = head.objects.get(&Key::server()).map(SetObject::files_of_keys).unwrap_or_default();
        self.lint_set(head, context);
        self.findings.absorb(context.index.overlaps());
        self.findings.extend(self.cycle(context.index));
        self.findings.extend(std::mem::take(&mut self.refused));
        self.findings.extend(self.too_large_to_plan(context.options.limits.desired_bytes_max));
        if let (Some(formation), Dialect::Of(_)) = (&self.formation, context.options.dialect) {
            formation.declare_remotes(&mut self.desired);
        }
        let Self { formation, schema_findings, findings, desired, valid, .. } = self;
        LintResult {
            schema_findings,
            cluster: formation.map(Formation::into_cluster),
            findings,
            desired,
            valid,
            server_keys,
        }
    }
}
