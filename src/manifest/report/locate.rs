//! Locates findings in the text.
//!
//! Plans and daemons report a JSON Pointer to an object or a value, but no line. The process that has the text adds the
//! line and the column. The pointer leads into the lowest layer that declares the object, so the value may be in a later
//! source.

use std::collections::{BTreeMap, HashMap};

use crate::loaded::InputLimits;
use crate::schema::section::{self, CERTIFICATES};
use crate::set::collect::key_of;
use crate::set::origin::{PathReach, responsible};
use crate::source::Source;
use crate::yaml::dom::{Document, Entry, Span, YamlNode};
use crate::yaml::parse::{Parsed, parse};
use crate::yaml::substitute::{Substitution, Variables};
use seedbed_model::{Finding, Key, MemberName, Place, pointer, steps_of};

/// Sets the line and the column of every finding whose pointer leads to a node in the sources. These are one set, in the
/// order of its layers: a finding about a value that an overlay gives moves to that overlay.
pub fn locate(findings: &mut [Finding], sources: &[Source]) {
    locate_with_variables(findings, sources, None);
}

/// The same for a set with variables. They are needed where only one layer writes the name of an object with a variable.
pub fn locate_with_variables(findings: &mut [Finding], sources: &[Source], variables: Option<&Variables>) {
    let mut places: HashMap<String, Vec<&mut Place>> = HashMap::new();
    for finding in findings {
        let all = finding.place.iter_mut().chain(finding.also.iter_mut().map(|label| &mut label.place));
        all.for_each(|place| places.entry(place.file.clone()).or_default().push(place));
    }
    let mut searches: BTreeMap<Key, Vec<Search<'_>>> = BTreeMap::new();
    // Each source is parsed once, even with many findings, and only one is in memory at a time.
    for source in sources {
        let own_places = places.remove(&source.path).unwrap_or_default();
        if own_places.is_empty() && searches.is_empty() {
            continue;
        }
        let mut parsed = parse(source, &InputLimits::default());
        if let Some(substitution) = variables.map(Substitution::new) {
            for document in &mut parsed.documents {
                substitution.apply(document);
            }
        }
        let declarations: Vec<Declaration<'_>> = parsed.documents.iter().flat_map(declarations_in).collect();
        for place in own_places {
            if let Some((key, path)) = part_of_object(place, &declarations) {
                searches.entry(key).or_default().push(Search::new(place, path));
            } else if let Some(exact) = exact(&parsed, place) {
                *place = exact;
            }
        }
        for declaration in &declarations {
            for search in searches.get_mut(&declaration.key).into_iter().flatten() {
                search.add(declaration);
            }
        }
    }
    searches.into_values().flatten().for_each(Search::finish);
}

/// A node that declares an object, or a part of it.
pub(crate) struct Declaration<'d> {
    pub key: Key,
    document: &'d Document<'d>,
    pub node: &'d YamlNode<'d>,
    /// The pointer to the node.
    pub pointer: String,
    /// The span that the loader gives the object: its name, or the section of the server.
    pub span: Span,
}

pub(crate) fn declarations_in<'d>(document: &'d Document<'d>) -> Vec<Declaration<'d>> {
    let mut declarations = Vec::new();
    for section in section::applied().chain([CERTIFICATES]) {
        let Some(entry) = document.root.entry(section.name) else { continue };
        if section.is_map() {
            // An empty section changes nothing, not even in an overlay.
            if !entry.value.entries().is_empty() {
                let pointer = pointer(&[section.name]);
                let span = entry.key_span;
                declarations.push(Declaration { key: Key::server(), document, node: &entry.value, pointer, span });
            }
            continue;
        }
        for (index, node) in entry.value.items().iter().enumerate() {
            let (Some(key), Some(name)) = (key_of(section, node), node.get("name")) else { continue };
            let pointer = pointer(&[section.name, &index.to_string()]);
            declarations.push(Declaration { key, document, node, pointer, span: name.span });
        }
    }
    declarations
}

/// The object and the path within it, for a place that points to a part and still has the span of the whole object.
fn part_of_object(place: &Place, declarations: &[Declaration<'_>]) -> Option<(Key, Vec<String>)> {
    let mut candidates = declarations.iter().filter(|declaration| declaration.span.start == place.start);
    candidates.find_map(|declaration| {
        let below = place.pointer.strip_prefix(&declaration.pointer).filter(|below| below.starts_with('/'))?;
        Some((declaration.key.clone(), steps_of(below)))
    })
}

/// The search for one part of an object through all layers.
struct Search<'p> {
    place: &'p mut Place,
    /// The paths at which the part may be written, in the order of their priority.
    spellings: Vec<Spelling>,
}

/// One path, and what each declaration has of it, with the lowest layer first.
struct Spelling {
    path: Vec<String>,
    reaches: Vec<PathReach>,
    places: Vec<Place>,
}

impl<'p> Search<'p> {
    fn new(place: &'p mut Place, path: Vec<String>) -> Self {
        let mut paths = Vec::new();
        // A member also has the keys of every member, and those of `config`.
        if let [members, _, key] = path.as_slice()
            && members == "members"
        {
            paths.push(vec![members.clone(), MemberName::EVERY.to_owned(), key.clone()]);
            paths.push(vec!["config".to_owned(), key.clone()]);
        }
        paths.insert(0, path);
        let spellings = paths.into_iter().map(|path| Spelling { path, reaches: Vec::new(), places: Vec::new() });
        Self { place, spellings: spellings.collect() }
    }

    fn add(&mut self, declaration: &Declaration<'_>) {
        for spelling in &mut self.spellings {
            let span = span_within(declaration.node, &spelling.path).unwrap_or(declaration.span);
            let pointer = format!("{}{}", declaration.pointer, pointer(&spelling.path));
            spelling.reaches.push(PathReach::of(declaration.node, &spelling.path));
            spelling.places.push(declaration.document.place(span, pointer));
        }
    }

    fn finish(self) {
        let mut nearest = None;
        for Spelling { mut reaches, mut places, .. } in self.spellings {
            reaches.reverse();
            places.reverse();
            let Some(position) = responsible(&reaches) else { continue };
            let place = places.swap_remove(position);
            if reaches[position].is_complete && !reaches[position].is_removal {
                *self.place = place;
                return;
            }
            nearest.get_or_insert(place);
        }
        if let Some(place) = nearest {
            *self.place = place;
        }
    }
}

/// The span of a part of an object, or of its nearest ancestor below the object itself.
fn span_within(object: &YamlNode<'_>, path: &[String]) -> Option<Span> {
    let mut node = object;
    let mut span = None;
    for step in path {
        let Some((inner, of_entry)) = child(node, step) else { break };
        node = inner;
        span = Some(of_entry.unwrap_or(inner.span));
    }
    span
}

fn exact(parsed: &Parsed<'_>, place: &Place) -> Option<Place> {
    let document = parsed.documents.iter().rfind(|document| document.root.span.start <= place.start)?;
    let span = span_of(document, &steps_of(&place.pointer)).filter(|span| span.start != place.start)?;
    Some(document.place(span, place.pointer.clone()))
}

// A key that is not in the text, for example one that only the cluster has, is located at its nearest ancestor. A whole
// list item keeps its place, because the caller has located its name already.
fn span_of(document: &Document<'_>, steps: &[String]) -> Option<Span> {
    let (mut node, mut span) = (&document.root, None);
    for step in steps {
        let Some((inner, at)) = child(node, step) else { break };
        (node, span) = (inner, at);
    }
    span
}

fn child<'n, 't>(node: &'n YamlNode<'t>, step: &str) -> Option<(&'n YamlNode<'t>, Option<Span>)> {
    match node.entry(step) {
        Some(entry) => Some((&entry.value, Some(span_in(entry)))),
        None => Some((node.items().get(step.parse::<usize>().ok()?)?, None)),
    }
}

fn span_in(entry: &Entry<'_>) -> Span {
    let is_beside = entry.value.text().is_some() && !entry.value.is_null();
    if is_beside && entry.value.span.line == entry.key_span.line { entry.value.span } else { entry.key_span }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
config: {core.x: 1}
---
storage_pools:
- name: data
  driver: dir
networks:
- name: br0
  config:
    ipv4.address: 10.0.0.1/24
    a/b: 2
  members: {node1: {bridge.external_interfaces: eth1}}
";

    #[test]
    fn a_pointer_leads_to_the_value_or_to_what_is_around_it() {
        let object =
            Place { file: "a.yaml".to_owned(), line: 7, column: 3, start: 75, end: 79, pointer: String::new() };
        let cases: [(&[&str], &str); 7] = [
            (&["config", "ipv4.address"], "9:19"),
            (&["config", "a/b"], "10:10"),
            (&["config", "ipv6.address"], "8:3"),
            (&["config"], "8:3"),
            (&["members", "node1", "bridge.external_interfaces"], "11:49"),
            (&["members", "node2"], "11:3"),
            (&["description"], "7:3"),
        ];
        for (path, wanted) in cases {
            let mut place = object.clone();
            place.pointer = "/networks/0".to_owned();
            let mut findings = [Finding::error(seedbed_model::Code::ClusterDiffers, "differs").at(place.within(path))];
            locate(&mut findings, &[Source::new("a.yaml", TEXT)]);
            let found = findings[0].place.as_ref().expect("a place");
            assert_eq!(format!("{}:{}", found.line, found.column), wanted, "{path:?}");
        }
    }

    #[test]
    fn what_cannot_be_found_stays_as_it_is() {
        let place =
            Place { file: "b.yaml".to_owned(), line: 3, column: 4, start: 9, end: 10, pointer: "/x".to_owned() };
        for (path, text) in [("a.yaml", "x: 1"), ("b.yaml", "y: 1"), ("b.yaml", ": : [")] {
            let mut findings = [Finding::error(seedbed_model::Code::ClusterDiffers, "differs").at(place.clone())];
            locate(&mut findings, &[Source::new(path, text)]);
            assert_eq!(findings[0].place.as_ref(), Some(&place), "{path} {text}");
        }
    }
}
