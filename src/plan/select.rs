//! Selection: plans a part of the manifest, namely the targets with the objects that they need, without the excluded
//! ones.
//!
//! The part is planned like any manifest. The rest is neither changed nor unset, because a plan considers only declared
//! objects.

use std::collections::{BTreeMap, BTreeSet};

use super::context::Mode;
use super::diff::implied::{features, implied};
use super::read_set;
use super::report::Plan;
use super::rules::references;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::directives::RENAMED_FROM;
use seedbed_kinds::instance::service::order;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::key_table;
use seedbed_kinds::{Resource as _, Strength, effective_key};
use seedbed_model::{
    ApplyMode, ClusterState, Code, CollectMap as _, Declared, Desired, Finding, Key, PartialState, Policy, ReadSet,
    Selection, SyncPolicy, format_0,
};

/// The selected part of a desired state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selected {
    /// The objects to plan.
    pub desired: Desired,
    /// The objects that are no targets themselves, with the objects that need them.
    pub needed_by: BTreeMap<Key, Vec<Key>>,
    /// The declared objects that are left out.
    pub left_out: Vec<Key>,
}

/// The part of `desired` that `selection` describes.
///
/// # Errors
/// Patterns that match no object, and targets that need an excluded object.
pub fn select(
    desired: &Desired,
    selection: &Selection,
    mode: Mode,
    state: &ClusterState,
) -> Result<Selected, Vec<Finding>> {
    if selection.is_everything() {
        return Ok(Selected { desired: desired.clone(), ..Selected::default() });
    }
    let set = DeclaredSet::new(desired, mode, state);
    let mut findings = Vec::new();
    for (option, patterns) in [("--only", &selection.targets), ("--exclude", &selection.excludes)] {
        findings.extend(patterns.iter().filter_map(|pattern| set.unmatched(option, pattern)));
    }
    let mut chosen = ChosenKeys { keys: set.targets(selection), needed_by: BTreeMap::new() };
    let excluded = |key: &Key| selection.excludes.iter().any(|pattern| set.matches(pattern, key));
    let mut untouched = BTreeSet::new();
    let mut queue: Vec<Key> = chosen.keys.iter().cloned().collect();
    while let Some(key) = queue.pop() {
        for (need, strength) in set.needs(&key) {
            if !excluded(&need) {
                queue.extend(chosen.add(&need, &key));
            } else if set.implied.contains_key(&need) && state.get(&need).is_some() {
                untouched.insert(need);
            } else if strength == Strength::Required && state.get(&set.effective(&need)).is_none() {
                findings.push(set.missing_need(&key, &need));
            }
        }
    }
    if chosen.keys.is_empty() && findings.is_empty() {
        findings.push(Code::ExcludedReference.error("--exclude leaves out everything that these files declare"));
    }
    if findings.is_empty() { Ok(set.selected(chosen, untouched)) } else { Err(findings) }
}

/// The read set of [`select`] and of the plan of the selected part.
pub fn of_selection(desired: &Desired, selection: &Selection, mode: Mode, known: &PartialState) -> ReadSet {
    match select(desired, selection, mode, &known.state) {
        Ok(selected) if selection.is_everything() => {
            read_set::of_plan(&selected.desired, mode, &SyncPolicy::default(), known)
        }
        Ok(selected) => {
            with_all_keys(read_set::of_plan(&selected.desired, mode, &SyncPolicy::default(), known), desired)
        }
        Err(_) => with_all_keys(ReadSet::default(), desired),
    }
}

// Whether an excluded object exists matters, and so does the project that it is stored in.
fn with_all_keys(mut reads: ReadSet, desired: &Desired) -> ReadSet {
    let ReadSet { keys, .. } = read_set::of_comparison(desired);
    reads.keys.extend(keys);
    reads.kinds.insert(Key::MEMBER.into());
    reads
}

impl Plan {
    /// Marks the plan as one of a selected part, with the reason for each change.
    #[must_use]
    pub fn of_part(mut self, selected: &Selected) -> Self {
        for change in &mut self.changes {
            change.needed_by = selected.needed_by.get(&change.key).cloned().unwrap_or_default();
        }
        self.left_out.clone_from(&selected.left_out);
        self
    }
}

/// Whether a text matches a pattern, in which `*` stands for any characters and `?` for one.
pub fn glob(pattern: &str, text: &str) -> bool {
    let (pattern, text): (Vec<char>, Vec<char>) = (pattern.chars().collect(), text.chars().collect());
    let (mut at, mut seen, mut star) = (0, 0, None);
    while seen < text.len() {
        match pattern.get(at) {
            Some('*') => {
                star = Some((at, seen));
                at += 1;
            }
            Some(letter) if *letter == '?' || *letter == text[seen] => {
                at += 1;
                seen += 1;
            }
            // The last star matches one more character.
            _ => match star {
                Some((starred, from)) => {
                    star = Some((starred, from + 1));
                    (at, seen) = (starred + 1, from + 1);
                }
                None => return false,
            },
        }
    }
    pattern[at..].iter().all(|letter| *letter == '*')
}

struct ChosenKeys {
    keys: BTreeSet<Key>,
    needed_by: BTreeMap<Key, Vec<Key>>,
}

impl ChosenKeys {
    /// Adds an object that another one needs. Returns its key when it is new.
    fn add(&mut self, key: &Key, by: &Key) -> Option<Key> {
        if let Some(known) = self.needed_by.get_mut(key) {
            if !known.contains(by) {
                known.push(by.clone());
            }
            return None;
        }
        if !self.keys.insert(key.clone()) {
            return None;
        }
        self.needed_by.insert(key.clone(), vec![by.clone()]);
        Some(key.clone())
    }
}

struct DeclaredSet<'a> {
    desired: &'a Desired,
    state: &'a ClusterState,
    mode: Mode,
    /// The default profiles that projects imply, by profile.
    implied: BTreeMap<Key, Key>,
    /// The declared keys by effective key.
    by_effective_key: BTreeMap<Key, Vec<Key>>,
}

impl<'a> DeclaredSet<'a> {
    fn new(desired: &'a Desired, mode: Mode, state: &'a ClusterState) -> Self {
        let mut implied = implied(desired, state, mode);
        implied.retain(|profile, _| !desired.objects.contains_key(profile));
        let mut set = Self { desired, state, mode, implied, by_effective_key: BTreeMap::new() };
        for key in desired.objects.keys() {
            // Those who need a volume name it without its member.
            let effective = set.effective(key).unlocated();
            set.by_effective_key.entry(effective).or_default().push(key.clone());
        }
        set
    }

    fn effective(&self, key: &Key) -> Key {
        effective_key(key, |project| features(project, &self.desired.objects, self.state, self.mode))
    }

    /// Whether a pattern matches an object under the key as written or under its effective key.
    fn matches(&self, pattern: &str, key: &Key) -> bool {
        let spellings = |key: &Key| [key.to_string(), format_0::key_text(key)];
        [key, &self.effective(key)].into_iter().flat_map(spellings).any(|text| glob(pattern, &text))
    }

    fn targets(&self, selection: &Selection) -> BTreeSet<Key> {
        let matches = |patterns: &[String], key: &Key| patterns.iter().any(|pattern| self.matches(pattern, key));
        let is_target = |key: &&Key| {
            (selection.targets.is_empty() || matches(&selection.targets, key)) && !matches(&selection.excludes, key)
        };
        let implying = self.implied.iter().filter(|(profile, _)| matches(&selection.targets, profile));
        let implying = implying.map(|(_, project)| project).filter(|project| !matches(&selection.excludes, project));
        self.desired.objects.keys().filter(is_target).chain(implying).cloned().collect()
    }

    /// The declared objects that an object needs, under the keys as declared.
    fn needs(&self, key: &Key) -> Vec<(Key, Strength)> {
        let Some(declared) = self.desired.objects.get(key) else { return Vec::new() };
        let project = (!key.project.is_default()).then(|| Project::key(key.project.as_str()));
        let mut needs: Vec<(Key, Strength)> = project.map(|key| (key, Strength::Required)).into_iter().collect();
        let profiles = self.implied.iter().filter(|(_, project)| *project == key);
        let profiles: Vec<_> = profiles.map(|(profile, _)| (profile.clone(), Strength::Required)).collect();
        for need in references::needs(key, &declared.spec) {
            let written = self.by_effective_key.get(&self.effective(&need.key)).into_iter().flatten();
            needs.extend(written.map(|key| (key.clone(), need.strength)));
        }
        let is_declared = |key: &Key| self.desired.objects.contains_key(key);
        let is_missing = |name: &&str| order::meant(key, name, &|it| self.state.get(it).is_some()).is_empty();
        let earlier =
            order::names(&declared.spec).filter(is_missing).flat_map(|name| order::meant(key, name, &is_declared));
        needs.extend(earlier.map(|key| (key, Strength::IfManaged)));
        // Keys for a member that has not joined have an effect only if the member is declared with them.
        needs.extend(
            declared
                .members
                .keys()
                .filter(|member| !member.is_every())
                .map(|member| (Key::member(member), Strength::IfManaged)),
        );
        needs.retain(|(need, _)| {
            let is_joined = need.kind.as_str() == Key::MEMBER && self.state.get(need).is_some();
            need != key && !is_joined && self.desired.objects.contains_key(need)
        });
        needs.extend(profiles);
        needs
    }

    fn selected(&self, mut chosen: ChosenKeys, untouched: BTreeSet<Key>) -> Selected {
        let pick = |key: &Key| Some((key.clone(), self.desired.objects.get(key)?.clone()));
        let mut objects: BTreeMap<Key, Declared> = chosen.keys.iter().filter_map(pick).collect_map();
        // Implied objects need no selection, unless they exist and were excluded.
        chosen.needed_by.retain(|key, _| !self.implied.contains_key(key));
        let policy = Policy { apply: Some(ApplyMode::Ignore), ..Policy::default() };
        objects.extend(untouched.into_iter().map(|key| (key, Declared { policy, ..Declared::default() })));
        let left_out: Vec<Key> =
            self.desired.objects.keys().filter(|key| !chosen.keys.contains(*key)).cloned().collect();
        // A volume does not take the place of a namesake that is only left out.
        let names: BTreeSet<&str> = left_out.iter().filter_map(|key| Some(VolumeName::of(key)?.name)).collect();
        for (_, declared) in
            objects.iter_mut().filter(|(key, _)| VolumeName::of(key).is_some_and(|it| names.contains(it.name)))
        {
            declared.spec.0.entry(RENAMED_FROM).or_insert_with(|| "".into());
        }
        let needed_by = chosen.needed_by.into_iter().map(|(key, by)| (self.effective(&key), by)).collect_map();
        Selected { desired: Desired { objects }, needed_by, left_out }
    }

    fn unmatched(&self, option: &str, pattern: &str) -> Option<Finding> {
        if self.desired.objects.keys().chain(self.implied.keys()).any(|key| self.matches(pattern, key)) {
            return None;
        }
        let text = format!("{option} {pattern} matches no object in these files");
        let finding = Code::UnknownTarget.error(text);
        let keys = self.desired.objects.keys().chain(self.implied.keys());
        let names: Vec<String> = keys.map(|key| self.effective(key).to_string()).collect();
        Some(match key_table::nearest(pattern, names.iter().map(String::as_str)) {
            Some(meant) => finding.suggesting(meant),
            None => finding.helping("write KIND/NAME as plans show it, or a pattern such as 'network/*'"),
        })
    }

    fn missing_need(&self, key: &Key, need: &Key) -> Finding {
        let text = format!("{key} needs {need}, which --exclude leaves out and which does not exist yet");
        let finding = Code::ExcludedReference.error(text);
        match self.desired.objects.get(key) {
            Some(declared) => finding.at(declared.at.clone()),
            None => finding,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stars_stand_for_any_characters_and_question_marks_for_one() {
        for (pattern, text) in [
            ("network/*", "network/br0"),
            ("*", "network/br0"),
            ("network/br?", "network/br0"),
            ("*/shop:*", "profile/shop:web"),
            ("*o*", "foo"),
            ("a*b*c", "a-b-b-c"),
        ] {
            assert!(glob(pattern, text), "{pattern} {text}");
        }
        for (pattern, text) in
            [("network/*", "networks/br0"), ("network/br?", "network/br10"), ("", "x"), ("a*b", "a-b-c")]
        {
            assert!(!glob(pattern, text), "{pattern} {text}");
        }
    }
}
