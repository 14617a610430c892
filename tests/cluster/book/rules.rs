//! What keeps the book whole: no page is lost, no link is dead, and no command escapes the tests.

use std::fs;
use std::path::Path;

use regex::Regex;
use seedbed_manifest::{Options, Source, load};
use seedbed_member_commands as cli;

use super::markdown::{Block, blocks, heading, read, root};
use super::step::Step;

const README_LINES_MAX: usize = 200;

/// The files below a folder whose names end so.
fn files(folder: &str, end: &str) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(root().join(folder)).expect(folder) {
        let path = format!("{folder}/{}", entry.expect("an entry").file_name().to_string_lossy());
        if root().join(&path).is_dir() {
            found.extend(files(&path, end));
        } else if path.ends_with(end) {
            found.push(path);
        }
    }
    found
}

/// Holds every page to a rule, which gets its path and text, and must find fault with each planted text.
fn hold(planted: &[&str], rule: impl Fn(&str, &str) -> Vec<String>) {
    for text in planted {
        assert!(!rule("docs/planted.md", text).is_empty(), "the rule overlooks: {text}");
    }
    let mut faults = Vec::new();
    for path in files("docs", ".md").into_iter().chain(["README.md".to_owned()]) {
        faults.extend(rule(&path, &read(&path)).iter().map(|fault| format!("{path}: {fault}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// The lines outside of fenced blocks.
fn prose(text: &str) -> impl Iterator<Item = &str> {
    text.split("```").step_by(2).flat_map(str::lines)
}

fn resolves(page: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { page.to_owned() } else { page.with_file_name(file) };
    if anchor.is_empty() {
        return target.exists();
    }
    let is_dropped = |c: char| !c.is_alphanumeric() && c != '-' && c != '_';
    let text = fs::read_to_string(target).unwrap_or_default();
    prose(&text)
        .filter_map(heading)
        .any(|(_, title)| title.to_lowercase().replace(' ', "-").replace(is_dropped, "") == anchor)
}

/// The words of a line as a shell hands them on, up to a redirection or the next command.
fn words(line: &str) -> Vec<String> {
    let word = Regex::new(r#"('[^']*'|"[^"]*"|[^ '";])+|;"#).expect("a pattern");
    let all = word.find_iter(line).map(|found| found.as_str());
    let own = all.take_while(|word| !word.starts_with(['#', '>', '<', '&', '|', ';']) && !word.starts_with("2>"));
    own.map(|word| word.replace(['\'', '"'], "")).collect()
}

/// Whether a block is a manifest by itself.
fn is_whole(block: &Block) -> bool {
    block.language == "yaml" && block.file_name().is_none() && !block.text.starts_with(' ')
}

#[test]
fn the_readme_is_read_in_five_minutes() {
    assert!(read("README.md").lines().count() <= README_LINES_MAX);
}

#[test]
fn every_page_is_in_the_summary() {
    let summary = read("docs/SUMMARY.md");
    hold(&[""], |path, _| match path.strip_prefix("docs/") {
        Some(name) if name != "SUMMARY.md" && !summary.contains(&format!("]({name})")) => {
            vec!["not in SUMMARY.md".to_owned()]
        }
        _ => Vec::new(),
    });
}

#[test]
fn every_link_resolves() {
    let link = Regex::new(r"\]\(([^):]+)\)").expect("a pattern");
    hold(&["[a](none.md)", "[a](api.md#none)"], |path, text| {
        let links = prose(text).flat_map(|line| link.captures_iter(line)).map(|found| found[1].to_owned());
        links.filter(|link| !resolves(&root().join(path), link)).collect()
    });
}

#[test]
fn every_block_of_commands_is_typed_by_a_test_or_says_why_not() {
    let mut tests: Vec<String> = files("tests/cluster", ".rs").iter().map(|path| read(path)).collect();
    for test in &mut tests {
        *test = test.lines().map(str::trim).filter(|line| !line.starts_with("//")).collect();
    }
    let is_typed = |path: &str, block: &Block| {
        tests.iter().any(|test| {
            let names = |text: &str| test.contains(&format!("\"{text}\""));
            let has_section = names(path) && block.headings.iter().any(|title| !title.is_empty() && names(title));
            test.contains(&format!("Page::read(\"{path}\")")) || (has_section && test.contains("Page::section("))
        })
    };
    hold(&["```console\n# seedbed list\n```", "```sh\nseedbed list\n```"], |path, text| {
        let fault = |block: &Block| match block.language.as_str() {
            "sh" | "bash" | "shell" => Some("commands belong in a `console` block"),
            "console" if Step::all_of(&block.text).is_empty() => Some("no command"),
            "console" if block.not_run.is_none() && !is_typed(path, block) => Some("no test types"),
            _ => None,
        };
        blocks(text).iter().filter_map(|block| Some(format!("{}: {}", fault(block)?, block.text))).collect()
    });
}

#[test]
fn every_command_that_is_not_typed_is_parsed() {
    hold(&["<!-- not run: why -->\n```console\n# seedbed list --none\n```"], |_, text| {
        let left_out = blocks(text).into_iter().filter(|block| block.not_run.is_some());
        let ours =
            left_out.flat_map(|block| Step::all_of(&block.text)).filter(|step| step.line.starts_with("seedbed "));
        ours.filter_map(|step| cli::parses(words(&step.line)).err()).collect()
    });
}

/// A block that starts with the name of its file is another program's, or is used by the commands of its page.
#[test]
fn every_other_manifest_is_valid() {
    hold(&["```yaml\nprofiles: [{nmae: web}]\n```"], |_, text| {
        let loaded = |block: Block| load(&[Source::new("page.yaml", block.text)], &Options::default()).findings;
        let findings = blocks(text).into_iter().filter(is_whole).flat_map(loaded);
        findings.filter(|finding| finding.is_error()).map(|finding| finding.to_string()).collect()
    });
}

#[test]
fn the_rules_have_commands_and_manifests_to_look_at() {
    let all: Vec<Block> = files("docs", ".md").iter().flat_map(|path| blocks(&read(path))).collect();
    let typed = all.iter().filter(|block| block.language == "console" && block.not_run.is_none());
    let n_commands = typed.flat_map(|block| Step::all_of(&block.text)).count();
    assert!(n_commands > 150, "only {n_commands} commands");
    let manifests: Vec<Block> = all.into_iter().filter(is_whole).collect();
    assert!(manifests.len() >= 3, "only {} manifests", manifests.len());
    for Block { text, .. } in manifests {
        let loaded = load(&[Source::new("page.yaml", text.clone())], &Options::default());
        assert!(loaded.counts.objects > 0, "nothing is declared:\n{text}");
    }
}

#[test]
fn every_dependency_has_its_reason() {
    let (manifest, page) = (read("Cargo.toml"), read("docs/dependencies.md"));
    let tables = manifest.split("\n[").filter_map(|table| Some(table.split_once("dependencies]\n")?.1));
    let lines = tables.flat_map(str::lines).filter(|line| !line.starts_with('#'));
    let mut crates: Vec<&str> = lines.filter_map(|line| Some(line.split_once(" = ")?.0)).collect();
    crates.retain(|name| !name.starts_with("seedbed-") && !name.ends_with(".workspace"));
    assert!(crates.contains(&"openraft"));
    crates.retain(|name| !page.contains(&format!("`{name}`")));
    assert!(crates.is_empty(), "not in docs/dependencies.md: {crates:?}");
}
