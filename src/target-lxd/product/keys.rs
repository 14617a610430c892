//! Keys that the key table lacks, or denies to the product. A server takes those that it lists or has stored, and a newer one may
//! take any.

use std::collections::{BTreeMap, BTreeSet};

use super::listed::{self, ListedKeys};
use super::settings::DeclaredSetting;
use crate::info::Info;
use seedbed_kinds::tables::dialect::{Product, gap_of_key};
use seedbed_kinds::tables::key_table;
use seedbed_kinds::{self as kinds, Problem};
use seedbed_model::{
    ClusterState, Code, CollectMap as _, Declared, Desired, Finding, Key, Object, ProjectName, Severity,
};
use seedbed_plan::Plan;

/// Leaves such keys to the plan, which knows what the server has stored and lists. A manifest that fails anyway lists them with
/// its other errors.
pub(crate) fn leave_to_plan(findings: &mut Vec<Finding>, info: &Info) {
    // These entries do not reach the plan.
    let is_of_joiner =
        |it: &Finding| it.place.as_ref().is_some_and(|at| at.pointer.starts_with("/cluster/member_config"));
    let is_doubtful = |finding: &Finding| {
        let is_lacking = finding.code == Code::ProductLacksKey && may_have_other_keys(info);
        (finding.code == Code::UnknownKey || is_lacking) && !is_of_joiner(finding)
    };
    if info.is_newer() || findings.iter().all(|it| is_doubtful(it) || !it.is_error()) {
        findings.retain(|it| !is_doubtful(it));
    }
}

/// Whether a set has a key for which it is worth asking the server.
pub fn has_doubtful(desired: &Desired, info: &Info) -> bool {
    let is_doubtful = |setting: &DeclaredSetting| {
        let is_lacking = |entity: &&str| is_denied(entity, &setting.name, info);
        setting.entities.iter().any(is_lacking) || key_table::lookup_any(&setting.entities, &setting.name).is_none()
    };
    info.extensions.contains(listed::EXTENSION)
        && desired.objects.iter().any(|(key, declared)| DeclaredSetting::all(key, declared).iter().any(is_doubtful))
}

/// A finding for each such key that a plan would add to an object: a warning for a newer server, and otherwise an error.
pub fn unknown(plan: &Plan, desired: &Desired, state: &ClusterState, info: &Info, listed: &ListedKeys) -> Vec<Finding> {
    let mut findings = Vec::new();
    for ChangedDeclaration { key, declared, stored } in changed(plan, desired, state) {
        let Some(kind) = kinds::of(key) else { continue };
        let mut settings = DeclaredSetting::all(key, declared);
        settings.retain(|setting| {
            stored.is_none_or(|stored| setting.stored_in(stored).is_none())
                && !listed.has(&setting.entities, &setting.name)
        });
        let mut problems = Vec::from_iter(settings.iter().filter_map(|setting| lacking(setting, info)));
        if settings.iter().any(|setting| key_table::lookup_any(&setting.entities, &setting.name).is_none()) {
            let is_new = |problem: &Problem| settings.iter().any(|setting| setting.path == problem.path);
            let all = kinds::check(kind, key, &declared.spec, &declared.members, &declared.here);
            problems.extend(all.into_iter().filter(|problem| problem.code == Code::UnknownKey && is_new(problem)));
        }
        findings.extend(problems.into_iter().map(|problem| finding(key, declared, problem, info)));
    }
    findings
}

/// Removes the findings of a preseed about keys that the server lists.
pub fn forget_listed(findings: &mut Vec<Finding>, desired: &Desired, listed: &ListedKeys) {
    let mut places = Vec::new();
    for (key, declared) in desired.objects.iter().filter(|_| findings.iter().any(is_about_key)) {
        let settings = DeclaredSetting::all(key, declared).into_iter();
        places.extend(
            settings
                .filter(|setting| listed.has(&setting.entities, &setting.name))
                .map(|setting| declared.place(&setting.path)),
        );
    }
    let places: BTreeSet<(&str, &str)> =
        places.iter().map(|place| (place.file.as_str(), place.pointer.as_str())).collect();
    findings
        .retain(|finding| !is_about_key(finding) || super::at(finding).is_none_or(|place| !places.contains(&place)));
}

/// Whether a finding says that a key is unknown, to the key table or to the product.
pub fn is_about_key(finding: &Finding) -> bool {
    Code::is_any(&finding.code, &[Code::UnknownKey, Code::ProductLacksKey])
}

/// A declaration whose object a plan changes.
pub(super) struct ChangedDeclaration<'a> {
    pub key: &'a Key,
    pub declared: &'a Declared,
    pub stored: Option<&'a Object>,
}

pub(super) fn changed<'a>(plan: &Plan, desired: &'a Desired, state: &'a ClusterState) -> Vec<ChangedDeclaration<'a>> {
    let changed: BTreeMap<Key, Option<&Object>> =
        plan.changes.iter().map(|change| (change.key.unlocated(), state.get(&change.stored_key()))).collect_map();
    let of_object = |(key, declared): (&'a Key, &'a Declared)| {
        // A project without the feature declares the objects of the default project.
        let of_default = || changed.get(&Key { project: ProjectName::default(), ..key.unlocated() });
        let stored = changed.get(&key.unlocated()).or_else(|| of_default().filter(|_| state.get(key).is_none()))?;
        Some(ChangedDeclaration { key, declared, stored: *stored })
    };
    desired.objects.iter().filter_map(of_object).collect()
}

/// The products take features over from each other.
fn may_have_other_keys(info: &Info) -> bool {
    info.is_newer() || info.extensions.contains(listed::EXTENSION)
}

fn lacking(setting: &DeclaredSetting, info: &Info) -> Option<Problem> {
    let mut having =
        setting.entities.iter().filter(|entity| key_table::lookup(entity, &setting.name).is_some()).peekable();
    let is_lacking = having.peek().is_some() && having.all(|entity| is_denied(entity, &setting.name, info));
    (is_lacking && may_have_other_keys(info)).then(|| {
        let path: Vec<&str> = setting.path.iter().map(String::as_str).collect();
        let text = format!("{} does not know the key `{}`", product(info).spoken(), setting.name);
        Problem::in_key(Code::ProductLacksKey, &path, text)
    })
}

/// Whether the key table says that only the other product has a key.
fn is_denied(entity: &str, name: &str, info: &Info) -> bool {
    let product = product(info);
    gap_of_key(entity, name)
        .is_some_and(|gap| gap.is_in(product) && !gap.is_removed_from(product) && !gap.is_everywhere())
}

fn product(info: &Info) -> Product {
    super::of(info).unwrap_or(Product::Lxd)
}

fn finding(key: &Key, declared: &Declared, problem: Problem, info: &Info) -> Finding {
    let Problem { code, message, note, help, path, .. } = problem;
    let mut finding = Finding::error(code, format!("{key}: {message}"));
    if info.is_newer() {
        let newer =
            format!("{} is newer than the key table of this program, so the server decides", info.display_name());
        finding = Finding { severity: Severity::Warning, message: format!("{}; {newer}", finding.message), ..finding };
    }
    Finding { note, help, ..finding.at(declared.place(&path)) }
}
