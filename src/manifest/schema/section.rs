//! The sections of a manifest, derived from the registry of kinds.

use std::collections::BTreeSet;

use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::{self as kinds, Kind, Resource as _, Scope};
use seedbed_model::{Key, Spec};

/// A section with objects of one kind.
#[derive(Clone, Copy)]
pub struct KindSection {
    /// Its name in a manifest: `storage_pools`.
    pub name: &'static str,
    /// The kind of its objects.
    pub kind: &'static dyn Kind,
}

/// The trust store. It is applied only to LXD and Incus, so it is not among the [`applied`] sections.
pub const CERTIFICATES: KindSection = KindSection { name: Certificate::WORDS.section, kind: &Certificate };

/// Fields that LXD prints or had in the past, and that have no effect: section and field.
pub const LEGACY_FIELDS: [(&str, &str); 10] = [
    ("networks", "managed"),
    ("networks", "status"),
    ("networks", "locations"),
    ("networks", "used_by"),
    ("storage_pools", "status"),
    ("storage_pools", "locations"),
    ("storage_pools", "used_by"),
    ("profiles", "used_by"),
    ("projects", "used_by"),
    ("storage_volumes", "used_by"),
];

/// The sections that this version applies, in the order of creation.
pub fn applied() -> impl Iterator<Item = KindSection> {
    // Members are declared inside `cluster:`, and the names of trusted certificates do not identify them.
    let is_plain = |name: &str| !name.is_empty() && !name.contains('.') && name != CERTIFICATES.name;
    kinds::all()
        .iter()
        .map(|kind| KindSection { name: kind.words().section, kind: *kind })
        .filter(move |section| is_plain(section.name))
}

/// The names of all sections.
pub fn names() -> impl Iterator<Item = &'static str> {
    applied().map(|section| section.name).chain([CERTIFICATES.name, "cluster"])
}

impl KindSection {
    /// Whether the section is a single configuration map instead of a list of objects.
    pub fn is_map(&self) -> bool {
        self.kind.words().kind == Key::server().kind.as_str()
    }

    /// Whether its objects can belong to a project.
    pub fn has_projects(&self) -> bool {
        matches!(self.kind.scope(), Scope::Project { .. })
    }
}

/// All entities of the key table that objects of a kind may use, for any driver or type.
pub fn entities_of(kind: &dyn Kind) -> BTreeSet<&'static str> {
    let variants = kind.variants().into_iter();
    let specs =
        variants.flat_map(|variants| variants.values.into_iter().map(move |value| spec_of(variants.field, value)));
    specs.chain([Spec::default()]).flat_map(|spec| kind.entities(&spec)).collect()
}

/// A spec with nothing but its driver or type.
pub fn spec_of(field: &str, variant: &str) -> Spec {
    let mut spec = Spec::default();
    spec.0.insert(field.to_owned(), variant.into());
    spec
}
