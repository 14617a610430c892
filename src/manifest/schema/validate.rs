//! Validates documents against the JSON Schema: unknown fields, wrong types, missing fields.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use jsonschema::error::{TypeKind, ValidationErrorKind};
use jsonschema::{ValidationError, Validator};
use serde_json::{Map, Value as Json};

use super::fast_check::FastSchema;
use super::json_schema::SCHEMA;
use super::section;
use crate::lint::suppress::Suppressions;
use crate::lint::{foreign, misplaced};
use crate::report::findings::Findings;
use crate::set::object_set::LIKELY_MAX;
use crate::yaml::dom::{Document, Value, YamlNode};
use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, CollectMap as _, Finding, Place, pointer};

/// The maximum number of reported unknown keys per mapping.
const UNKNOWN_MAX: usize = 1_000;

static FAST_SCHEMA: LazyLock<FastSchema> = LazyLock::new(|| FastSchema::new(&SCHEMA));

static VALIDATOR: LazyLock<Validator> =
    LazyLock::new(|| jsonschema::validator_for(&SCHEMA).expect("a test compiles the schema that the types give"));

/// The result of validating a document.
#[derive(Debug, Default)]
pub struct SchemaResult {
    /// The findings, one for each cause.
    pub findings: Findings,
    /// The places of invalid values.
    pub broken: BTreeSet<String>,
    /// Whether the document belongs to another program and declares nothing.
    pub is_foreign: bool,
    /// The invalid values whose finding is suppressed.
    suppressed: BTreeSet<String>,
}

impl SchemaResult {
    /// The value as JSON with every scalar as a string, without its invalid parts.
    pub fn usable(&self, node: &YamlNode<'_>, path: impl FnOnce() -> Vec<String>) -> Json {
        if self.broken.is_empty() { node.text_json() } else { self.usable_at(node, &path()) }
    }

    fn usable_at(&self, node: &YamlNode<'_>, path: &[String]) -> Json {
        let below = |step: &str| [path, &[step.to_owned()]].concat();
        let is_usable = |path: &[String]| !self.broken.contains(&pointer(path));
        match &node.value {
            Value::Scalar(_) => node.text_json(),
            Value::List(items) => {
                let items = items.iter().enumerate().map(|(index, item)| (below(&index.to_string()), item));
                Json::Array(
                    items.filter(|(path, _)| is_usable(path)).map(|(path, item)| self.usable_at(item, &path)).collect(),
                )
            }
            Value::Map(entries) => {
                let entries = entries.iter().map(|entry| (below(&entry.key), entry));
                let usable = entries.filter(|(path, _)| is_usable(path));
                Json::Object(
                    usable
                        .map(|(path, entry)| (entry.key.to_string(), self.usable_at(&entry.value, &path)))
                        .collect_map(),
                )
            }
        }
    }

    /// Whether there is an invalid value at or below a path.
    pub fn is_broken_below(&self, path: &[String]) -> bool {
        let top = pointer(path);
        let from = self.broken.range(top.clone()..);
        let is_below =
            |found: &&String| **found == top || found.strip_prefix(&top).is_some_and(|rest| rest.starts_with('/'));
        from.take_while(|found| found.starts_with(&top)).filter(is_below).any(|found| !self.suppressed.contains(found))
    }
}

/// Validates one document.
pub fn check(document: &Document<'_>, suppressions: &Suppressions) -> SchemaResult {
    let mut validation = SchemaResult::default();
    if FAST_SCHEMA.accepts(&document.root) {
        return validation;
    }
    if foreign::holds_secrets(document) {
        return SchemaResult { is_foreign: true, ..validation };
    }
    if let Some(finding) = foreign::check(document) {
        validation.findings.push(finding);
        return SchemaResult { is_foreign: true, ..validation };
    }
    let json = FAST_SCHEMA.invalid_parts(&document.root);
    for error in VALIDATOR.iter_errors(&json) {
        SchemaError { document, error: &error, path: steps(&error) }.report(&mut validation);
        if validation.findings.is_full() {
            break;
        }
    }
    let suppressed = validation.findings.kept().iter().filter(|finding| suppressions.covers(finding));
    validation.suppressed = suppressed.filter_map(|finding| Some(finding.place.as_ref()?.pointer.clone())).collect();
    validation
}

fn steps(error: &ValidationError<'_>) -> Vec<String> {
    error.instance_path().segments().map(|step| step.to_string()).collect()
}

struct SchemaError<'a, 'd> {
    document: &'a Document<'d>,
    error: &'a ValidationError<'a>,
    path: Vec<String>,
}

impl SchemaError<'_, '_> {
    fn report(&self, validation: &mut SchemaResult) {
        // A mapping that is no reference to an encrypted file stands where a text is expected.
        if self.known().contains(&"sops") && self.node().is_some_and(|node| node.entry("sops").is_none()) {
            if validation.broken.insert(pointer(&self.path)) {
                let finding = self.wrong_type(&TypeKind::Single(jsonschema::JsonType::String));
                validation.findings.push(misplaced::noted(finding, self.document));
            }
            return;
        }
        if let ValidationErrorKind::AdditionalProperties { unexpected } = self.error.kind() {
            for key in unexpected.iter().take(UNKNOWN_MAX) {
                let finding = misplaced::noted(self.unknown(key), self.document);
                validation.broken.extend(finding.place.iter().map(|place| place.pointer.clone()));
                validation.findings.push(finding);
            }
            return;
        }
        validation.broken.insert(pointer(&self.path));
        let finding = match self.error.kind() {
            ValidationErrorKind::Required { property } => self.missing(property.as_str().unwrap_or_default()),
            ValidationErrorKind::Type { kind } => Some(misplaced::noted(self.wrong_type(kind), self.document)),
            ValidationErrorKind::Enum { options } => Some(self.not_among(options)),
            _ => Some(Code::WrongFieldType.error(self.error.masked().to_string()).at(self.place())),
        };
        validation.findings.extend(finding);
    }

    fn node(&self) -> Option<&YamlNode<'_>> {
        self.document.root.at(&self.path)
    }

    fn place(&self) -> Place {
        let span = self.node().map(|node| node.span).unwrap_or_default();
        self.document.place(span, pointer(&self.path))
    }

    // The keys that the schema accepts at the place of this error.
    fn known(&self) -> Vec<&'static str> {
        let at = self.error.schema_path().as_str();
        let parent = at.rsplit_once('/').map_or("", |(parent, _)| parent);
        let properties: Option<&'static Map<String, Json>> =
            SCHEMA.pointer(&format!("{parent}/properties")).and_then(Json::as_object);
        let current = |(_, schema): &(&String, &Json)| schema.get("deprecated").is_none();
        properties.into_iter().flatten().filter(current).map(|(key, _)| key.as_str()).collect()
    }

    fn unknown(&self, key: &str) -> Finding {
        let known = self.known();
        let span = self.node().and_then(|node| node.entry(key)).map(|entry| entry.key_span).unwrap_or_default();
        let mut path = self.path.clone();
        path.push(key.to_owned());
        let finding = Code::UnknownField
            .error(format!("unknown key `{key}` in {}", self.spoken_owner()))
            .at(self.document.place(span, pointer(&path)));
        match self.hint(key, &known) {
            Some(Hint::Meant(meant)) => finding.suggesting(meant),
            Some(Hint::Note(note)) => finding.noting(note),
            None => finding.helping(format!("known keys: {}", known.join(", "))),
        }
    }

    fn hint(&self, key: &str, known: &[&'static str]) -> Option<Hint> {
        if let Some(bare) = key.strip_prefix('-').filter(|bare| known.contains(bare) || *bare == "name") {
            return Some(Hint::Note(format!("a space is missing between the dash and `{bare}`")));
        }
        if known.contains(&"config") && key.contains('.') {
            return Some(Hint::Note("configuration keys belong inside `config:`".to_owned()));
        }
        key_table::nearest(key, known.iter().copied()).map(Hint::Meant)
    }

    fn missing(&self, property: &str) -> Option<Finding> {
        // A misspelt key has been reported already and explains the missing one.
        let unknown = self.node()?.entries().iter().take(LIKELY_MAX).map(|entry| entry.key.as_ref());
        let misspelt =
            unknown.filter(|key| *key != property).any(|key| key_table::nearest(key, [property].into_iter()).is_some());
        if misspelt && !self.known_without(property) {
            return None;
        }
        let finding = Code::MissingField.error(format!("{} has no `{property}`", self.spoken()));
        Some(finding.at(self.place()))
    }

    // Whether all keys of the node are known, so that none of them is a misspelling of the missing one.
    fn known_without(&self, property: &str) -> bool {
        let known = self.known();
        self.node().is_none_or(|node| {
            node.entries().iter().all(|entry| entry.key == property || known.contains(&entry.key.as_ref()))
        })
    }

    fn wrong_type(&self, kind: &TypeKind) -> Finding {
        let wanted = wanted(kind);
        let found = match self.node().map_or("nothing", found) {
            "text" if wanted == "text" => "a number or a boolean",
            found => found,
        };
        let what = match self.path.last() {
            Some(step) if step.parse::<usize>().is_err() => format!("`{step}`"),
            Some(_) => self.spoken(),
            None => "a manifest".to_owned(),
        };
        let finding = Code::WrongFieldType.error(format!("{what} must be {wanted}, not {found}")).at(self.place());
        match (wanted, found) {
            ("a list", "a mapping") => finding.helping("start each entry with a dash: `- name: NAME`"),
            ("a number", "text") => finding.helping("write the number without quotes"),
            ("a mapping", "a list") => finding.helping("write `key: value` without dashes"),
            ("a mapping", _) if self.path.is_empty() => {
                finding.helping("a manifest starts with sections such as `storage_pools:` or `cluster:`")
            }
            _ => finding,
        }
    }

    fn not_among(&self, options: &Json) -> Finding {
        let options: Vec<&str> =
            options.as_array().into_iter().flatten().filter_map(Json::as_str).filter(|word| !word.is_empty()).collect();
        let step = self.path.last().map_or("value", String::as_str);
        let text = self.node().and_then(YamlNode::text).unwrap_or_default();
        let shown =
            if key_table::is_secret_key(step) || text.is_empty() { "this".to_owned() } else { format!("`{text}`") };
        let finding = Code::InvalidWord.error(format!("{shown} is not a valid value of `{step}`")).at(self.place());
        let finding = match key_table::nearest(text, options.iter().copied()) {
            Some(meant) => finding.suggesting(meant),
            None => finding,
        };
        finding.helping(format!("one of {}", options.join(", ")))
    }

    // The mapping with the unknown key, in words.
    fn spoken_owner(&self) -> String {
        if self.path.is_empty() { "a manifest".to_owned() } else { self.spoken() }
    }

    // The object or section at the path, in words: `the storage pool data`, `cluster.members`.
    fn spoken(&self) -> String {
        let is_entry = |step: &String| step.parse::<usize>().is_ok();
        let Some(section) =
            section::applied().find(|section| self.path.first().is_some_and(|name| name == section.name))
        else {
            let words: Vec<&str> = self.path.iter().filter(|step| !is_entry(step)).map(String::as_str).collect();
            let entry = if self.path.last().is_some_and(is_entry) { "an entry of " } else { "" };
            return format!("{entry}`{}`", words.join("."));
        };
        let spoken = section.kind.words().spoken;
        let name =
            self.document.root.at(&self.path[..self.path.len().min(2)]).and_then(|node| node.get("name")?.text());
        let object = match name {
            Some(name) if !name.is_empty() => format!("the {spoken} `{name}`"),
            _ => format!("this {spoken}"),
        };
        match self.path.get(2..) {
            Some(inner) if !inner.is_empty() => format!("`{}` of {object}", inner.join(".")),
            _ => object,
        }
    }
}

enum Hint {
    Meant(&'static str),
    Note(String),
}

fn wanted(kind: &TypeKind) -> &'static str {
    let text = match kind {
        TypeKind::Single(one) => one.to_string(),
        TypeKind::Multiple(many) => many.iter().map(|one| one.to_string()).collect::<Vec<_>>().join(" "),
    };
    match text {
        text if text.contains("string") => "text",
        text if text.contains("object") => "a mapping",
        text if text.contains("array") => "a list",
        text if text.contains("boolean") => "true or false",
        _ => "a number",
    }
}

fn found(node: &YamlNode<'_>) -> &'static str {
    match &node.value {
        Value::Map(_) => "a mapping",
        Value::List(_) => "a list",
        Value::Scalar(_) if node.is_null() => "nothing",
        Value::Scalar(_) => "text",
    }
}
