//! An edit, and what it means for the values of a document.

use std::fmt;

use serde_json::{Map, Value as Json};

/// One edit of a YAML text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct YamlEdit {
    /// The position of the document among those that are not empty.
    pub document: usize,
    /// The keys and list positions that lead to the value.
    pub path: Vec<String>,
    /// What happens to it.
    pub change: YamlChange,
}

/// What happens to a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum YamlChange {
    /// It gets this value. Missing mappings above it are added.
    Set(Json),
    /// The list gets an item, and is added if it is missing.
    Insert {
        /// The position of the item; `None` for the end.
        index: Option<usize>,
        /// The item.
        value: Json,
    },
    /// The entry gets another path in its document.
    Move {
        /// That path, which must be free.
        to: Vec<String>,
    },
    /// The entry or the item is removed.
    Remove,
    /// No value changes, and a comment is removed.
    RemoveComment {
        /// The byte of its `#` in the text before all edits. Such edits come first, from the end of the text to its start.
        start: usize,
    },
}

/// Why an edit is not made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditRefusal {
    /// The text has syntax errors.
    Syntax,
    /// The text is larger than [`TEXT_BYTES_MAX`].
    TooLarge,
    /// The value is shared through an anchor, an alias or a merge key.
    Anchor,
    /// The path leads nowhere.
    Missing,
    /// The destination has a value already.
    Occupied,
    /// No text was found that changes this value alone.
    Form,
}

/// The largest text that is edited. Each proof parses all of it.
pub const TEXT_BYTES_MAX: usize = 4 << 20;

impl fmt::Display for EditRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Syntax => f.write_str("the file has a syntax error"),
            Self::TooLarge => write!(f, "the file is larger than {} MiB", TEXT_BYTES_MAX >> 20),
            Self::Anchor => f.write_str("it is shared through a YAML anchor"),
            Self::Missing => f.write_str("the file has it in another place"),
            Self::Occupied => f.write_str("its new place has a value already"),
            Self::Form => f.write_str("the edit would also change other text"),
        }
    }
}

impl YamlEdit {
    /// Makes the edit in documents whose scalars are all text. A refused edit changes nothing.
    pub(super) fn apply_to(&self, documents: &mut Vec<Json>) -> Result<(), EditRefusal> {
        if documents.is_empty() && matches!(self.change, YamlChange::Set(_) | YamlChange::Insert { .. }) {
            documents.push(Json::Null);
        }
        if matches!(self.change, YamlChange::RemoveComment { .. }) {
            return Ok(());
        }
        let root = documents.get_mut(self.document).ok_or(EditRefusal::Missing)?;
        match &self.change {
            YamlChange::Set(value) => *provided(root, &self.path)? = as_text(value),
            YamlChange::Insert { index, value } => {
                let list = provided(root, &self.path)?;
                if list.is_null() {
                    *list = Json::Array(Vec::new());
                }
                let items = list.as_array_mut().ok_or(EditRefusal::Form)?;
                items.insert(index.unwrap_or(items.len()).min(items.len()), as_text(value));
            }
            YamlChange::Move { to } => {
                if value_at(root, to).is_some() || to.starts_with(&self.path) {
                    return Err(EditRefusal::Occupied);
                }
                let value = value_at(root, &self.path).ok_or(EditRefusal::Missing)?.clone();
                *provided(root, to)? = value;
                remove_at(root, &self.path);
            }
            YamlChange::Remove => drop(remove_at(root, &self.path).ok_or(EditRefusal::Missing)?),
            YamlChange::RemoveComment { .. } => {}
        }
        Ok(())
    }
}

/// The value at a path.
pub fn value_at<'j>(root: &'j Json, path: &[String]) -> Option<&'j Json> {
    path.iter().try_fold(root, |value, step| match value {
        Json::Array(items) => items.get(step.parse::<usize>().ok()?),
        _ => value.get(step),
    })
}

/// Takes the value at a path out of its mapping or list.
pub fn remove_at(root: &mut Json, path: &[String]) -> Option<Json> {
    let (last, above) = path.split_last()?;
    match root.pointer_mut(&seedbed_model::pointer(above))? {
        Json::Object(map) => map.remove(last),
        Json::Array(items) => last.parse().ok().filter(|index| *index < items.len()).map(|index| items.remove(index)),
        _ => None,
    }
}

/// The value at a path, which is added as null if it is missing.
///
/// # Errors
/// When the path leads through a scalar, or beyond the end of a list.
pub fn provided<'j>(root: &'j mut Json, path: &[String]) -> Result<&'j mut Json, EditRefusal> {
    let mut value = root;
    for step in path {
        if value.is_null() {
            *value = Json::Object(Map::new());
        }
        value = match value {
            Json::Object(map) => map.entry(step).or_insert(Json::Null),
            Json::Array(items) => {
                step.parse::<usize>().ok().and_then(|index| items.get_mut(index)).ok_or(EditRefusal::Missing)?
            }
            _ => return Err(EditRefusal::Occupied),
        };
    }
    Ok(value)
}

/// A value inside the mappings of a path.
pub fn nested(path: &[String], value: Json) -> Json {
    path.iter().rev().fold(value, |inner, key| Json::Object(Map::from_iter([(key.clone(), inner)])))
}

/// A value with text in place of its booleans and numbers, as the loader reads it.
pub fn as_text(value: &Json) -> Json {
    match value {
        Json::Null | Json::String(_) => value.clone(),
        Json::Bool(_) | Json::Number(_) => Json::String(value.to_string()),
        Json::Array(items) => items.iter().map(as_text).collect(),
        Json::Object(map) => Json::Object(map.iter().map(|(key, value)| (key.clone(), as_text(value))).collect()),
    }
}
