//! Writes a desired state as a manifest, the inverse of [`load`](crate::load). Pure, with a fixed order:
//! sections in the order of the registry, objects and keys by name.

pub(super) mod scalar;
mod tree;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use crate::schema::section::{self, KindSection};
use seedbed_model::{CollectMap as _, Config, Declared, Desired, Key, MemberName, Policy, Spec};
use tree::{EmitEntry, EmitNode};

/// Content of a manifest in addition to the objects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EmitOptions {
    /// The value of `cluster.enabled`; `None` omits it.
    pub enabled: Option<bool>,
    /// Comments above the fields of an object.
    pub comments: BTreeMap<Key, Vec<String>>,
}

/// What [`emit_with`] adds to a manifest.
pub struct EmitDetails<'a> {
    /// Further fields of the `cluster:` section.
    pub cluster: Map<String, Value>,
    /// The order of the members, of which the first forms the cluster. Others follow by name.
    pub members: Vec<MemberName>,
    /// The comment for a value of an object, by its path with dots.
    pub remark: &'a dyn Fn(&Key, &str) -> Option<String>,
}

/// The fields at the start of an object, in this order. `members` comes last, and all others are in between.
const FIRST: [&str; 7] = ["name", "driver", "type", "address", "failure_domain", "description", "config"];

/// The text of a manifest that declares this state. Loading it returns the same state, except for places.
///
/// Objects of kinds that manifests cannot declare are left out.
pub fn emit(desired: &Desired, options: &EmitOptions) -> String {
    emit_with(desired, options, &EmitDetails { cluster: Map::new(), members: Vec::new(), remark: &|_, _| None })
}

/// The same with details.
pub fn emit_with(desired: &Desired, options: &EmitOptions, details: &EmitDetails<'_>) -> String {
    let mut sections: Vec<String> =
        cluster(desired, options, details).into_iter().map(|entry| EmitNode::Map(vec![entry]).render()).collect();
    for section in section::applied().chain([section::CERTIFICATES]) {
        let entry = if section.is_map() {
            server(desired, options, details)
        } else {
            list(&section, desired, options, details)
        };
        sections.extend(entry.map(|entry| EmitNode::Map(vec![entry]).render()));
    }
    sections.join("\n")
}

fn remarked(mut node: EmitNode, key: &Key, prefix: &str, details: &EmitDetails<'_>) -> EmitNode {
    node.add_remarks(prefix, &|path| (details.remark)(key, path));
    node
}

// The members with their own keys, including member-specific server keys.
fn cluster(desired: &Desired, options: &EmitOptions, details: &EmitDetails<'_>) -> Option<EmitEntry> {
    let server = desired.objects.get(&Key::server());
    let own: BTreeMap<&MemberName, &Config> = server.into_iter().flat_map(|server| &server.members).collect_map();
    let records: BTreeMap<MemberName, &Declared> =
        of_kind(desired, Key::MEMBER).map(|(key, declared)| (MemberName(key.name.clone()), declared)).collect_map();
    let names: BTreeSet<&MemberName> = own.keys().copied().chain(records.keys()).collect();
    let mut names = Vec::from_iter(names);
    names.sort_by_key(|name| details.members.iter().position(|listed| listed == *name).unwrap_or(usize::MAX));
    let mut members = Vec::new();
    for name in names {
        let mut spec = records.get(name).map(|declared| declared.spec.clone()).unwrap_or_default();
        if let Some(own) = own.get(name).filter(|own| !own.is_empty()) {
            spec.set_config(&spec.config().overlaid(own));
        }
        let node = EmitNode::Map(fields(&spec, &Config::default()));
        members.push(remarked(node, &Key::member(name), "", details).under(name.as_str()));
    }
    let mut entries: Vec<EmitEntry> = comments(options, &Key::membership());
    entries.extend(options.enabled.map(|enabled| EmitNode::Text(enabled.to_string()).under("enabled")));
    entries.extend(details.cluster.iter().map(|(field, value)| EmitNode::from(value).under(field)));
    if !members.is_empty() {
        entries.push(EmitNode::Map(members).under("members"));
    }
    (!entries.is_empty()).then(|| EmitNode::Map(entries).under("cluster"))
}

fn server(desired: &Desired, options: &EmitOptions, details: &EmitDetails<'_>) -> Option<EmitEntry> {
    let declared = desired.objects.get(&Key::server())?;
    let config = declared.spec.config().overlaid(&declared.here);
    let mut entries = comments(options, &Key::server());
    entries.extend(config.iter().map(|(key, value)| EmitNode::Text(value.clone()).under(key)));
    (!entries.is_empty()).then(|| remarked(EmitNode::Map(entries), &Key::server(), "config.", details).under("config"))
}

fn list(
    section: &KindSection,
    desired: &Desired,
    options: &EmitOptions,
    details: &EmitDetails<'_>,
) -> Option<EmitEntry> {
    let objects = of_kind(desired, section.kind.words().kind);
    let items: Vec<EmitNode> =
        objects.map(|(key, declared)| remarked(object(section, key, declared, options), key, "", details)).collect();
    (!items.is_empty()).then(|| EmitNode::List(items).under(section.name))
}

fn object(section: &KindSection, key: &Key, declared: &Declared, options: &EmitOptions) -> EmitNode {
    let parent = section.kind.handling().parent;
    let mut entries = match parent.and_then(|parent| Some((parent.field, key.name.split_once(parent.separator)?))) {
        Some((field, (parent, name))) => {
            vec![EmitNode::Text(name.to_owned()).under("name"), EmitNode::Text(parent.to_owned()).under(field)]
        }
        // The key of a certificate is its fingerprint.
        None if declared.spec.0.contains_key("name") => Vec::new(),
        None => vec![EmitNode::Text(key.name.clone()).under("name")],
    };
    if section.has_projects() && !key.project.is_default() {
        entries.push(EmitNode::Text(key.project.as_str().to_owned()).under("project"));
    }
    entries.extend(comments(options, key));
    let Policy { apply, protect, delete } = declared.policy;
    entries.extend(apply.map(|mode| EmitNode::Text(mode.to_string()).under("apply")));
    entries.extend(protect.map(|flag| EmitNode::Text(flag.to_string()).under("protect")));
    entries.extend(delete.map(|may| EmitNode::Text(Policy::delete_word(may).to_owned()).under("delete")));
    entries.extend(fields(&declared.spec, &declared.here));
    if !declared.members.is_empty() {
        let own = declared.members.iter().map(|(name, config)| map(config).under(name.as_str()));
        entries.push(EmitNode::Map(own.collect()).under("members"));
    }
    EmitNode::Map(entries)
}

// The spec, with keys that have no member's name added to its `config`.
fn fields(spec: &Spec, here: &Config) -> Vec<EmitEntry> {
    let mut spec = spec.clone();
    if !here.is_empty() {
        spec.set_config(&spec.config().overlaid(here));
    }
    let mut fields: Vec<_> = spec.0.iter().filter(|(_, value)| !value.is_null()).collect();
    fields.sort_by_key(|(field, _)| (field_rank(field), field.as_str()));
    fields.into_iter().map(|(field, value)| EmitNode::from(value).under(field)).collect()
}

/// The position of a field among those that come first.
pub(super) fn field_rank(field: &str) -> usize {
    FIRST.iter().position(|first| *first == field).unwrap_or(FIRST.len())
}

fn map(config: &Config) -> EmitNode {
    EmitNode::Map(config.iter().map(|(key, value)| EmitNode::Text(value.clone()).under(key)).collect())
}

fn comments(options: &EmitOptions, key: &Key) -> Vec<EmitEntry> {
    options.comments.get(key).into_iter().flatten().cloned().map(EmitEntry::Comment).collect()
}

fn of_kind<'a>(desired: &'a Desired, kind: &'a str) -> impl Iterator<Item = (&'a Key, &'a Declared)> {
    desired.objects.iter().filter(move |(key, _)| key.kind.as_str() == kind)
}
