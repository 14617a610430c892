//! Turns the syntax tree of the file into sites, and every mistake in it into a finding.

use std::collections::HashMap;

use serde_json::Value as Json;

use super::{DeclaredSites, SITES_MAX, Site, SiteProduct, fields, rules};
use crate::report::findings::Findings;
use crate::yaml::dom::{Document, Entry, Span, Value, YamlNode, place};
use crate::yaml::substitute::{self, Variables};
use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding, Place, pointer, suggest};

const EXAMPLE: &str = "write `sites:`, and below it an entry for each site: `- {name: NAME, layers: [DIRECTORY]}`";

/// The sites of a file without syntax errors. They are incomplete if a finding is an error.
pub(super) fn read_documents(file: &str, documents: &[Document<'_>]) -> DeclaredSites {
    let mut reader = Reader { file, findings: Findings::default() };
    let sites = reader.file(documents);
    DeclaredSites { sites, findings: reader.findings.into_vec() }
}

/// A value of the file: that of a key, or an item of a list.
struct Field<'n> {
    node: &'n YamlNode<'n>,
    /// The span of its key, or its own if it has no key.
    key_span: Span,
    pointer: String,
    /// The field for a sentence: `` `layers` ``, `a layer`.
    spoken: String,
}

impl<'n> Field<'n> {
    fn entry(&self, entry: &'n Entry<'n>) -> Self {
        Self {
            node: &entry.value,
            key_span: entry.key_span,
            pointer: format!("{}{}", self.pointer, pointer(&[&entry.key])),
            spoken: format!("`{}`", entry.key),
        }
    }

    fn item(&self, index: usize, node: &'n YamlNode<'n>, spoken: &str) -> Self {
        Self { node, key_span: node.span, pointer: format!("{}/{index}", self.pointer), spoken: spoken.to_owned() }
    }

    fn get(&self, key: &str) -> Option<Self> {
        self.node.entry(key).map(|entry| self.entry(entry))
    }
}

struct Reader<'f> {
    file: &'f str,
    findings: Findings,
}

impl Reader<'_> {
    fn file(&mut self, documents: &[Document<'_>]) -> Vec<Site> {
        let Some((first, others)) = documents.split_first() else {
            let start = Span { start: 0, end: 0, line: 1, column: 1 };
            self.findings.push(no_sites().at(place(self.file, start, String::new())));
            return Vec::new();
        };
        if let Some(second) = others.first() {
            let finding = Code::InvalidSite.error("a file of sites has one document, and this is a second one");
            let finding = finding.helping("remove the `---`, and list all sites below one `sites:`");
            self.findings.push(finding.at(second.place(second.root.span, String::new())));
        }
        let root = &first.root;
        let top = Field { node: root, key_span: root.span, pointer: String::new(), spoken: "this file".to_owned() };
        let Some(entries) = self.mapping(&top, EXAMPLE) else { return Vec::new() };
        for entry in entries.iter().filter(|entry| entry.key != "sites") {
            self.report_at_key(&top.entry(entry), fields::unknown_at_top(&entry.key));
        }
        match top.get("sites") {
            Some(list) => self.sites(&list),
            None => {
                // Any other key has a finding, which explains the missing one.
                if entries.is_empty() {
                    self.report_at_key(&top, no_sites());
                }
                Vec::new()
            }
        }
    }

    fn sites(&mut self, list: &Field<'_>) -> Vec<Site> {
        if list.node.is_null() {
            self.report_at_key(list, no_sites());
            return Vec::new();
        }
        let Some(items) = self.list(list, "start each site with a dash: `- name: NAME`") else { return Vec::new() };
        if items.is_empty() {
            self.report_at_key(list, no_sites());
        }
        if items.len() > SITES_MAX {
            let message = format!("this file declares {} sites, and the limit is {SITES_MAX}", items.len());
            let help = "split the sites between several directories, each with a file of its own";
            self.report_at_key(list, Code::InvalidSite.error(message).helping(help));
            return Vec::new();
        }
        let mut sites = Vec::new();
        for (index, item) in items.iter().enumerate() {
            sites.extend(self.site(&list.item(index, item, "a site")));
        }
        self.check_unique_names(&sites);
        sites
    }

    /// The site of an entry; `None` if it has no valid name.
    fn site(&mut self, item: &Field<'_>) -> Option<Site> {
        let entries = self.mapping(item, "write `- name: NAME`, and its `layers:` on the next line")?;
        let spoken = match item.node.get("name").and_then(YamlNode::text) {
            Some(name) if rules::is_site_name(name) => format!("the site `{name}`"),
            _ => "this site".to_owned(),
        };
        let mut site = Site::default();
        for entry in entries {
            let field = item.entry(entry);
            match &*entry.key {
                "name" => {
                    site.name = self.name(&field).unwrap_or_default();
                    site.at = self.value_place(&field);
                }
                "description" => site.description = self.text(&field).unwrap_or_default().to_owned(),
                "layers" => site.layers = self.layers(&field),
                "env_file" => site.env_file = self.path(&field).map(str::to_owned),
                "variables" => site.variables = self.variables(&field),
                "product" => site.product = self.product(&field),
                "version" => site.version = self.text(&field).map(str::to_owned),
                "remote" => site.remote = self.remote(&field),
                "prune" => site.prune = self.boolean(&field).unwrap_or_default(),
                "max_deletes" => site.max_deletes = self.count(&field),
                "merge" => site.merge = self.boolean(&field).unwrap_or_default(),
                unknown => self.report_at_key(&field, fields::unknown_in_site(unknown, &spoken)),
            }
        }
        self.require(item, "name", &spoken, "add `name: NAME`, which also names the source that owns its objects");
        self.require(item, "layers", &spoken, "list its directories, the base first: `layers: [base, sites/NAME]`");
        self.check_version(item, &site);
        self.check_max_deletes(item, &site);
        if site.name.is_empty() { None } else { Some(site) }
    }

    fn require(&mut self, item: &Field<'_>, key: &str, site: &str, help: &str) {
        // A misspelt key has a finding already, which explains the missing one.
        let is_meant = |entry: &Entry<'_>| key_table::nearest(&entry.key, [key].into_iter()).is_some();
        if !item.node.entries().iter().any(is_meant) {
            self.report_at_key(item, Code::MissingField.error(format!("{site} has no `{key}`")).helping(help));
        }
    }

    fn check_version(&mut self, item: &Field<'_>, site: &Site) {
        let (Some(field), Some(version)) = (item.get("version"), &site.version) else { return };
        if item.get("product").is_none() {
            let finding = Code::InvalidSite.error("`version` has no meaning without `product`");
            self.report_at_key(&field, finding.helping("add `product: lxd` or `product: incus`, or remove `version`"));
        }
        if let Some(product) = site.product
            && rules::dialect_of_version(product, version).is_none()
        {
            let message = format!("no table of keys describes version `{version}` of {}", product.word());
            self.report_at_value(&field, Code::InvalidSite.error(message).helping(rules::version_help(product)));
        }
    }

    fn check_max_deletes(&mut self, item: &Field<'_>, site: &Site) {
        let Some(field) = item.get("max_deletes") else { return };
        // A `prune` that is no boolean has its own finding.
        let is_prune_invalid = item.get("prune").is_some_and(|prune| boolean_of(prune.node).is_none());
        if !site.prune && !is_prune_invalid {
            let finding = Code::InvalidSite.error("`max_deletes` has no meaning without `prune: true`");
            self.report_at_key(&field, finding.helping("add `prune: true`, or remove `max_deletes`"));
        }
    }

    fn check_unique_names(&mut self, sites: &[Site]) {
        let mut first_by_name: HashMap<String, &Site> = HashMap::new();
        for site in sites {
            let Some(first) = first_by_name.get(&site.name.to_ascii_lowercase()) else {
                first_by_name.insert(site.name.to_ascii_lowercase(), site);
                continue;
            };
            let message = if first.name == site.name {
                format!("the site `{}` is declared twice", site.name)
            } else {
                format!("the names of the sites `{}` and `{}` differ only in case", first.name, site.name)
            };
            let finding = Code::InvalidSite.error(message).at(site.at.clone()).noting("again here");
            self.findings.push(finding.with(first.at.clone(), "first here").helping("give each site its own name"));
        }
    }

    fn name(&mut self, field: &Field<'_>) -> Option<String> {
        let name = self.text(field)?;
        if rules::is_site_name(name) {
            return Some(name.to_owned());
        }
        let help = format!(
            "a name has up to {} letters, digits, `-`, `_` and `.`, and begins and ends with a letter or digit",
            rules::NAME_LENGTH_MAX
        );
        self.report_at_value(field, Code::InvalidSite.error(format!("`{name}` cannot name a site")).helping(help));
        None
    }

    fn layers(&mut self, list: &Field<'_>) -> Vec<String> {
        let help = "list the directories of the site, the base first: `layers: [base, sites/NAME]`";
        let Some(items) = self.list(list, help) else { return Vec::new() };
        if items.is_empty() {
            self.report_at_key(list, Code::InvalidSite.error("`layers` is empty").helping(help));
        }
        let mut layers = Vec::new();
        let mut first_by_steps: HashMap<Vec<&str>, Place> = HashMap::new();
        for (index, item) in items.iter().enumerate() {
            let field = list.item(index, item, "a layer");
            let Some(path) = self.path(&field) else { continue };
            if let Some(first) = first_by_steps.get(&rules::path_steps(path)) {
                let finding = Code::InvalidSite.error(format!("the layer `{path}` is listed twice"));
                let finding = finding.noting("again here").with(first.clone(), "first here");
                self.report_at_value(&field, finding.helping("keep one: a later layer overrides the earlier ones"));
                continue;
            }
            first_by_steps.insert(rules::path_steps(path), self.value_place(&field));
            layers.push(path.to_owned());
        }
        layers
    }

    fn path<'n>(&mut self, field: &Field<'n>) -> Option<&'n str> {
        let path = self.text(field)?;
        let Some(fault) = rules::path_fault(path) else { return Some(path) };
        let message = format!("{} must be a path below the directory of this file, but {fault}", field.spoken);
        let help = "write the path from the directory of this file, as in `sites/staging`";
        self.report_at_value(field, Code::InvalidSite.error(message).helping(help));
        None
    }

    fn variables(&mut self, mapping: &Field<'_>) -> Option<Variables> {
        let entries = self.mapping(mapping, "write `NAME: VALUE` for each variable, without dashes")?;
        let mut variables = Variables::new();
        for entry in entries {
            let field = mapping.entry(entry);
            let name = &*entry.key;
            if !substitute::is_name(name) {
                // The key is not repeated: in `NAME=VALUE` it includes the value.
                let finding = Code::InvalidSite.error("this key cannot name a variable");
                let help = "write `NAME: VALUE`; a name has letters, digits and `_`, and does not begin with a digit";
                self.report_at_key(&field, finding.helping(help));
            } else if key_table::is_secret_key(name) {
                self.report_at_key(&field, crate::env_file::secret_variable(name));
            } else if let Some(value) = self.text(&field) {
                variables.insert(name.to_owned(), value.to_owned());
            }
        }
        Some(variables)
    }

    fn product(&mut self, field: &Field<'_>) -> Option<SiteProduct> {
        let word = self.text(field)?;
        let product = SiteProduct::ALL.into_iter().find(|product| product.word() == word);
        if product.is_some() {
            return product;
        }
        let words = SiteProduct::ALL.map(SiteProduct::word);
        let mut finding = Code::InvalidWord.error(format!("`{word}` is not a valid value of `product`"));
        if let Some(meant) = key_table::nearest(&word.to_lowercase(), words.into_iter()) {
            finding = finding.suggesting(meant);
        }
        let help = format!("one of {}; a release belongs into `version`", words.join(", "));
        self.report_at_value(field, finding.helping(help));
        None
    }

    fn remote(&mut self, field: &Field<'_>) -> Option<String> {
        let name = self.text(field)?;
        if rules::is_remote_name(name) {
            return Some(name.to_owned());
        }
        // The value is not repeated, because an address may contain a credential.
        let finding = Code::InvalidSite.error("`remote` must be the name of a remote, never an address or a socket");
        let rule = format!(
            "a name has up to {} letters, digits, `-`, `_` and `.`, and begins with a letter or digit",
            rules::REMOTE_LENGTH_MAX
        );
        let help = format!(
            "give the server a name on each machine that needs it: {}",
            suggest!("remote add NAME …").without_remote()
        );
        self.report_at_value(field, finding.helping(help).helping(rule));
        None
    }

    /// The text of a scalar as it is written, also if YAML takes it for a number or a boolean.
    fn text<'n>(&mut self, field: &Field<'n>) -> Option<&'n str> {
        if field.node.is_null() {
            self.report_wrong_type(field, "text", "give it a value, or remove it; an empty text is written \"\"");
            return None;
        }
        let text = field.node.text();
        if text.is_none() {
            self.report_wrong_type(field, "text", "write one value, in quotes if it begins with `[` or `{`");
        }
        text
    }

    fn boolean(&mut self, field: &Field<'_>) -> Option<bool> {
        let value = boolean_of(field.node);
        if value.is_none() {
            self.report_wrong_type(field, "true or false", "write `true` or `false`, without quotes");
        }
        value
    }

    fn count(&mut self, field: &Field<'_>) -> Option<u32> {
        let count = typed(field.node).as_u64().and_then(|number| u32::try_from(number).ok());
        if count.is_none() {
            let message = format!("{} must be a whole number from 0 to {}", field.spoken, u32::MAX);
            self.report_at_key(field, Code::WrongFieldType.error(message).helping("write the number without quotes"));
        }
        count
    }

    fn list<'n>(&mut self, field: &Field<'n>, help: &str) -> Option<&'n [YamlNode<'n>]> {
        if let Value::List(items) = &field.node.value {
            return Some(items);
        }
        self.report_wrong_type(field, "a list", help);
        None
    }

    fn mapping<'n>(&mut self, field: &Field<'n>, help: &str) -> Option<&'n [Entry<'n>]> {
        if let Value::Map(entries) = &field.node.value {
            return Some(entries);
        }
        self.report_wrong_type(field, "a mapping", help);
        None
    }

    fn report_wrong_type(&mut self, field: &Field<'_>, wanted: &str, help: &str) {
        let found = match &field.node.value {
            Value::Map(_) => "a mapping",
            Value::List(_) => "a list",
            Value::Scalar(scalar) if scalar.is_null() => "nothing",
            Value::Scalar(_) => "text",
        };
        let finding = Code::WrongFieldType.error(format!("{} must be {wanted}, not {found}", field.spoken));
        // The excerpt of a value could have many lines, and secrets in them.
        self.report_at_key(field, finding.helping(help));
    }

    fn report_at_key(&mut self, field: &Field<'_>, finding: Finding) {
        self.findings.push(finding.at(place(self.file, field.key_span, field.pointer.clone())));
    }

    fn report_at_value(&mut self, field: &Field<'_>, finding: Finding) {
        self.findings.push(finding.at(self.value_place(field)));
    }

    fn value_place(&self, field: &Field<'_>) -> Place {
        place(self.file, field.node.span, field.pointer.clone())
    }
}

fn no_sites() -> Finding {
    Code::InvalidSite.error("this file declares no sites").helping(EXAMPLE)
}

fn boolean_of(node: &YamlNode<'_>) -> Option<bool> {
    typed(node).as_bool()
}

/// The value of a scalar by the rules of YAML; null for a list or a mapping.
fn typed(node: &YamlNode<'_>) -> Json {
    match &node.value {
        Value::Scalar(scalar) => scalar.typed(),
        Value::List(_) | Value::Map(_) => Json::Null,
    }
}
