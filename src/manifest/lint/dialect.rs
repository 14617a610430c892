//! Dialects: checks whether LXD or Incus accepts a manifest, and suggests replacements.

use std::collections::{BTreeSet, HashMap};

use crate::dialect::Dialect;
use crate::schema::section;
use crate::set::object_set::{DeclaringNode, ObjectSet, SetObject};
use crate::yaml::dom::{Document, Entry, YamlNode};
use seedbed_kinds::network::Network;
use seedbed_kinds::tables::dialect::{Gap, Product, gap_of_field, gap_of_key, gap_of_section, gap_of_value};
use seedbed_kinds::tables::key_table;
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_kinds::{Kind, Resource as _, device};
use seedbed_model::{Code, Config, Finding, Place, Severity, Suggestion, pointer, steps_of};

/// The maximum number of recorded uses. The first ones are enough to report a problem.
pub const USES_MAX: usize = 10_000;

/// The use of an element that some product lacks.
pub struct DialectUse {
    name: String,
    class: Class,
    gap: Gap,
    place: Place,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Section,
    Field,
    Key,
    Value,
}

/// The elements of a document that some product lacks.
pub fn uses(document: &Document<'_>) -> Vec<DialectUse> {
    let mut walk = Walk { document, into: Vec::new() };
    for section in document.root.entries() {
        let top = [&*section.key];
        if let Some(gap) = gap_of_section(&section.key) {
            walk.add(Class::Section, gap, section, &[]);
        }
        match &*section.key {
            "config" => walk.keys(&["server"], section, &top),
            "cluster" => walk.fields("cluster", &section.value, &top),
            name => {
                for (index, object) in section.value.items().iter().enumerate() {
                    let at = index.to_string();
                    walk.object(name, object, &[name, &at]);
                }
            }
        }
    }
    walk.into
}

// A strict parser refuses an unknown field even when it is empty. A key without a value counts as unset.
fn is_empty(node: &YamlNode<'_>) -> bool {
    node.text() == Some("") || node.text().is_none() && node.entries().is_empty() && node.items().is_empty()
}

struct Walk<'a, 'd> {
    document: &'a Document<'d>,
    into: Vec<DialectUse>,
}

impl Walk<'_, '_> {
    fn object(&mut self, section: &str, object: &YamlNode<'_>, path: &[&str]) {
        self.fields(section, object, path);
        let Some(section) = section::applied().find(|known| known.name == section) else { return };
        if let Some(config) = object.entry("config") {
            self.keys(&entities(section.kind, object), config, &[path, &["config"]].concat());
        }
        for member in object.get("members").map(YamlNode::entries).unwrap_or_default() {
            self.keys(&entities(section.kind, object), member, &[path, &["members", &*member.key]].concat());
        }
        for device in object.get("devices").map(YamlNode::entries).unwrap_or_default() {
            let entities = device_entities(&device.value, &self.document.root);
            self.keys(&entities, device, &[path, &["devices", &*device.key]].concat());
        }
    }

    fn fields(&mut self, section: &str, node: &YamlNode<'_>, path: &[&str]) {
        for entry in node.entries() {
            if let Some(gap) = gap_of_field(section, &entry.key) {
                self.add(Class::Field, gap, entry, path);
            }
        }
    }

    fn keys(&mut self, entities: &[&str], of: &Entry<'_>, path: &[&str]) {
        for entry in of.value.entries().iter().filter(|entry| !is_empty(&entry.value)) {
            let having = entities.iter().filter(|entity| key_table::lookup(entity, &entry.key).is_some());
            let of_value = |text| common(having.clone().map(|entity| gap_of_value(entity, &entry.key, text)));
            if let Some(gap) = common(having.clone().map(|entity| gap_of_key(entity, &entry.key))) {
                self.add(Class::Key, gap, entry, path);
            } else if let Some(gap) = entry.value.text().and_then(of_value) {
                self.add(Class::Value, gap, entry, path);
            }
        }
    }

    // The path leads to the node that contains the entry.
    fn add(&mut self, class: Class, gap: Gap, entry: &Entry<'_>, path: &[&str]) {
        if self.into.len() >= USES_MAX {
            return;
        }
        let place = self.document.place(entry.key_span, pointer(path) + &pointer(&[&entry.key]));
        self.into.push(DialectUse { name: entry.key.to_string(), class, gap, place });
    }
}

/// The gap that holds whichever of several entities is the right one.
fn common(gaps: impl Iterator<Item = Option<Gap>>) -> Option<Gap> {
    let gaps: Vec<Gap> = gaps.collect::<Option<_>>()?;
    let is_in_all = |product: Product| gaps.iter().all(|gap| gap.is_in(product));
    gaps.iter().copied().find(|gap| Product::ALL.into_iter().all(|product| gap.is_in(product) == is_in_all(product)))
}

/// The entities of the key table with the keys of this object. A volume may be in a pool of any driver.
fn entities(kind: &dyn Kind, object: &YamlNode<'_>) -> Vec<&'static str> {
    // An overlay may leave the driver to another layer.
    if kind.variants().is_some_and(|variants| variants.default.is_none() && object.entry(variants.field).is_none()) {
        return section::entities_of(kind).into_iter().collect();
    }
    let spec = kind.variants().map(|variants| {
        let text = object.get(variants.field).and_then(YamlNode::text).filter(|text| !text.is_empty());
        section::spec_of(variants.field, text.or(variants.default).unwrap_or_default())
    });
    kind.entities(&spec.unwrap_or_default())
}

/// An interface that names a network has the keys of its type, and those of any type if the document does not declare it.
fn device_entities(device: &YamlNode<'_>, root: &YamlNode<'_>) -> Vec<&'static str> {
    fn text<'a>(node: &'a YamlNode<'_>, field: &str) -> Option<&'a str> {
        node.get(field).and_then(YamlNode::text).filter(|text| !text.is_empty())
    }
    // An overlay may leave the type to another layer.
    if device.entry("type").is_none() {
        return key_table::entities().filter(|entity| entity.starts_with("device-")).collect();
    }
    let of_network = || {
        let name = device.get("network")?.text()?;
        let network = root.get(Network::WORDS.section)?.items().iter().find(|it| text(it, "name") == Some(name))?;
        text(network, "type").map(|variant| if variant == "bridge" { "bridged" } else { variant })
    };
    let fields = [
        ("type", text(device, "type")),
        ("nictype", text(device, "nictype").or_else(of_network)),
        ("gputype", text(device, "gputype")),
    ];
    device::entities_of(&fields.into_iter().filter_map(|(field, value)| Some((field, value?))).collect::<Config>())
}

/// Forgets the uses of elements that a later layer removes: no server gets them.
pub fn forget_removed(uses: &mut Vec<DialectUse>, set: &ObjectSet<'_>) {
    let mut overlaid: HashMap<(&str, String), Vec<(&SetObject<'_>, usize)>> = HashMap::new();
    for found in set.objects.values() {
        for (position, origin) in found.origins.iter().enumerate().skip(1) {
            overlaid.entry((origin.document.file, pointer(&origin.path))).or_default().push((found, position));
        }
    }
    if overlaid.is_empty() {
        return;
    }
    uses.retain(|used| {
        let steps = steps_of(&used.place.pointer);
        // The keys of the server are a section of their own. All other objects are entries of a list.
        let is_server = steps.first().is_some_and(|section| section == "config");
        let Some((object, below)) = steps.split_at_checked(if is_server { 1 } else { 2 }) else { return true };
        let path = if is_server { steps.as_slice() } else { below };
        let mut declarations = overlaid.get(&(used.place.file.as_str(), pointer(object))).into_iter().flatten();
        !declarations.any(|(found, position)| {
            // A file may have several documents with this pointer.
            let is_own = has_key_at(found.origins[*position].document, &steps, used.place.start);
            is_own && found.origins[..*position].iter().any(|upper| upper.reach(path).is_removal)
        })
    });
}

fn has_key_at(document: &Document<'_>, steps: &[String], start: usize) -> bool {
    let Some((key, above)) = steps.split_last() else { return false };
    let entry = document.root.at(above).and_then(|node| node.entry(key));
    entry.is_some_and(|entry| entry.key_span.start == start)
}

/// The findings for a dialect.
pub fn check(uses: &[DialectUse], dialect: Dialect) -> Vec<Finding> {
    match dialect {
        Dialect::Seedbed => Vec::new(),
        Dialect::Auto => mixed_products(uses).into_iter().collect(),
        Dialect::Of(product) => {
            uses.iter().filter(|used| used.gap.is_in(product)).map(|used| used.refused(product)).collect()
        }
    }
}

/// Adapts other findings to a product: current releases refuse fields that LXD only prints, and it does not matter
/// whether Seedbed supports a section, a driver or a type.
pub fn adapt(mut findings: Vec<Finding>, dialect: Dialect) -> Vec<Finding> {
    if matches!(dialect, Dialect::Of(_)) {
        findings.retain(|finding| !dialect.leaves_out(finding.code));
        for finding in findings.iter_mut().filter(|finding| finding.code == Code::OutputField) {
            finding.severity = Severity::Error;
        }
        findings.iter_mut().for_each(as_in_preseed);
        for finding in findings.iter_mut().filter(|finding| is_ignored_by_join(finding)) {
            finding.severity = Severity::Warning;
        }
    }
    findings
}

/// LXD and Incus join without the entries of `member_config` whose key all members share.
fn is_ignored_by_join(finding: &Finding) -> bool {
    let is_of_join = finding.place.as_ref().is_some_and(|place| place.pointer.starts_with("/cluster/member_config"));
    finding.code == Code::SharedKeyOnMember && is_of_join
}

/// `init --preseed` knows no variables, so `${NAME}` is text there. No secret is meant to be that.
pub fn as_in_preseed(finding: &mut Finding) {
    let key = finding.place.as_ref().and_then(|place| place.pointer.rsplit('/').next());
    if finding.code == Code::VariablesDisabled && !key.is_some_and(is_secret_key) {
        finding.severity = Severity::Warning;
    }
}

/// Marks the objects that the product refuses.
pub fn mark(refused: &[Finding], set: &mut ObjectSet<'_>) {
    let places = refused.iter().filter(|finding| finding.is_error()).filter_map(|finding| finding.place.as_ref());
    let places: BTreeSet<(&str, &str)> = places.map(|place| (place.file.as_str(), place.pointer.as_str())).collect();
    let is_refused = |origin: &DeclaringNode<'_>| {
        let top = pointer(&origin.path) + "/";
        let mut from = places.range((origin.document.file, top.as_str())..);
        from.next().is_some_and(|(file, at)| *file == origin.document.file && at.starts_with(&top))
    };
    if places.is_empty() {
        return;
    }
    for found in set.objects.values_mut() {
        found.has_error |= found.origins.iter().any(is_refused);
    }
}

impl DialectUse {
    /// Whether one of the products has the element. One that all have removed, or that is Seedbed's own, indicates none.
    pub fn indicates_product(&self) -> bool {
        Product::ALL.iter().any(|one| !self.gap.is_in(*one))
    }

    fn refused(&self, product: Product) -> Finding {
        let (name, spoken) = (&self.name, product.spoken());
        let (code, message) = match self.class {
            _ if self.gap.is_removed_from(product) => {
                (Code::RemovedFromProduct, format!("{spoken} has removed `{name}`"))
            }
            _ if self.gap.is_everywhere() => {
                (Code::SeedbedOnly, format!("`{name}` is Seedbed's own: {spoken} does not know it"))
            }
            Class::Section => (Code::ProductLacksSection, format!("{spoken} does not know the section `{name}`")),
            Class::Field => (Code::ProductLacksField, format!("{spoken} does not know `{name}` here")),
            Class::Key => (Code::ProductLacksKey, format!("{spoken} does not know the key `{name}`")),
            Class::Value => (Code::ProductRefusesValue, format!("{spoken} does not take this value of `{name}`")),
        };
        let suggestion = self.gap.new_name(name).map(|key| Box::new(Suggestion::Renamed(key.to_owned())));
        let finding = Finding { suggestion, ..code.error(message).at(self.place.clone()) };
        match self.gap.instead {
            "" => finding,
            instead => finding.helping(format!("replacement: {instead}")),
        }
    }

    fn is_known_to(&self) -> String {
        let known = Product::ALL.into_iter().filter(|product| !self.gap.is_in(*product)).map(Product::spoken);
        known.collect::<Vec<_>>().join(" and ")
    }
}

// A file with elements of two products that exclude each other is accepted by neither.
fn mixed_products(uses: &[DialectUse]) -> Option<Finding> {
    let is_ours = uses.iter().any(|used| used.gap.is_everywhere());
    let uses: Vec<&DialectUse> = uses.iter().filter(|used| used.indicates_product()).collect();
    let refusals = |product: Product| uses.iter().filter(|used| used.gap.is_in(product)).count();
    let taken = Product::ALL.into_iter().min_by_key(|product| refusals(*product))?;
    if is_ours || refusals(taken) == 0 {
        return None;
    }
    let odd = uses.iter().find(|used| used.gap.is_in(taken))?;
    let clashes = |used: &&&DialectUse| Product::ALL.into_iter().all(|one| used.gap.is_in(one) || odd.gap.is_in(one));
    let against = uses.iter().find(clashes).or_else(|| uses.iter().find(|used| !used.gap.is_in(taken)))?;
    let message = format!("`{}` and `{}` cannot be combined in LXD or Incus", against.name, odd.name);
    let finding = Code::TwoProducts
        .warning(message)
        .at(odd.place.clone())
        .noting(format!("known to {}", odd.is_known_to()))
        .with(against.place.clone(), format!("known to {}", against.is_known_to()))
        .helping(format!("Seedbed accepts both; the file was read as one for {}", taken.spoken()));
    Some(finding.helping(
        "--dialect lxd-5.0, lxd or incus shows all that one of them refuses; --dialect seedbed accepts the file",
    ))
}
