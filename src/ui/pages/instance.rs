//! The part of an object's page that only instances have: their power, and the end of their console log.

use maud::{Markup, html};
use serde::Serialize;
use tokio::time::timeout;

use super::hosts::LIMIT;
use crate::budget::clipped;
use crate::parts::{action, button};
use crate::visit::Visit;
use seedbed_api::paths::{self, escape};
use seedbed_kinds::instance::power;
use seedbed_model::{Object, printable};

/// So many of the last lines of the console are shown.
const LINES_MAX: usize = 100;

/// What the page shows of an instance.
#[derive(Serialize)]
pub struct InstancePart {
    why_stopped: Option<String>,
    console: Vec<String>,
}

impl InstancePart {
    /// `None` for an object of another kind. A member that does not answer leaves the console empty.
    pub async fn read(visit: &Visit, object: &Object) -> Option<Self> {
        if !seedbed_plan::effective::is_instance(&object.key) {
            return None;
        }
        let (name, project) = (escape(&object.key.name), escape(object.key.project.as_str()));
        let log = timeout(LIMIT, visit.backend.read(format!("{}/{name}/console?project={project}", paths::INSTANCES)));
        let log = if visit.outdated.is_none() { log.await.ok().and_then(Result::ok) } else { None };
        Some(Self { why_stopped: power::why_stopped(object), console: last_lines(&log.unwrap_or_default()) })
    }

    pub fn html(&self, visit: &Visit, object: &Object) -> Markup {
        let (key, generation) = (object.key.to_string(), object.generation.to_string());
        let seen = [("key", key.as_str()), ("generation", &generation)];
        let (verb, label) = if power::is_up(object) { ("stop", "Stop") } else { ("start", "Start") };
        html! {
            section {
                h2 { "Power and console" }
                @if let Some(why) = &self.why_stopped { p class="card note" { "It is not running. " (clipped(why)) } }
                div class="actions" { (action(visit, verb, &seen, &button(label))) }
                @if !self.console.is_empty() { pre class="card" { (self.console.join("\n")) } }
            }
        }
    }
}

/// The guest writes the log. Its colours are removed, and other control characters are written out.
fn last_lines(log: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(log);
    let plain = |line: &str| {
        let mut parts = line.split("\u{1b}[");
        let first = parts.next().unwrap_or_default();
        let rest = parts.map(|part| part.split_once(|it: char| it.is_ascii_alphabetic()).map_or("", |(_, rest)| rest));
        clipped(&printable(std::iter::once(first).chain(rest).collect::<String>().trim_end()))
    };
    let mut lines: Vec<String> = text.lines().rev().take(LINES_MAX).map(plain).collect();
    lines.reverse();
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_console_has_no_colours_and_a_bounded_length() {
        assert_eq!(last_lines(b"[\x1b[0;32m OK \x1b[0m] up\r\n\x07"), ["[ OK ] up", "\\u{7}"]);
        assert_eq!(last_lines("line\n".repeat(500).as_bytes()).len(), LINES_MAX);
    }
}
