//! The tour in `docs/architecture.md` agrees with the crates of the workspace and with their manifests.

use std::fs;

use super::{crates, root};

/// The cells of the table under a heading of the tour, without the table's head.
fn table(heading: &str) -> Vec<Vec<String>> {
    let tour = fs::read_to_string(root().join("docs/architecture.md")).expect("the tour");
    let section = tour.split("\n## ").find(|section| section.starts_with(heading)).expect(heading);
    let rows = section.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |"));
    rows.skip(1).map(|row| row.split(" | ").map(str::to_owned).collect()).collect()
}

#[test]
fn the_tour_has_every_crate_below_those_that_it_uses() {
    let rows = table("The crates");
    let listed: Vec<&str> = rows.iter().map(|row| row[0].trim_matches('`')).collect();
    let crates = crates::dependencies();
    let mut sorted = listed.clone();
    sorted.sort_unstable();
    assert_eq!(sorted, crates.keys().collect::<Vec<_>>());
    for (place, name) in listed.iter().enumerate() {
        let used = crates[*name].iter().filter_map(|package| package.strip_prefix("seedbed-"));
        let later: Vec<&str> = used.filter(|used| !listed[..place].contains(used)).collect();
        assert!(later.is_empty(), "`{name}` uses {later:?}, which come later in the tour");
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
