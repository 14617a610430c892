//! Collects the objects of documents. Sections and fields come from the registry of kinds.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::{Map, Value as Json, json};

use super::certificates;
use super::object_set::{DeclaringNode, ObjectSet, SetObject};
use crate::dialect::Dialect;
use crate::included;
use crate::schema::json_schema::SCHEMA;
use crate::schema::section::{self, CERTIFICATES, KindSection, LEGACY_FIELDS};
use crate::schema::validate::SchemaResult;
use crate::yaml::dom::{Document, Entry, YamlNode};
use seedbed_kinds::certificate::PLAN_TYPE;
use seedbed_kinds::exclusive::is_exclusive;
use seedbed_kinds::secrets::FILES;
use seedbed_kinds::storage_pool::FIND;
use seedbed_kinds::tables::value;
use seedbed_kinds::{self as kinds, Parent};
use seedbed_model::{
    ApplyMode, Code, CollectMap as _, Config, Declared, Finding, Key, MemberName, PlacementPolicy, Policy, ProjectName,
    Spec, pointer, suggest,
};

/// Adds the server configuration of one document to the set.
pub fn server<'d>(document: &'d Document<'d>, validation: &SchemaResult, set: &mut ObjectSet<'d>) {
    for section in section::applied().filter(KindSection::is_map) {
        let Some(entry) = document.root.entry(section.name) else { continue };
        Reader { document, validation, section, fields: None }.server(entry, set);
    }
}

/// Adds the objects of one document to the set, except the server configuration.
pub fn gather<'d>(document: &'d Document<'d>, validation: &SchemaResult, dialect: Dialect, set: &mut ObjectSet<'d>) {
    for section in section::applied().filter(|section| !section.is_map()) {
        let Some(entry) = document.root.entry(section.name) else { continue };
        let reader = Reader { document, validation, section, fields: FIELDS.get(section.name).copied() };
        for (index, node) in entry.value.items().iter().enumerate() {
            reader.object(vec![section.name.to_owned(), index.to_string()], node, set);
        }
    }
    let Some(entry) = document.root.entry(CERTIFICATES.name).filter(|it| !it.value.items().is_empty()) else { return };
    let reader = Reader { document, validation, section: CERTIFICATES, fields: FIELDS.get(CERTIFICATES.name).copied() };
    let is_for_lxd = matches!(dialect, Dialect::Of(_));
    for (index, node) in entry.value.items().iter().enumerate() {
        let path = vec![CERTIFICATES.name.to_owned(), index.to_string()];
        let refusal = match node.get("type").and_then(YamlNode::text) {
            Some(PLAN_TYPE) if is_for_lxd => {
                Some(Code::SeedbedOnly.error("the type `plan` is Seedbed's own: LXD and Incus do not know it"))
            }
            Some("server") if !is_for_lxd => Some(
                Code::UnsupportedSection
                    .error("a Seedbed cluster trusts a server only when it joins")
                    .helping(format!("remove the entry, and run: {}", suggest!("cluster add NAME"))),
            ),
            _ => None,
        };
        let place = |field: &Entry<'_>| document.place(field.key_span, pointer(&path) + "/type");
        set.findings.extend(refusal.zip(node.entry("type")).map(|(finding, field)| finding.at(place(field))));
        reader.certificate(path, node, set);
    }
}

/// The field of an entry of `certificates` that identifies it.
const PEM_FIELD: &str = "certificate";

/// A JSON object of the schema.
type Fields = Map<String, Json>;

/// The schemas of the fields in each section.
static FIELDS: LazyLock<BTreeMap<&'static str, &'static Fields>> = LazyLock::new(|| {
    let fields = |name: &str| SCHEMA.pointer(&format!("/properties/{name}/items/properties"))?.as_object();
    section::applied()
        .chain([CERTIFICATES])
        .filter_map(|section| Some((section.name, fields(section.name)?)))
        .collect_map()
});

struct Reader<'a, 'd> {
    document: &'d Document<'d>,
    validation: &'a SchemaResult,
    section: KindSection,
    /// The schemas of the object's fields.
    fields: Option<&'static Fields>,
}

impl<'d> Reader<'_, 'd> {
    fn server(&self, entry: &Entry<'d>, set: &mut ObjectSet<'d>) {
        let path = vec![self.section.name.to_owned()];
        let mut spec = Spec::default();
        spec.set_config(&self.config(&entry.value, || path.clone()));
        let found = self.found(spec, BTreeMap::new(), path, entry.key_span);
        if !entry.value.entries().is_empty() {
            set.insert(Key::server(), found);
        }
    }

    fn object(&self, path: Vec<String>, node: &YamlNode<'d>, set: &mut ObjectSet<'d>) {
        let Some(name) = node.get("name").filter(|name| name.text().is_some_and(|text| !text.is_empty())) else {
            set.findings.extend(node.entry("name").filter(|entry| entry.value.text().is_some()).map(|entry| {
                let place = self.document.place(entry.key_span, pointer(&path) + "/name");
                Code::MissingField
                    .error(format!("this {} has an empty name", self.section.kind.words().spoken))
                    .at(place)
            }));
            return;
        };
        let mut spec = Spec::default();
        let mut members = BTreeMap::new();
        let mut policy = Policy::default();
        for entry in node.entries().iter().filter(|entry| !self.is_broken(|| path.clone(), &entry.key)) {
            let below = || [path.as_slice(), &[entry.key.to_string()]].concat();
            match &*entry.key {
                "name" | "project" => {}
                field if self.section.kind.handling().parent.is_some_and(|parent| parent.field == field) => {}
                "delete" => policy.delete = entry.value.text().map(|word| word == Policy::delete_word(true)),
                "members" if self.section.kind.placement_policy() != PlacementPolicy::Record => {
                    members = self.members(&entry.value, &below());
                }
                "apply" => policy.apply = entry.value.text().and_then(ApplyMode::from_word),
                "protect" => policy.protect = entry.value.text().and_then(value::read_bool),
                "config" => spec.set_config(&self.config(&entry.value, below)),
                field if self.is_legacy(field) => set.findings.push(self.legacy(entry, &below())),
                field => self.field(field, &entry.value, below, &mut spec),
            }
        }
        let Some(key) = key_with_members(self.section, node, &members) else { return };
        if let Some(mode) = policy.apply.filter(|mode| *mode != ApplyMode::Override && is_exclusive(&spec)) {
            let finding =
                Code::InvalidObject.error(format!("`ownership: exclusive` has no effect with `apply: {mode}`"));
            set.findings.push(finding.at(self.document.place(name.span, pointer(&path))).helping("remove one of them"));
        }
        let mut found = self.found(spec, members, path, name.span);
        found.declared.policy = policy;
        set.insert(key, found);
    }

    fn certificate(&self, path: Vec<String>, node: &YamlNode<'d>, set: &mut ObjectSet<'d>) {
        let Some(name) = node.get("name") else { return };
        let place = |field: &str| match node.entry(field) {
            Some(entry) => self.document.place(entry.key_span, pointer(&path) + &pointer(&[field])),
            None => self.document.place(name.span, pointer(&path)),
        };
        let text = |field: &str| node.get(field).and_then(YamlNode::text).unwrap_or_default();
        if value::read_bool(text("token")) == Some(true) {
            let finding = Code::OutputField.error("a manifest cannot ask for a `token`: nobody would see it");
            set.findings.push(
                finding.at(place("token")).helping("remove the entry, and create the token with `config trust add`"),
            );
            return;
        }
        let (fingerprint, pem) = match certificates::read(text(PEM_FIELD)) {
            Ok(read) => read,
            Err(reason) => {
                let finding = Code::InvalidCertificate.error(format!("this is not a certificate: {reason}"));
                set.findings.push(finding.at(place(PEM_FIELD)).helping("paste the whole client.crt of the client"));
                return;
            }
        };
        // Permissions are always declared: what is left out must not depend on what the server happens to have.
        let usual =
            [("type", json!("client")), ("restricted", json!(false)), ("projects", json!([])), (PEM_FIELD, json!(pem))];
        let mut spec = Spec(usual.into_iter().map(|(field, value)| (field.to_owned(), value)).collect_map());
        let is_stored = |field: &str| ![PEM_FIELD, "token", "trust_token"].contains(&field);
        for entry in node.entries().iter().filter(|it| is_stored(&it.key) && !self.is_broken(|| path.clone(), &it.key))
        {
            self.field(&entry.key, &entry.value, || [path.as_slice(), &[entry.key.to_string()]].concat(), &mut spec);
        }
        let key = Key::new(self.section.kind.words().kind, &fingerprint);
        set.insert(key, self.found(spec, BTreeMap::new(), path, name.span));
    }

    fn found(
        &self,
        mut spec: Spec,
        members: BTreeMap<MemberName, Config>,
        path: Vec<String>,
        at: crate::yaml::dom::Span,
    ) -> SetObject<'d> {
        let kind = self.section.kind;
        let here = split(kind, &mut spec);
        let at = self.document.place(at, pointer(&path));
        SetObject {
            kind,
            declared: Declared { spec, members, here, at, ..Declared::default() },
            has_error: self.validation.is_broken_below(&path),
            origins: vec![DeclaringNode { document: self.document, path, is_config: self.section.is_map() }],
            elsewhere: BTreeMap::new(),
            needs: Vec::new(),
        }
    }

    // The path is computed on demand, because few documents have invalid values.
    fn is_broken(&self, path: impl Fn() -> Vec<String>, key: &str) -> bool {
        !self.validation.broken.is_empty() && self.validation.broken.contains(&(pointer(&path()) + &pointer(&[key])))
    }

    fn config(&self, node: &YamlNode<'_>, path: impl Fn() -> Vec<String>) -> Config {
        let usable = node.entries().iter().filter(|entry| !self.is_broken(&path, &entry.key));
        usable.filter_map(|entry| Some((entry.key.to_string(), self.config_value(&entry.value)?))).collect()
    }

    /// A value as it is stored. The only mappings that the schema accepts here are disk filters and encrypted values.
    fn config_value(&self, node: &YamlNode<'_>) -> Option<String> {
        match (node.text(), node.get("find")) {
            (Some(text), _) => Some(text.to_owned()),
            (None, Some(filter)) => Some(format!("{FIND}{}", filter.text()?)),
            (None, None) => included::encrypted(&node.text_json(), self.document.file),
        }
    }

    fn members(&self, node: &YamlNode<'_>, path: &[String]) -> BTreeMap<MemberName, Config> {
        let usable = node.entries().iter().filter(|entry| !self.is_broken(|| path.to_vec(), &entry.key));
        let config = |entry: &Entry<'_>| self.config(&entry.value, || [path, &[entry.key.to_string()]].concat());
        usable.map(|entry| (MemberName::from(&*entry.key), config(entry))).collect_map()
    }

    fn field(&self, field: &str, node: &YamlNode<'_>, path: impl FnOnce() -> Vec<String>, spec: &mut Spec) {
        if node.is_null() {
            return;
        }
        let schema = self.fields.and_then(|fields| fields.get(field));
        let json = filled(self.validation.usable(node, path), schema);
        let mut json = typed(json, schema);
        if field == FILES {
            included::locate(&mut json, self.document.file);
        }
        if let Some(path) = json.as_str().filter(|_| crate::image_files::FIELDS.contains(&field)) {
            json = included::beside(self.document.file, path).into();
        }
        spec.0.insert(field.to_owned(), json);
    }

    fn is_legacy(&self, field: &str) -> bool {
        LEGACY_FIELDS.contains(&(self.section.name, field))
    }

    fn legacy(&self, entry: &Entry<'_>, path: &[String]) -> Finding {
        let message = format!("`{}` is a field of LXD's output: it has no effect in a manifest", entry.key);
        let place = self.document.place(entry.key_span, pointer(path));
        Code::OutputField.warning(message).at(place).helping("remove it: strict releases of LXD and Incus refuse it")
    }
}

/// The key of the object that an entry of a section declares; `None` if the entry is invalid.
pub fn key_of(section: KindSection, node: &YamlNode<'_>) -> Option<Key> {
    if section.name == CERTIFICATES.name {
        let (fingerprint, _) = certificates::read(node.get(PEM_FIELD)?.text()?).ok()?;
        return Some(Key::new(section.kind.words().kind, &fingerprint));
    }
    let entries = node.get("members").map(YamlNode::entries).unwrap_or_default();
    let members = entries.iter().map(|entry| (MemberName::from(&*entry.key), Config::default())).collect_map();
    key_with_members(section, node, &members)
}

/// `None` when the parent is missing, which the schema has reported.
fn key_with_members(section: KindSection, node: &YamlNode<'_>, members: &BTreeMap<MemberName, Config>) -> Option<Key> {
    let name = node.get("name")?.text()?;
    let project = node.get("project").and_then(YamlNode::text).filter(|text| !text.is_empty());
    let project = project.filter(|_| section.has_projects()).map(ProjectName::from).unwrap_or_default();
    let kind = section.kind;
    let mut key = Key::in_project(kind.words().kind, &project, name);
    if let Some(Parent { field, separator }) = kind.handling().parent {
        key.name = [node.get(field)?.text()?, separator, name].concat();
    }
    // Namesakes on different members are different objects. The plan tells those of one declaration apart.
    if kind.placement_policy() == PlacementPolicy::Fixed && members.len() == 1 {
        key.location = members.keys().find(|member| !member.is_every()).cloned();
    }
    Some(key)
}

/// Removes the member-specific keys from a spec's `config` and returns them.
pub fn split(kind: &'static dyn kinds::Kind, spec: &mut Spec) -> Config {
    if kind.placement_policy() == PlacementPolicy::Record || spec.config_entries().next().is_none() {
        return Config::default();
    }
    let entities = kind.entities(spec);
    let name = kind.words().kind;
    let is_own = |key: &str| kinds::is_member_specific(name, &entities, key);
    if !spec.config_entries().any(|(key, _)| is_own(key)) {
        return Config::default();
    }
    let (here, shared): (BTreeMap<_, _>, BTreeMap<_, _>) =
        spec.config().0.into_iter().partition(|(key, _)| is_own(key));
    spec.set_config(&Config(shared));
    Config(here)
}

// An empty value of a template counts as an empty string or an empty map, as in LXD.
fn filled(json: Json, schema: Option<&Json>) -> Json {
    let is = |wanted: &str| is_type(schema, wanted);
    match json {
        Json::Null if is("string") => Json::String(String::new()),
        Json::Null if is("object") => Json::Object(Map::new()),
        Json::Null if is("array") => Json::Array(Vec::new()),
        Json::Object(map) => {
            let of = |key: &str| {
                let own = schema?.get("properties").and_then(|properties| properties.get(key));
                own.or_else(|| schema?.get("additionalProperties"))
            };
            Json::Object(map.into_iter().map(|(key, value)| (key.clone(), filled(value, of(&key)))).collect_map())
        }
        Json::Array(items) => {
            let of = schema.and_then(|schema| schema.get("items"));
            Json::Array(items.into_iter().filter(|item| !item.is_null()).map(|item| filled(item, of)).collect())
        }
        other => other,
    }
}

fn is_type(schema: Option<&Json>, wanted: &str) -> bool {
    let kind = schema.and_then(|schema| schema.get("type"));
    kind.is_some_and(|kind| kind.as_array().is_some_and(|kinds| kinds.iter().any(|kind| kind == wanted)))
}

// A few fields of specs are no strings. YAML leaves their type to the parser.
fn typed(json: Json, schema: Option<&Json>) -> Json {
    let is = |wanted: &str| is_type(schema, wanted);
    match json {
        Json::String(text) if is("boolean") && !is("string") => {
            value::read_bool(&text).map_or(Json::String(text), Json::Bool)
        }
        Json::String(text) if is("integer") => text.parse::<i64>().map_or(Json::String(text), Json::from),
        Json::Array(items) => {
            items.into_iter().map(|item| typed(item, schema.and_then(|it| it.get("items")))).collect()
        }
        Json::Object(map) if schema.is_some_and(|it| it.get("properties").or(of_entries(it)).is_some()) => {
            let of = |name: &str| schema?.get("properties").map_or(of_entries(schema?), |all| all.get(name));
            map.into_iter().map(|(name, value)| (name.clone(), typed(value, of(&name)))).collect()
        }
        other => other,
    }
}

/// The schema of all values of a map, if these have fields.
fn of_entries(map: &Json) -> Option<&Json> {
    map.get("additionalProperties").filter(|entry| entry.get("properties").is_some())
}
