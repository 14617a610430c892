//! One command of a page, and what the page shows below it.

use std::process::Output;
use std::sync::LazyLock;

use regex::Regex;

static PROMPT: LazyLock<Regex> = LazyLock::new(|| Regex::new("^([a-z][a-z0-9]*)?[#$] (.*)").expect("a pattern"));

/// Numbers that are the same in every run: addresses, values of keys, and what plans and quorums count.
const FIXED: &str = r"\b\d+(\.\d+){3}(:\d+)?|=[\d.]+|\b\d+ (-> \d+|of \d+ (voters|objects)|to (create|change|delete))";

/// Digests, then other numbers with the unit of a duration or a size.
const VARYING: &str = r"\b[0-9a-f][0-9a-f-]{11,}\b|\b\d+([.,:T-]\d+)*( ?(ms|s|min|[KMG]iB)\b)?";

static NUMBER: LazyLock<Regex> = LazyLock::new(|| Regex::new(&format!("({FIXED})|{VARYING}")).expect("a pattern"));

/// A command and its expected result.
pub struct Step {
    /// The name in the prompt.
    pub machine: Option<String>,
    /// What is typed, without its comment.
    pub line: String,
    pub code: i32,
    pub shown: Vec<String>,
}

impl Step {
    /// The commands of a `console` block.
    pub fn all_of(block: &str) -> Vec<Self> {
        let mut steps: Vec<Self> = Vec::new();
        for line in block.replace("\\\n", "").lines() {
            if let Some(step) = Self::parse(line) {
                steps.push(step);
            } else if let Some(last) = steps.last_mut() {
                last.shown.push(line.to_owned());
            }
        }
        steps
    }

    fn parse(line: &str) -> Option<Self> {
        let found = PROMPT.captures(line)?;
        let typed = found.get(2)?.as_str();
        let (line, comment) = typed.split_once("  # ").unwrap_or((typed, ""));
        let digits = comment.strip_prefix("exit ").and_then(|rest| rest.split(|c: char| !c.is_ascii_digit()).next());
        Some(Self {
            machine: found.get(1).map(|name| name.as_str().to_owned()),
            line: line.trim().to_owned(),
            code: digits.and_then(|digits| digits.parse().ok()).unwrap_or(0),
            shown: Vec::new(),
        })
    }

    /// Fails unless the command ended as the page says; returns its standard output.
    pub fn check(&self, out: &Output) -> String {
        let (data, talk) = (String::from_utf8_lossy(&out.stdout), String::from_utf8_lossy(&out.stderr));
        assert_eq!(out.status.code(), Some(self.code), "{}\n{data}{talk}", self.line);
        self.check_text(&format!("{data}\n{talk}"));
        data.into_owned()
    }

    /// Fails unless the text has every line that the page shows.
    pub fn check_text(&self, text: &str) {
        let missing = self.missing(text).join("\n");
        assert!(missing.is_empty(), "{}\nthe page shows:\n{missing}\nthere was:\n{text}", self.line);
    }

    /// The lines that the page shows and the text lacks.
    pub fn missing(&self, text: &str) -> Vec<&str> {
        let lines: Vec<String> = text.lines().chain([""]).map(plain).collect();
        let is_missing = |shown: &&str| {
            let parts: Vec<String> = shown.split('…').map(|part| regex::escape(&plain(part))).collect();
            let pattern = Regex::new(&format!("^{}$", parts.join(".*"))).expect("a pattern");
            !lines.iter().any(|line| pattern.is_match(line))
        };
        self.shown.iter().map(String::as_str).filter(is_missing).collect()
    }
}

/// A line without what differs from run to run.
fn plain(line: &str) -> String {
    if line.starts_with("+-") {
        return line.replace('-', "");
    }
    NUMBER.replace_all(line, "${1}N").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn only_what_varies_from_run_to_run_may_differ() {
    let steps = Step::all_of("node2# seedbed status   # exit 4: why\nnode3  silent for 900 ms: …\n");
    let step = &steps[0];
    assert_eq!((step.machine.as_deref(), step.line.as_str(), step.code), (Some("node2"), "seedbed status", 4));
    assert!(step.missing("first\nnode3 silent for 1.2 s: wait").is_empty());
    for (one, other) in [("10.93.0.1", "10.94.0.1"), ("0 to delete", "5 to delete"), ("1 of 3 voters", "3 of 3 voters")]
    {
        assert_ne!(plain(one), plain(other));
    }
    for other in ["node1 silent for 1 s: wait", "node3 online for 1 s: wait", "not node3 silent for 1 s: wait", ""] {
        assert_eq!(step.missing(other).len(), 1, "{other}");
    }
}
