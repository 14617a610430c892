//! What each file of a set is to the others, so that the files that an edit cannot reach need not be loaded again.
//!
//! The rules across files see nothing of a [plain](FileRole::Plain) file but the keys of its objects. A load of the other
//! files with these keys therefore has the same findings as a load of the whole set.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::lint::dialect::DialectUse;
use crate::lint::{addresses, suppress};
use crate::loaded::Loaded;
use crate::set::memory_estimate;
use crate::source::Source;
use crate::yaml::dom::Document;
use seedbed_kinds::directives::{RENAMED_FROM, SECRETS};
use seedbed_kinds::instance::Instance;
use seedbed_kinds::instance::service::{AFTER, FILES};
use seedbed_kinds::profile::{Profile, is_heritable};
use seedbed_kinds::{self as kinds, Resource as _, secrets};
use seedbed_model::{Code, CollectMap as _, Declared, Finding, Key};

/// What a file is to the rest of its set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FileRole {
    /// It has only profiles and instances, and they concern no other declaration. It can be omitted while it is unchanged.
    Plain,
    /// It has only profiles and instances. It is always loaded, because it has findings, reads other files or secrets, names a
    /// member that it may still have to move to, or takes part in a rule across files.
    Linked,
    /// An edit of it can change the findings or the plan of any other file.
    Shared,
}

/// What a later load has to know of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileOutline {
    /// Its role.
    pub role: FileRole,
    /// The estimated size of its objects in memory.
    pub bytes: usize,
}

/// The outlines by path. It is empty when the findings cannot be attributed to files.
pub type FileOutlines = BTreeMap<String, FileOutline>;

/// The objects of the plain files that a load omits.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct OmittedObjects {
    /// Their keys.
    pub keys: Vec<Key>,
    /// The sum of their [sizes](FileOutline::bytes).
    pub bytes: usize,
}

/// The roles that only the syntax trees show, by path.
pub type DocumentRoles = BTreeMap<String, FileRole>;

/// Notes the role of a document with these uses of dialects.
pub fn note(roles: &mut DocumentRoles, document: &Document<'_>, uses: &[DialectUse]) {
    let own = [Profile::WORDS.section, Instance::WORDS.section];
    if document.root.entries().iter().any(|section| !own.contains(&&*section.key)) {
        roles.insert(document.file.to_owned(), FileRole::Shared);
    } else if uses.iter().any(DialectUse::indicates_product) {
        roles.entry(document.file.to_owned()).or_insert(FileRole::Linked);
    }
}

/// The outlines of the sources of a load.
pub fn of(sources: &[Source], loaded: &Loaded, roles: &DocumentRoles, omitted: &OmittedObjects) -> FileOutlines {
    let findings = || loaded.findings.iter().chain(loaded.allowed.iter().map(|it| &it.finding));
    if findings().any(|it| Code::is_any(&it.code, &[Code::TooManyFindings, Code::TwoProducts])) {
        return FileOutlines::new();
    }
    let of_text = |source: &Source| {
        let least = if suppress::may_be_in(&source.text) { FileRole::Linked } else { FileRole::Plain };
        let role = roles.get(&source.path).map_or(least, |role| least.max(*role));
        (source.path.clone(), FileOutline { role, bytes: 0 })
    };
    let mut outlines: FileOutlines = sources.iter().map(of_text).collect_map();
    let mut raise = |file: &str, role: FileRole, bytes: usize| {
        if let Some(outline) = outlines.get_mut(file) {
            *outline = FileOutline { role: outline.role.max(role), bytes: outline.bytes + bytes };
        }
    };
    findings().flat_map(files_of).for_each(|file| raise(file, FileRole::Linked, 0));
    let contested = contested_names(loaded, omitted);
    for (key, declared) in &loaded.desired.objects {
        raise(&declared.at.file, role_of(key, declared, &contested), memory_estimate::of(key, declared));
    }
    outlines
}

fn files_of(finding: &Finding) -> impl Iterator<Item = &str> {
    finding.place.iter().chain(finding.also.iter().map(|label| &label.place)).map(|place| place.file.as_str())
}

/// The names that two declarations may mean: earlier names, and those of profiles in projects, which may share the profiles
/// of the default project.
fn contested_names<'a>(loaded: &'a Loaded, omitted: &'a OmittedObjects) -> BTreeSet<&'a str> {
    let (objects, mut profiles) = (&loaded.desired.objects, BTreeSet::new());
    let keys = objects.keys().chain(&omitted.keys).filter(|key| is_heritable(key));
    let repeated = keys.map(|key| key.name.as_str()).filter(|name| !profiles.insert(*name));
    repeated.chain(objects.values().map(|declared| declared.spec.text(RENAMED_FROM))).collect()
}

fn role_of(key: &Key, declared: &Declared, contested: &BTreeSet<&str>) -> FileRole {
    let fields = &declared.spec.0;
    if fields.contains_key(RENAMED_FROM) {
        return FileRole::Shared;
    }
    let is_linked = kinds::is_permanent(key)
        || contested.contains(key.name.as_str())
        || declared.policy.apply.is_some()
        || !declared.members.is_empty()
        || [AFTER, FILES, SECRETS].iter().any(|field| fields.contains_key(*field))
        || addresses::may_claim(declared)
        || fields.values().any(has_reference);
    if is_linked { FileRole::Linked } else { FileRole::Plain }
}

fn has_reference(value: &Value) -> bool {
    match value {
        Value::String(text) => secrets::is_reference(text),
        Value::Object(fields) => fields.values().any(has_reference),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Array(_) => false,
    }
}
