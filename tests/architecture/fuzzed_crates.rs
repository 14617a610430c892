//! The fuzzers build some layers of `src` in a package of their own, which `make test` does not build. Its manifest must
//! name every crate that those layers use.

use std::collections::BTreeSet;
use std::fs;

use proc_macro2::TokenTree;

use super::{Source, assert_none, every_token, is_separator, name_at, root, sources, test_files};

const FUZZ_MANIFEST: &str = "tests/fuzz/Cargo.toml";

#[test]
fn the_fuzzers_depend_on_every_crate_that_their_layers_use() {
    let missing = &dependencies(&read("Cargo.toml")) - &dependencies(&read(FUZZ_MANIFEST));
    let layers = read("tests/fuzz/layers.rs");
    let folders = layers.lines().filter_map(|line| line.strip_prefix("#[path = \"../../")?.strip_suffix("/mod.rs\"]"));
    let fuzzed: Vec<Source> = folders.flat_map(sources).collect();
    assert!(missing.contains("openraft") && fuzzed.len() > 10, "found {missing:?} and {} files", fuzzed.len());
    let tests = test_files(&fuzzed);
    let built = fuzzed.iter().filter(|source| !tests.contains(&source.path));
    assert_none(&built.flat_map(|source| uses(source, &missing)).collect::<Vec<_>>());
}

#[test]
fn a_missing_crate_is_caught_outside_of_tests() {
    let manifest = "[dependencies]\nring = \"1\"\n[target.'cfg(unix)'.dependencies]\npercent-encoding = \"2\"\n\
        [dev-dependencies]\ninsta = \"1\"\n";
    let missing = dependencies(manifest);
    let count = |text| uses(&Source::new("src/model/planted.rs", text), &missing).len();
    assert_eq!(count("use ring::hmac; fn run() { percent_encoding::percent_decode(b\"\"); }"), 2);
    assert_eq!(count("use insta::Settings; fn run(ring: u8) {} #[cfg(test)] mod tests { use ring::hmac; }"), 0);
}

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|cause| panic!("{path}: {cause}"))
}

/// The crates that a package is built from, on any target, as Rust spells them. Those of its tests are left out.
fn dependencies(manifest: &str) -> BTreeSet<String> {
    let tables = manifest.split("\n[").filter_map(|table| table.trim_start_matches('[').split_once("]\n"));
    let of_product = tables.filter(|(name, _)| *name == "dependencies" || name.ends_with(".dependencies"));
    let entries = of_product.flat_map(|(_, body)| body.lines()).filter_map(|line| line.split_once(" = "));
    entries.map(|(name, _)| name.replace('-', "_")).collect()
}

fn uses(source: &Source, missing: &BTreeSet<String>) -> Vec<String> {
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens: &[TokenTree], at| {
        let span = tokens[at].span();
        if let Some(name) = name_at(tokens, at).filter(|name| missing.contains(name))
            && is_separator(tokens, at + 1)
            && !source.is_test_line(span.start().line)
        {
            faults.push(source.fault(span, &format!("`{name}` is used in a fuzzed layer: add it to {FUZZ_MANIFEST}")));
        }
    });
    faults
}
