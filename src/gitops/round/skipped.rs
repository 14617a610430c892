//! What the commits that a loop has not seen mean for the next one. Pure.
//!
//! `renamed_from` and `delete: allow` may stand in the files for one commit only. A loop that skips that commit has to end like
//! one that has applied it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use seedbed_kinds::directives::RENAMED_FROM;
use seedbed_kinds::instance::service::FILES;
use seedbed_model::{Declared, Desired, Key};

const DELETE: &str = "delete";
/// A commit matters only if it adds or removes a line with one of these.
pub const WORDS: [&str; 2] = [RENAMED_FROM, DELETE];

/// The directives of the objects of one commit.
pub struct CommitDirectives(BTreeMap<Key, ObjectDirectives>);

#[derive(Clone, PartialEq)]
struct ObjectDirectives {
    renamed_from: String,
    delete: Option<bool>,
    /// The `delete` of each declared file.
    files: BTreeMap<String, Option<Value>>,
}

impl CommitDirectives {
    pub fn of(desired: &Desired) -> Self {
        Self(desired.objects.iter().map(|(key, declared)| (key.clone(), ObjectDirectives::of(declared))).collect())
    }
}

impl ObjectDirectives {
    fn of(declared: &Declared) -> Self {
        let files = declared.spec.0.get(FILES).and_then(Value::as_object).into_iter().flatten();
        Self {
            renamed_from: declared.spec.text(RENAMED_FROM).to_owned(),
            delete: declared.policy.delete,
            files: files.map(|(path, file)| (path.clone(), file.get(DELETE).cloned())).collect(),
        }
    }

    fn give_deletions_to(&self, declared: &mut Declared) {
        declared.policy.delete = self.delete;
        let files = declared.spec.0.get_mut(FILES).and_then(Value::as_object_mut).into_iter().flatten();
        for (path, file) in files {
            match (file.as_object_mut(), self.files.get(path)) {
                (Some(file), Some(Some(word))) => drop(file.insert(DELETE.to_owned(), word.clone())),
                (Some(file), Some(None)) => drop(file.remove(DELETE)),
                _ => {}
            }
        }
    }
}

/// The name that a renamed object has in the commit in force.
#[derive(Clone)]
struct FirstName {
    key: Key,
    /// As `renamed_from` has it.
    written: String,
}

/// The effect of some commits on the objects of the commit in force.
#[derive(Clone, Default)]
pub struct SkippedCommits {
    /// The objects of the last of them.
    declared: BTreeSet<Key>,
    /// By the present keys.
    first_names: BTreeMap<Key, FirstName>,
    /// By the first keys, the last directives of each object, and of each of its files.
    last: BTreeMap<Key, ObjectDirectives>,
}

impl SkippedCommits {
    /// `skipped` has the oldest first.
    pub fn of(in_force: &Desired, skipped: Vec<CommitDirectives>) -> Self {
        let mut all = Self { declared: in_force.objects.keys().cloned().collect(), ..Self::default() };
        skipped.into_iter().for_each(|commit| all.follow(commit));
        all
    }

    fn follow(&mut self, CommitDirectives(objects): CommitDirectives) {
        for (key, directives) in &objects {
            if let Some(old) = self.earlier_key(key, &directives.renamed_from).cloned() {
                let first = self.first_names.remove(&old);
                let first = first.unwrap_or_else(|| FirstName { key: old, written: directives.renamed_from.clone() });
                self.first_names.insert(key.clone(), first);
            }
            let first_key = self.first_names.get(key).map_or(key, |first| &first.key);
            let earlier_files = self.last.remove(first_key).map(|earlier| earlier.files).unwrap_or_default();
            let files = earlier_files.into_iter().chain(directives.files.clone()).collect();
            self.last.insert(first_key.clone(), ObjectDirectives { files, ..directives.clone() });
        }
        self.declared = objects.into_keys().collect();
    }

    /// The object that a new declaration renames. The name of a volume begins with its pool.
    fn earlier_key(&self, key: &Key, renamed_from: &str) -> Option<&Key> {
        if renamed_from.is_empty() || self.declared.contains(key) {
            return None;
        }
        let pool = key.name.rsplit_once('/').map(|(pool, _)| format!("{pool}/")).unwrap_or_default();
        self.declared.get(&Key { name: format!("{pool}{renamed_from}"), ..key.clone() })
    }

    /// Lets each object of the next commit that was renamed meanwhile name what the target still has.
    pub fn add_renames(&self, next: &mut Desired) {
        if self.first_names.is_empty() {
            return;
        }
        let mut all = self.clone();
        all.follow(CommitDirectives::of(next));
        for (key, first) in all.first_names.into_iter().filter(|(key, first)| *key != first.key) {
            if let Some(declared) = next.objects.get_mut(&key) {
                declared.spec.0.insert(RENAMED_FROM.to_owned(), first.written.into());
            }
        }
    }

    /// The objects in force that have got another `delete` meanwhile, each with that and nothing else of the skipped commits.
    pub fn with_new_deletions(&self, mut in_force: Desired) -> Desired {
        in_force.objects.retain(|key, declared| {
            let before = ObjectDirectives::of(declared);
            self.last.get(key).into_iter().for_each(|last| last.give_deletions_to(declared));
            ObjectDirectives::of(declared) != before
        });
        in_force
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_manifest::{Options, Source, load};

    fn set(instances: &str) -> Desired {
        load(&[Source::new("a.yaml", format!("instances: [{instances}]"))], &Options::default()).desired
    }

    fn skipping(in_force: &str, skipped: &[&str]) -> SkippedCommits {
        SkippedCommits::of(&set(in_force), skipped.iter().map(|it| CommitDirectives::of(&set(it))).collect())
    }

    #[test]
    fn a_chain_of_renames_leads_to_the_name_in_force() {
        let first_name = |skipped: &[&str], next: &str| {
            let mut next = set(next);
            skipping("{name: a}", skipped).add_renames(&mut next);
            next.objects.values().map(|it| it.spec.text(RENAMED_FROM).to_owned()).collect::<String>()
        };
        assert_eq!(first_name(&["{name: b, renamed_from: a}"], "{name: b}"), "a");
        assert_eq!(first_name(&["{name: b, renamed_from: a}"], "{name: c, renamed_from: b}"), "a");
        assert_eq!(first_name(&["{name: b, renamed_from: a}", "{name: a, renamed_from: b}"], "{name: a}"), "");
        assert_eq!(first_name(&["{name: a, renamed_from: old}"], "{name: a}"), "");
    }

    #[test]
    fn the_last_word_on_a_deletion_counts_for_the_object_in_force() {
        let deletions = |in_force: &str, skipped: &[&str]| {
            let changed = skipping(in_force, skipped).with_new_deletions(set(in_force));
            changed
                .objects
                .into_iter()
                .map(|(key, it)| format!("{} {:?}", key.name, it.policy.delete))
                .collect::<String>()
        };
        assert_eq!(
            deletions("{name: a}, {name: z}", &["{name: a, delete: allow}, {name: z}", "{name: z}"]),
            "a Some(true)"
        );
        assert_eq!(deletions("{name: a}", &["{name: b, renamed_from: a, delete: allow}"]), "a Some(true)");
        assert_eq!(deletions("{name: a}", &["{name: a, delete: allow}", "{name: a}"]), "");
        assert_eq!(deletions("{name: a, delete: allow}", &["{name: a}"]), "a None");
        let with_file = |more: &str| format!("{{name: a, files: {{/f: {{content: x{more}}}}}}}");
        assert_eq!(deletions(&with_file(""), &[&with_file(", delete: allow"), "{name: a}"]), "a None");
    }
}
