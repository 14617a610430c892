//! The file and the line of each value of a set.
//!
//! A value has the path of its keys, joined by dots: `config.limits.cpu`, `devices.root.pool`, `profiles.0`.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use crate::loaded::InputLimits;
use crate::report::locate::declarations_in;
use crate::set::origin::is_merged;
use crate::source::Source;
use crate::yaml::dom::{Document, Span, YamlNode};
use crate::yaml::parse::parse;
use crate::yaml::substitute::{Substitution, Variables};
use seedbed_model::{Declared, Key, MemberName};

/// Where a value is written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValueOrigin {
    /// The path of the source.
    pub file: Arc<str>,
    /// The line of its key, from 1.
    pub line: u32,
    /// The variables in it.
    pub variables: Vec<String>,
}

/// The origins of one object, by path. They include values that a later layer has removed.
pub type ObjectOrigins = HashMap<String, ValueOrigin>;

/// The origins of all objects of a set.
#[derive(Default)]
pub struct SetOrigins {
    objects: BTreeMap<Key, ObjectOrigins>,
    /// The key of each declaration, by its file and its first byte. The instances of a `count` have other keys.
    declarations: HashMap<(Arc<str>, usize), Key>,
}

/// Walks one document.
struct OriginWalk<'a> {
    file: &'a Arc<str>,
    text: &'a str,
    variables: Option<&'a Variables>,
}

impl SetOrigins {
    /// Those of these sources, which are in the order of their layers.
    pub fn of(sources: &[Source], variables: Option<&Variables>) -> Self {
        let substitution = variables.map(Substitution::new);
        let mut origins = Self::default();
        for source in sources {
            let file = Arc::from(source.path.as_str());
            let walk = OriginWalk { file: &file, text: &source.text, variables };
            for mut document in parse(source, &InputLimits::default()).documents {
                if let Some(substitution) = &substitution {
                    substitution.apply(&mut document);
                }
                origins.add_objects(&document, &walk);
                origins.add_cluster(&document, &walk);
            }
        }
        origins
    }

    /// Those of a loaded object.
    pub fn of_object(&self, key: &Key, declared: &Declared) -> Option<&ObjectOrigins> {
        let place = (Arc::from(declared.at.file.as_str()), declared.at.start);
        self.objects.get(self.declarations.get(&place).unwrap_or(key))
    }

    fn add_objects(&mut self, document: &Document<'_>, walk: &OriginWalk<'_>) {
        for declaration in declarations_in(document) {
            let prefix = if declaration.key == Key::server() { "config." } else { "" };
            self.declarations.insert((Arc::clone(walk.file), declaration.span.start), declaration.key.clone());
            let into = self.objects.entry(declaration.key).or_default();
            let name = into.remove("name").unwrap_or_else(|| walk.origin(declaration.span, declaration.span));
            walk.below(declaration.node, prefix, into);
            // An overlay repeats the name, and does not declare the object.
            into.insert("name".to_owned(), name);
        }
    }

    fn add_cluster(&mut self, document: &Document<'_>, walk: &OriginWalk<'_>) {
        for member in document.root.at(&["cluster", "members"]).map(YamlNode::entries).unwrap_or_default() {
            let into = self.objects.entry(Key::member(&MemberName::from(&*member.key))).or_default();
            into.insert("name".to_owned(), walk.origin(member.key_span, member.key_span));
            walk.below(&member.value, "", into);
            if let Some(config) = member.value.get("config") {
                walk.below(config, &format!("members.{}.", member.key), self.objects.entry(Key::server()).or_default());
            }
        }
        for entry in document.root.at(&["cluster", "member_config"]).map(YamlNode::items).unwrap_or_default() {
            let text = |field: &str| entry.get(field).and_then(YamlNode::text).unwrap_or_default();
            let Some(value) = entry.entry("value").filter(|_| !text("value").is_empty()) else { continue };
            let into = self.objects.entry(Key::new(text("entity"), text("name"))).or_default();
            into.insert(format!("config.{}", text("key")), walk.origin(value.key_span, value.value.span));
        }
    }
}

impl OriginWalk<'_> {
    fn origin(&self, key: Span, value: Span) -> ValueOrigin {
        let mut variables = Vec::new();
        if let Some(known) = self.variables {
            let text = self.text.get(value.start..value.end).unwrap_or_default();
            for (at, _) in text.match_indices("${").filter(|(at, _)| !text[..*at].ends_with('$')) {
                let name = text[at + 2..].split('}').next().unwrap_or_default().to_owned();
                if known.contains_key(&name) && !variables.contains(&name) {
                    variables.push(name);
                }
            }
        }
        ValueOrigin { file: Arc::clone(self.file), line: key.line, variables }
    }

    fn below(&self, node: &YamlNode<'_>, prefix: &str, into: &mut ObjectOrigins) {
        for entry in node.entries() {
            self.value(format!("{prefix}{}", entry.key), entry.key_span, &entry.value, into);
        }
        for (index, item) in node.items().iter().enumerate() {
            self.value(format!("{prefix}{index}"), item.span, item, into);
        }
    }

    fn value(&self, path: String, key: Span, node: &YamlNode<'_>, into: &mut ObjectOrigins) {
        if node.is_null() {
            into.remove(&path);
        } else if node.text().is_some() {
            into.insert(path, self.origin(key, node.span));
        } else {
            self.below(node, &format!("{path}."), into);
            // A mapping belongs to the lowest layer that has it. A list is replaced as a whole.
            if !is_merged(node) || !into.contains_key(&path) {
                into.insert(path, self.origin(key, Span::default()));
            }
        }
    }
}
