//! The tour in `src/lib.rs` agrees with the folders of `src` and with the imports that these tests allow.

use std::fs;

use super::{ALL_BELOW, LAYERS, root};

/// The cells of the table under a heading of the tour, without the table's head.
fn table(heading: &str) -> Vec<Vec<String>> {
    let tour = fs::read_to_string(root().join("src/lib.rs")).expect("the tour");
    let section = tour.split("//! # ").find(|section| section.starts_with(heading)).expect(heading);
    let rows = section.lines().filter_map(|line| line.strip_prefix("//! | ")?.strip_suffix(" |"));
    rows.skip(1).map(|row| row.split(" | ").map(str::to_owned).collect()).collect()
}

#[test]
fn the_tour_has_every_layer_with_its_imports() {
    let rows = table("The layers");
    let shown: Vec<_> = rows.iter().map(|row| (row[0].trim_matches(['[', '`', ']']), row[2].clone())).collect();
    let in_words = |imports: &[&str]| match imports {
        [] => "nothing".to_owned(),
        ALL_BELOW => "all above".to_owned(),
        named => named.join(", "),
    };
    let layers = LAYERS.iter().filter(|(layer, _)| *layer != "main");
    let allowed: Vec<_> = layers.map(|(layer, imports)| (*layer, in_words(imports))).collect();
    assert_eq!(shown, allowed);
    for (layer, _) in allowed {
        assert!(root().join("src").join(layer).is_dir(), "the layer `{layer}` has no folder");
    }
}

#[test]
fn the_way_of_a_request_names_files_that_are_there() {
    let rows = table("How one request flows");
    let paths: Vec<&str> = rows.iter().flat_map(|row| row[1].split('`')).filter(|text| text.contains('/')).collect();
    assert!(paths.len() >= 4, "found only {paths:?}");
    for path in paths {
        assert!(root().join("src").join(path).exists(), "there is no `src/{path}`");
    }
}
