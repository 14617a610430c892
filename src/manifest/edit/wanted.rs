//! The values that a set is to get, and why one may be refused.

use std::fmt;

use serde_json::{Value as Json, json};

use crate::loaded::Loaded;
use crate::source::Source;
use crate::yaml::edit::{EditRefusal, as_text};
use crate::yaml::substitute::Variables;
use seedbed_model::{Declared, Key};

/// A value that the files are to get.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WantedValue {
    /// The object, as the set declares it.
    pub key: Key,
    /// The path in its [`tree_of`]; empty for a new object.
    pub path: Vec<String>,
    /// The new value; `None` removes it.
    pub value: Option<Json>,
}

/// The set that is edited.
pub struct WritableSet<'a> {
    /// The sources of each layer. Only those of the last one change.
    pub layers: &'a [Vec<Source>],
    /// Its variables.
    pub variables: Option<&'a Variables>,
    /// The directory for new files, unless the last layer is a single file.
    pub directory: Option<&'a str>,
    /// The files of the last layer that others read too.
    pub shared_files: &'a [String],
    /// Loads layers by the rules of the server.
    pub load: &'a dyn Fn(Vec<Vec<Source>>) -> Loaded,
}

/// Why a change is not written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotWritten {
    /// The value has these variables.
    Variables(Vec<String>),
    /// One declaration stands for several instances.
    Count,
    /// It would go into a file that others read too.
    SharedFile(String),
    /// The editor refuses it.
    Editor(EditRefusal),
    /// The edited set has this new error.
    Invalid(seedbed_model::Code),
    /// The edited set would declare something else.
    Inexact,
}

impl fmt::Display for NotWritten {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variables(names) => {
                let names: Vec<String> = names.iter().map(|name| format!("${{{name}}}")).collect();
                write!(f, "it comes from {}", names.join(" and "))
            }
            Self::Count => f.write_str("it is declared for all instances of a `count`"),
            Self::SharedFile(path) => write!(f, "{path} is shared through a symbolic link"),
            Self::Editor(refusal) => refusal.fmt(f),
            Self::Invalid(code) => write!(f, "the files would get the error {code}"),
            Self::Inexact => f.write_str("the files cannot express it in this place"),
        }
    }
}

/// A declaration as one value: its fields, with the keys of the reading member in `config`, and those of others in `members`.
pub fn tree_of(declared: &Declared) -> Json {
    let mut spec = declared.spec.clone();
    if !declared.here.is_empty() {
        spec.set_config(&spec.config().overlaid(&declared.here));
    }
    if !declared.members.is_empty() {
        spec.0.insert("members".to_owned(), json!(declared.members));
    }
    Json::Object(spec.0)
}

/// A value without the parts that mean nothing: nulls, empty texts and empty collections.
pub fn without_blanks(value: &Json) -> Option<Json> {
    let filled = match value {
        Json::Object(map) => {
            let entries = map.iter().filter_map(|(key, value)| Some((key.clone(), without_blanks(value)?)));
            Json::Object(entries.collect())
        }
        Json::Array(items) => items.iter().map(|item| without_blanks(item).unwrap_or_else(|| item.clone())).collect(),
        _ => value.clone(),
    };
    (![Json::Null, json!(""), json!([]), json!({})].contains(&filled)).then_some(filled)
}

/// Whether two values mean the same in a manifest.
pub fn is_same_value(one: Option<&Json>, other: Option<&Json>) -> bool {
    let meaning = |value: Option<&Json>| without_blanks(&as_text(value?));
    meaning(one) == meaning(other)
}
