//! Finds the right place of a key that is known, but stands at the wrong level.

use crate::schema::json_schema::SCHEMA;
use crate::schema::section::{self, KindSection};
use crate::yaml::dom::{Document, YamlNode};
use seedbed_kinds::device;
use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding, steps_of, with_article};

const CONFIG: &str = "config";
const CLUSTER: &str = "cluster";
const DEVICES: &str = "devices";

/// The right place of a key.
pub struct RightPlace {
    /// The place in words.
    pub note: String,
    /// Its path; `None` if the document does not determine it.
    pub destination: Option<Vec<String>>,
}

/// A key that is not valid where it stands.
struct StrayKey<'a, 'd> {
    name: &'a str,
    /// The path of its mapping.
    above: &'a [String],
    value: &'a YamlNode<'d>,
    /// The section of the object that it is in.
    section: Option<KindSection>,
}

/// Names the right place in a finding about a misplaced key.
pub fn noted(finding: Finding, document: &Document<'_>) -> Finding {
    let Some(RightPlace { note, destination }) = explain(&finding, document) else { return finding };
    if destination.is_none() && finding.note.is_some() {
        return finding;
    }
    Finding { note: None, suggestion: None, help: vec![note], ..finding }
}

/// The right place of the key that a finding is about.
pub fn explain(finding: &Finding, document: &Document<'_>) -> Option<RightPlace> {
    if !Code::is_any(&finding.code, &[Code::UnknownField, Code::UnknownKey, Code::WrongFieldType]) {
        return None;
    }
    let path = steps_of(&finding.place.as_ref()?.pointer);
    let (name, above) = path.split_last()?;
    let value = document.root.at(above)?.get(name)?;
    let is_its_own = |section: &KindSection| !section.is_map() && above.len() >= 2 && above[0] == section.name;
    let key = StrayKey { name, above, value, section: section::applied().find(is_its_own) };
    // A list or a mapping among the keys of a configuration is an error of type. Other such errors are about the value.
    let is_in_config = above.last().is_some_and(|step| step == CONFIG);
    if finding.code == Code::WrongFieldType && !is_in_config {
        return None;
    }
    let found = key.in_object().or_else(|| key.at_top()).or_else(|| key.of_other_kind())?;
    (found.destination.as_ref() != Some(&path)).then_some(found)
}

/// The mapping that a path leads into, in words.
pub fn spoken_parent(path: &[String]) -> String {
    match path {
        [_] => "the top of the document".to_owned(),
        [section, _] => format!("the section `{section}`"),
        [_, _, _] => "its object".to_owned(),
        [.., field, _] => format!("`{field}`"),
        [] => String::new(),
    }
}

impl StrayKey<'_, '_> {
    fn moved(&self, parent: &[String], below: &[&str], note: &str) -> RightPlace {
        let steps = below.iter().copied().chain([self.name]).map(str::to_owned);
        RightPlace { note: note.to_owned(), destination: Some(parent.iter().cloned().chain(steps).collect()) }
    }

    /// Its place in the object that it stands in.
    fn in_object(&self) -> Option<RightPlace> {
        let section = self.section?;
        let (object, inside) = self.above.split_at(2);
        let has_field = |field: &str| has_property(&format!("/properties/{}/items", section.name), field);
        let is_beside_fields = inside.is_empty();
        let is_in_config = inside == [CONFIG];
        let is_in_device = inside.len() == 2 && inside[0] == DEVICES;
        let is_device = self.value.get("type").and_then(YamlNode::text).is_some_and(|it| device::TYPES.contains(&it));
        if is_in_config && has_field(self.name) {
            return Some(self.moved(object, &[], "this is a field of the object: it belongs beside `config:`"));
        }
        if (is_beside_fields || is_in_config) && is_device && has_field(DEVICES) {
            return Some(self.moved(object, &[DEVICES], "this is a device: it belongs inside `devices:`"));
        }
        let is_config_key = self.is_key_of(section) && has_field(CONFIG);
        if is_beside_fields && is_config_key {
            return Some(self.moved(object, &[CONFIG], "configuration keys belong inside `config:`"));
        }
        let note = "this is no key of a device: it belongs inside `config:`";
        (is_in_device && is_config_key).then(|| self.moved(object, &[CONFIG], note))
    }

    /// Its place among the sections, in `cluster:` or in the configuration of the server.
    fn at_top(&self) -> Option<RightPlace> {
        if self.above.is_empty() && self.name == "pools" {
            let note = "that is its name in LXD 2.14; it has been `storage_pools` since 2017".to_owned();
            return Some(RightPlace { note, destination: Some(vec!["storage_pools".to_owned()]) });
        }
        let is_section = section::names().any(|name| name == self.name) && self.value.text().is_none();
        // A second `config:` inside an object is hardly that of the server.
        if is_section && !(self.name == CONFIG && self.section.is_some()) {
            return Some(self.moved(&[], &[], "this is a section: it starts in the first column"));
        }
        let is_near_top = self.above.is_empty() || self.above == [CONFIG];
        if is_near_top && has_property("/properties/cluster", self.name) {
            return Some(self.moved(&[], &[CLUSTER], "this belongs inside `cluster:`"));
        }
        let server = section::applied().find(KindSection::is_map)?;
        let note = if self.above.is_empty() {
            "configuration keys belong inside `config:`"
        } else {
            "this is a key of the server: it belongs inside the `config:` at the top of the file"
        };
        let is_free_form = self.name.starts_with("user.") && !self.above.is_empty();
        (self.is_key_of(server) && !is_free_form).then(|| self.moved(&[], &[CONFIG], note))
    }

    /// The kind whose configuration has it. The document does not say which object is meant.
    fn of_other_kind(&self) -> Option<RightPlace> {
        if self.section.is_some_and(|section| self.is_key_of(section)) || !self.name.contains('.') {
            return None;
        }
        let kinds = section::applied().filter(|section| !section.is_map() && self.is_key_of(*section));
        let spoken: Vec<String> = kinds.take(3).map(|section| with_article(section.kind.words().spoken)).collect();
        let note = format!("this key belongs inside the `config:` of {}", spoken.join(" or "));
        (!spoken.is_empty()).then_some(RightPlace { note, destination: None })
    }

    fn is_key_of(&self, section: KindSection) -> bool {
        let entities = Vec::from_iter(section::entities_of(section.kind));
        self.value.text().is_some() && key_table::lookup_any(&entities, self.name).is_some()
    }
}

fn has_property(schema: &str, name: &str) -> bool {
    let property = SCHEMA.pointer(schema).and_then(|schema| schema.get("properties")?.get(name));
    property.is_some_and(|property| property.get("deprecated").is_none())
}
