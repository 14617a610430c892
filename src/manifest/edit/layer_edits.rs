//! Decides where in the last layer a changed value goes, and with which edits. Pure.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Map, Value as Json, json};

use super::wanted::{NotWritten, WantedValue, WritableSet, is_same_value};
use crate::loaded::InputLimits;
use crate::report::locate::declarations_in;
use crate::schema::section::{self, KindSection};
use crate::yaml::dom::{Document, Value, YamlNode};
use crate::yaml::edit::{EditRefusal, YamlChange, YamlEdit, provided};
use crate::yaml::parse::parse;
use crate::yaml::substitute::Substitution;
use seedbed_kinds::Resource as _;
use seedbed_kinds::project::Project;
use seedbed_model::{Key, steps_of};

/// The documents of a set, with the place of every declaration.
pub struct LayeredDocuments<'a> {
    set: &'a WritableSet<'a>,
    documents: Vec<SetDocument<'a>>,
    /// From the lowest layer to the last.
    declarations: BTreeMap<Key, Vec<DeclarationAt>>,
}

struct SetDocument<'a> {
    is_in_last_layer: bool,
    /// Its position in its file.
    position: usize,
    written: Document<'a>,
    /// The same with the values of its variables.
    substituted: Document<'a>,
}

struct DeclarationAt {
    /// The position among all documents.
    document: usize,
    /// The path of the object. That of the server is empty, because its `config` is a section.
    path: Vec<String>,
}

/// An edit of a file.
pub struct PlacedEdit {
    pub file: String,
    pub edit: YamlEdit,
    /// The positions of the changes that it makes.
    pub changes: Vec<usize>,
}

/// A document that can get a new declaration.
struct Destination {
    file: String,
    document: usize,
}

impl<'a> LayeredDocuments<'a> {
    pub fn of(set: &'a WritableSet<'a>) -> Self {
        let substitution = set.variables.map(Substitution::new);
        let mut documents = Vec::new();
        for (layer, sources) in set.layers.iter().enumerate() {
            for source in sources {
                for (position, written) in parse(source, &InputLimits::default()).documents.into_iter().enumerate() {
                    let mut substituted = Document { root: written.root.clone(), ..written };
                    if let Some(substitution) = &substitution {
                        substitution.apply(&mut substituted);
                    }
                    let is_in_last_layer = layer + 1 == set.layers.len();
                    documents.push(SetDocument { is_in_last_layer, position, written, substituted });
                }
            }
        }
        let mut declarations: BTreeMap<Key, Vec<DeclarationAt>> = BTreeMap::new();
        for (document, parsed) in documents.iter().enumerate() {
            for found in declarations_in(&parsed.substituted) {
                let path = if found.key == Key::server() { Vec::new() } else { steps_of(&found.pointer) };
                declarations.entry(found.key).or_default().push(DeclarationAt { document, path });
            }
        }
        Self { set, documents, declarations }
    }

    /// The edits for the changes of one object, which are at `positions`. It sets the outcome of each of them.
    pub fn edits(
        &self,
        changes: &[WantedValue],
        positions: &[usize],
        is_declared: bool,
        outcomes: &mut [Result<String, NotWritten>],
    ) -> Vec<PlacedEdit> {
        let key = &changes[positions[0]].key;
        let declarations = self.declarations.get(key).map(Vec::as_slice).unwrap_or_default();
        let mut placed = Vec::new();
        let mut new_entry = json!({});
        let mut in_new_entry = Vec::new();
        for position in positions {
            let change = &changes[*position];
            // The keys of `cluster.members` declare the server's configuration without its section.
            if is_declared && declarations.is_empty() && *key != Key::server() {
                outcomes[*position] = Err(NotWritten::Count);
                continue;
            }
            let own: Vec<&DeclarationAt> = declarations.iter().filter(|at| self.is_in_last_layer(at)).collect();
            // Only the server may have several declarations in a layer.
            let with_value = own.iter().find(|at| self.written(at, &change.path).is_some());
            outcomes[*position] = match with_value.or(own.first()) {
                Some(at) => self.edits_in(at, declarations, change).map(|edits| {
                    let file = self.documents[at.document].written.file;
                    let place = |edit| PlacedEdit { file: file.to_owned(), edit, changes: vec![*position] };
                    placed.extend(edits.into_iter().map(place));
                    file.to_owned()
                }),
                None => self.check_variables(declarations, &change.path).and_then(|()| {
                    *provided(&mut new_entry, &change.path).map_err(NotWritten::Editor)? = self.new_value(change);
                    in_new_entry.push(*position);
                    Ok(String::new())
                }),
            };
        }
        if !in_new_entry.is_empty() {
            let added = self.new_declaration(key, declarations, new_entry, &in_new_entry);
            let file = added.as_ref().map(|edits| edits.first().map(|edit| edit.file.clone()).unwrap_or_default());
            in_new_entry.iter().for_each(|position| outcomes[*position] = file.clone().map_err(Clone::clone));
            placed.extend(added.unwrap_or_default());
        }
        placed
    }

    fn is_in_last_layer(&self, at: &DeclarationAt) -> bool {
        self.documents[at.document].is_in_last_layer
    }

    fn written(&self, at: &DeclarationAt, path: &[String]) -> Option<&YamlNode<'a>> {
        self.documents[at.document].written.root.at(&at.path)?.at(path)
    }

    /// The edits of a declaration in the last layer.
    fn edits_in(
        &self,
        at: &DeclarationAt,
        all: &[DeclarationAt],
        change: &WantedValue,
    ) -> Result<Vec<YamlEdit>, NotWritten> {
        let document = &self.documents[at.document];
        self.check_file(document.written.file)?;
        let path = [at.path.as_slice(), &change.path].concat();
        let edit = |path: Vec<String>, change| YamlEdit { document: document.position, path, change };
        let old = document.substituted.root.at(&path).filter(|old| !old.is_null());
        if let Some((old, new)) = old.zip(change.value.as_ref()) {
            let mut edits = Vec::new();
            for (path, change) in differences(old, new, path) {
                match change {
                    YamlChange::Insert { index, value } => {
                        edits.push(edit(path, YamlChange::Insert { index, value: self.escaped(&value) }));
                    }
                    change => {
                        self.check_node(document.written.root.at(&path))?;
                        let change = if let YamlChange::Set(value) = change {
                            YamlChange::Set(self.escaped(&value))
                        } else {
                            change
                        };
                        edits.push(edit(path, change));
                    }
                }
            }
            return Ok(edits);
        }
        self.check_variables(all, &change.path)?;
        let is_inherited = all.iter().any(|at| !self.is_in_last_layer(at) && self.written(at, &change.path).is_some());
        if change.value.is_none() && !is_inherited {
            return Ok(vec![edit(path, YamlChange::Remove)]);
        }
        Ok(vec![edit(path, YamlChange::Set(self.new_value(change)))])
    }

    /// In an overlay, null removes a value.
    fn new_value(&self, change: &WantedValue) -> Json {
        change.value.as_ref().map_or(Json::Null, |value| self.escaped(value))
    }

    fn escaped(&self, value: &Json) -> Json {
        match value {
            Json::String(text) if self.set.variables.is_some() => text.replace("${", "$${").into(),
            Json::Array(items) => items.iter().map(|item| self.escaped(item)).collect(),
            Json::Object(map) => {
                Json::Object(map.iter().map(|(key, value)| (key.clone(), self.escaped(value))).collect())
            }
            _ => value.clone(),
        }
    }

    fn check_file(&self, file: &str) -> Result<(), NotWritten> {
        if self.set.shared_files.iter().any(|shared| shared == file) {
            return Err(NotWritten::SharedFile(file.to_owned()));
        }
        Ok(())
    }

    /// Refuses to replace a value in force that has variables.
    fn check_variables(&self, declarations: &[DeclarationAt], path: &[String]) -> Result<(), NotWritten> {
        self.check_node(declarations.iter().rev().find_map(|at| self.written(at, path)))
    }

    fn check_node(&self, node: Option<&YamlNode<'_>>) -> Result<(), NotWritten> {
        let mut names = Vec::new();
        if let Some(node) = node.filter(|_| self.set.variables.is_some()) {
            collect_variables(node, &mut names);
        }
        if names.is_empty() { Ok(()) } else { Err(NotWritten::Variables(names)) }
    }

    /// Adds a declaration to the last layer: a new object, or the changed part of one that a lower layer has.
    fn new_declaration(
        &self,
        key: &Key,
        lower: &[DeclarationAt],
        mut entry: Json,
        changes: &[usize],
    ) -> Result<Vec<PlacedEdit>, NotWritten> {
        let section = section::applied().find(|section| section.kind.words().kind == key.kind.as_str());
        let section = section.ok_or(NotWritten::Inexact)?;
        let Destination { file, document } = self.destination(section, key, lower)?;
        let place = |path: Vec<String>, change| PlacedEdit {
            file: file.clone(),
            edit: YamlEdit { document, path, change },
            changes: changes.to_vec(),
        };
        if section.is_map() {
            let keys = entry[section.name].as_object().into_iter().flatten();
            let set = |(name, value): (&String, &Json)| {
                place(vec![section.name.to_owned(), name.clone()], YamlChange::Set(value.clone()))
            };
            return Ok(keys.map(set).collect());
        }
        for (field, value) in identity(section, key) {
            *provided(&mut entry, &[field]).map_err(NotWritten::Editor)? = self.escaped(&value);
        }
        if let Some(member) = &key.location {
            let own = provided(&mut entry, &["members".to_owned(), member.to_string()]).map_err(NotWritten::Editor)?;
            *own = if own.is_null() { json!({}) } else { own.take() };
        }
        Ok(vec![place(vec![section.name.to_owned()], YamlChange::Insert { index: None, value: entry })])
    }

    /// The file with the name of the object's own, else one with objects of its kind, else a new one for that kind.
    fn destination(&self, section: KindSection, key: &Key, lower: &[DeclarationAt]) -> Result<Destination, NotWritten> {
        let is_writable =
            |document: &SetDocument<'_>| document.is_in_last_layer && self.check_file(document.written.file).is_ok();
        let name_of = |file: &str| Path::new(file).file_name().map(|name| name.to_string_lossy().into_owned());
        let own_name = lower.first().and_then(|at| name_of(self.documents[at.document].written.file));
        let namesake =
            self.documents.iter().rfind(|document| is_writable(document) && name_of(document.written.file) == own_name);
        let neighbour = |is_near: &dyn Fn(&Key) -> bool| {
            let places = self.declarations.iter().filter(|(other, _)| other.kind == key.kind && is_near(other));
            places.flat_map(|(_, places)| places).map(|at| &self.documents[at.document]).find(|it| is_writable(it))
        };
        let existing =
            namesake.or_else(|| neighbour(&|other| other.project == key.project)).or_else(|| neighbour(&|_| true));
        let file = match (existing, self.set.directory) {
            (Some(document), _) => {
                return Ok(Destination { file: document.written.file.to_owned(), document: document.position });
            }
            (None, Some(directory)) => {
                let name = own_name.filter(|name| name.ends_with(".yaml") || name.ends_with(".yml"));
                Path::new(directory)
                    .join(name.unwrap_or_else(|| format!("{}.yaml", section.name)))
                    .display()
                    .to_string()
            }
            (None, None) => {
                let last = self.set.layers.last().and_then(|sources| sources.last());
                last.ok_or(NotWritten::Editor(EditRefusal::Missing))?.path.clone()
            }
        };
        self.check_file(&file)?;
        let last = self.documents.iter().rfind(|document| document.written.file == file);
        Ok(Destination { file, document: last.map_or(0, |document| document.position) })
    }
}

/// The fields that name an object.
fn identity(section: KindSection, key: &Key) -> Map<String, Json> {
    let mut fields = Map::new();
    let mut name = key.name.as_str();
    if let Some(parent) = section.kind.handling().parent
        && let Some((of_parent, own)) = name.split_once(parent.separator)
    {
        fields.insert(parent.field.to_owned(), of_parent.into());
        name = own;
    }
    fields.insert("name".to_owned(), name.into());
    if section.has_projects() && !key.project.is_default() {
        fields.insert(Project::KIND.to_owned(), key.project.as_str().into());
    }
    fields
}

fn collect_variables(node: &YamlNode<'_>, names: &mut Vec<String>) {
    let text = node.text().unwrap_or_default();
    for (at, _) in text.match_indices("${").filter(|(at, _)| !text[..*at].ends_with('$')) {
        let name = text[at + 2..].split('}').next().unwrap_or_default().to_owned();
        if !names.contains(&name) {
            names.push(name);
        }
    }
    for inner in node.items().iter().chain(node.entries().iter().map(|entry| &entry.value)) {
        collect_variables(inner, names);
    }
}

/// The smallest edits that turn a value into another, so that the comments and variables of its other parts stay.
fn differences(old: &YamlNode<'_>, new: &Json, path: Vec<String>) -> Vec<(Vec<String>, YamlChange)> {
    let is_same = |old: &YamlNode<'_>, new: &Json| is_same_value(Some(&old.text_json()), Some(new));
    let below = |step: String| [path.as_slice(), &[step]].concat();
    let mut found = Vec::new();
    match (&old.value, new) {
        _ if is_same(old, new) => {}
        (Value::Map(entries), Json::Object(map)) => {
            for (key, value) in map {
                match old.get(key) {
                    Some(inner) => found.extend(differences(inner, value, below(key.clone()))),
                    None => found.push((below(key.clone()), YamlChange::Set(value.clone()))),
                }
            }
            let gone =
                entries.iter().filter(|entry| !map.contains_key(&*entry.key) && !is_same(&entry.value, &Json::Null));
            found.extend(gone.map(|entry| (below(entry.key.to_string()), YamlChange::Remove)));
        }
        (Value::List(items), Json::Array(wanted)) => {
            let first = items.iter().zip(wanted).take_while(|(old, new)| is_same(old, new)).count();
            let from_end = items[first..].iter().rev().zip(wanted[first..].iter().rev());
            let kept = from_end.take_while(|(old, new)| is_same(old, new)).count();
            let (old_end, new_end) = (items.len() - kept, wanted.len() - kept);
            let paired_end = old_end.min(new_end);
            for index in first..paired_end {
                found.extend(differences(&items[index], &wanted[index], below(index.to_string())));
            }
            found.extend((paired_end..old_end).rev().map(|index| (below(index.to_string()), YamlChange::Remove)));
            for (index, value) in wanted.iter().enumerate().take(new_end).skip(paired_end) {
                found.push((path.clone(), YamlChange::Insert { index: Some(index), value: value.clone() }));
            }
        }
        _ => found.push((path, YamlChange::Set(new.clone()))),
    }
    found
}
