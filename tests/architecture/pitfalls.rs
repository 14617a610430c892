//! The tables of `tests/pitfalls.md` name tests that are there.

use std::fs;

use super::lessons::has_test;
use super::root;

#[test]
fn every_pitfall_and_every_advisory_is_held_by_tests_that_are_there() {
    let folder = root().join("tests");
    let page = fs::read_to_string(folder.join("pitfalls.md")).expect("the page");
    let (mut pitfalls, mut advisories) = (Vec::new(), 0);
    for row in page.lines().filter(|line| line.starts_with("| ") && !line.contains("| tests |")) {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        pitfalls.extend(cells[1].parse::<u8>().ok());
        advisories += cells[1].matches("CVE-").count();
        for link in cells[3].split("<br>") {
            let (name, file) = link.trim_matches(['[', ')']).split_once("](").expect(row);
            let text = fs::read_to_string(folder.join(file)).unwrap_or_default();
            assert!(has_test(&text, name), "{}: {name} is no test of {file}", cells[1]);
        }
    }
    assert_eq!(pitfalls, (1..=15).collect::<Vec<u8>>());
    assert!(advisories >= 24, "only {advisories} advisories are left");
}
