//! The fenced blocks of a Markdown file.

use std::fs;
use std::path::Path;

/// A fenced block.
pub struct Block {
    pub language: String,
    /// The headings that it stands below, the outermost first.
    pub headings: Vec<String>,
    /// Why no test runs it.
    pub not_run: Option<String>,
    pub text: String,
}

impl Block {
    /// The name of the YAML file that the comment in its first line starts with.
    pub fn file_name(&self) -> Option<&str> {
        let name = self.text.strip_prefix("# ")?.split([' ', '\n', ':', ';', ',']).next()?;
        (name.ends_with(".yaml") || name.ends_with(".yml")).then_some(name)
    }
}

/// The top of the repository.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// A file of the repository.
pub fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|cause| panic!("{path}: {cause}"))
}

/// The level and the text of a line that is a heading.
pub fn heading(line: &str) -> Option<(usize, &str)> {
    let (marks, text) = line.split_once(' ')?;
    (!marks.is_empty() && marks.bytes().all(|byte| byte == b'#')).then_some((marks.len(), text))
}

pub fn blocks(text: &str) -> Vec<Block> {
    let mut found = Vec::new();
    let mut headings: Vec<String> = Vec::new();
    let (mut lines, mut above) = (text.lines(), "");
    while let Some(line) = lines.next() {
        if let Some(language) = line.trim_start().strip_prefix("```") {
            let indent = &line[..line.len() - line.trim_start().len()];
            let inner = lines.by_ref().take_while(|line| line.trim() != "```");
            let text = inner.flat_map(|line| [line.strip_prefix(indent).unwrap_or(line), "\n"]).collect();
            let not_run =
                above.strip_prefix("<!-- not run: ").and_then(|rest| rest.strip_suffix(" -->")).map(str::to_owned);
            found.push(Block { language: language.to_owned(), headings: headings.clone(), not_run, text });
        } else if let Some((level, text)) = heading(line) {
            headings.resize(level - 1, String::new());
            headings.push(text.to_owned());
        }
        if !line.trim().is_empty() {
            above = line.trim();
        }
    }
    found
}
