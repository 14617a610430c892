//! The facade names each item, and a type that no release has can grow.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use syn::visit::Visit;

fn files_under(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    entries.flat_map(|path| if path.is_dir() { files_under(&path) } else { vec![path] }).collect()
}

/// The texts of the files below `folder` whose names end so.
fn texts(folder: &str, ending: &str) -> Vec<String> {
    let files = files_under(&Path::new(env!("CARGO_MANIFEST_DIR")).join(folder));
    let files = files.iter().filter(|file| file.to_string_lossy().ends_with(ending));
    files.map(|file| fs::read_to_string(file).expect("a text")).collect()
}

#[derive(Default)]
struct Items {
    /// The documented re-exports. A glob is `*`.
    exported: BTreeSet<String>,
    /// The public structs and enums that a program can construct or match exhaustively.
    closed: BTreeSet<String>,
}

impl Items {
    fn of(texts: &[String]) -> Self {
        let mut items = Self::default();
        texts.iter().for_each(|text| items.visit_file(&syn::parse_file(text).expect("Rust")));
        items
    }
}

impl<'ast> Visit<'ast> for Items {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        let has = |attrs: &[syn::Attribute], name: &str| attrs.iter().any(|it| it.path().is_ident(name));
        let is_hidden = |it: &syn::Attribute| it.parse_args::<syn::Ident>().is_ok_and(|word| word == "hidden");
        match item {
            syn::Item::Use(it) if matches!(it.vis, syn::Visibility::Inherited) || it.attrs.iter().any(is_hidden) => {
                return;
            }
            syn::Item::Struct(syn::ItemStruct { attrs, ident, .. })
            | syn::Item::Enum(syn::ItemEnum { attrs, ident, .. })
                if !has(attrs, "non_exhaustive") =>
            {
                self.closed.insert(ident.to_string());
            }
            _ => {}
        }
        syn::visit::visit_item(self, item);
    }

    fn visit_use_name(&mut self, name: &'ast syn::UseName) {
        self.exported.insert(name.ident.to_string());
    }

    fn visit_use_glob(&mut self, _: &'ast syn::UseGlob) {
        self.exported.insert("*".to_owned());
    }
}

fn faults(facade: &[String], sources: &[String]) -> Vec<String> {
    let released = texts("tests/fixtures", "library.txt").concat();
    let closed = Items::of(sources).closed;
    let is_new_and_closed = |name: &String| closed.contains(name) && !released.contains(&format!("::{name});"));
    Items::of(facade).exported.into_iter().filter(|name| name == "*" || is_new_and_closed(name)).collect()
}

#[test]
fn the_facade_has_no_glob_and_new_types_are_non_exhaustive() {
    let facade = [texts("src/public", ".rs"), vec![include_str!("../../src/lib.rs").to_owned()]].concat();
    assert_eq!(faults(&facade, &texts("src", ".rs")), Vec::<String>::new());
}

#[test]
fn a_glob_and_a_closed_new_type_are_caught() {
    let facade = "pub use a::*; pub use b::{Key, Novel, Open}; use c::Private;".to_owned();
    let sources = "pub struct Key; pub enum Novel {} #[non_exhaustive] pub struct Open; pub struct Private;".to_owned();
    assert_eq!(faults(&[facade], &[sources]), ["*", "Novel"]);
}
