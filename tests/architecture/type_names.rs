//! One name, one meaning: no two types that other modules can see have the same name.

use std::collections::BTreeMap;

use syn::visit::Visit;

use super::{Source, assert_none, is_test, sources, test_files};

/// A name, the two layers that declare it in alphabetical order, and why both mean the same.
type Shared = (&'static str, [&'static str; 2], &'static str);

const KIND_AND_BODY: &str = "a kind, and an object of it in LXD's API";

/// One thing in two layers.
const SHARED: &[Shared] = &[
    ("Certificate", ["api", "kinds"], KIND_AND_BODY),
    ("ClusterGroup", ["api", "kinds"], KIND_AND_BODY),
    ("Force", ["client", "membership"], "one option of a member's removal, as sent and as received"),
    ("Image", ["api", "kinds"], KIND_AND_BODY),
    ("Instance", ["api", "kinds"], KIND_AND_BODY),
    ("Network", ["api", "kinds"], KIND_AND_BODY),
    ("Profile", ["api", "kinds"], KIND_AND_BODY),
    ("Project", ["api", "kinds"], KIND_AND_BODY),
    ("StoragePool", ["api", "kinds"], KIND_AND_BODY),
    ("StorageVolume", ["api", "kinds"], KIND_AND_BODY),
];

/// The names of the structs, enums, traits and aliases that are not private.
struct VisibleTypes(Vec<syn::Ident>);

impl<'ast> Visit<'ast> for VisibleTypes {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        if let syn::Item::Struct(syn::ItemStruct { vis, ident, .. })
        | syn::Item::Enum(syn::ItemEnum { vis, ident, .. })
        | syn::Item::Trait(syn::ItemTrait { vis, ident, .. })
        | syn::Item::Type(syn::ItemType { vis, ident, .. }) = item
            && !matches!(vis, syn::Visibility::Inherited)
        {
            self.0.push(ident.clone());
        }
        syn::visit::visit_item(self, item);
    }
}

/// The files that declare each name, outside of tests.
fn declarations(sources: &[Source]) -> BTreeMap<String, Vec<&str>> {
    let tests = test_files(sources);
    let mut files: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for source in sources.iter().filter(|source| !is_test(&tests, &source.path)) {
        let mut types = VisibleTypes(Vec::new());
        types.visit_file(&source.syntax);
        for name in types.0.iter().filter(|name| !source.is_test_line(name.span().start().line)) {
            files.entry(name.to_string()).or_default().push(source.path.as_str());
        }
    }
    files
}

fn name_faults(sources: &[Source], shared: &[Shared]) -> Vec<String> {
    let mut declared = declarations(sources);
    let mut faults = Vec::new();
    for (name, listed, reason) in shared {
        let files = declared.remove(*name).unwrap_or_default();
        let mut layers: Vec<&str> = files.iter().filter_map(|file| file.split('/').nth(1)).collect();
        layers.sort_unstable();
        if layers != *listed {
            faults.push(format!("`{name}` is listed for {listed:?} ({reason}), but declared in {files:?}"));
        }
    }
    for (name, files) in declared.iter().filter(|(_, files)| files.len() > 1) {
        faults.push(format!("`{name}` is declared in {files:?}: rename the one that is used less"));
    }
    faults
}

#[test]
fn no_two_types_of_one_name_mean_different_things() {
    assert_none(&name_faults(&sources("src"), SHARED));
}

#[test]
fn duplicate_names_and_stale_entries_are_caught() {
    let count = |text: &str, shared: &[Shared]| {
        name_faults(&[Source::new("src/api/a.rs", "pub struct A;"), Source::new("src/kinds/a.rs", text)], shared).len()
    };
    for duplicate in ["pub struct A;", "pub(super) enum A {}", "pub trait A {}", "mod m { pub type A = u8; }"] {
        assert_eq!(count(duplicate, &[]), 1, "{duplicate}");
    }
    for harmless in ["struct A;", "pub enum B { A }", "#[cfg(test)] mod tests { pub struct A; }"] {
        assert_eq!(count(harmless, &[]), 0, "{harmless}");
    }
    let listed = [("A", ["api", "kinds"], "planted")];
    assert_eq!(count("pub struct A;", &listed), 0);
    assert_eq!(count("pub struct B;", &listed), 1, "a stale entry");
    assert_eq!(count("pub struct A; mod m { pub struct A; }", &listed), 1, "a third type");
}
