//! The pieces that pages are made of.

use maud::{Markup, html};
use serde_json::Value;

use super::links;
use super::visit::Visit;
use seedbed_kinds::Resource as _;
use seedbed_kinds::records::saved_plan::SavedPlan;
use seedbed_kinds::source::SourceKind;
use seedbed_model::{Timestamp, is_sha256_hex};
use seedbed_status::{DisplayTime, rfc3339};

/// How bad a state is, the worst first. Each has a colour and a shape of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    Bad,
    Warning,
    Unknown,
    Busy,
    Idle,
    Good,
}

impl Tone {
    /// The tone of a state as the API or the terminal words it. A word that is not known never looks good.
    pub fn of(word: &str) -> Self {
        match word.to_lowercase().as_str() {
            "ready" | "created" | "converged" | "online" | "running" | "good" | "done" | "healthy" => Self::Good,
            "stalled" | "offline" | "errored" | "error" | "failed" | "failing" | "blocked" | "unhealthy" => Self::Bad,
            "?" | "unknown" => Self::Unknown,
            "defined" | "waiting" | "reconciling" | "pending" | "deleting" | "evacuating" | "restoring"
            | "progressing" | "starting" => Self::Busy,
            "stopped" | "off" | "frozen" | "used" | "expired" | "evacuated" => Self::Idle,
            _ => Self::Warning,
        }
    }

    pub fn class(self) -> &'static str {
        match self {
            Self::Bad => "bad",
            Self::Warning => "warning",
            Self::Unknown => "unknown",
            Self::Busy => "busy",
            Self::Idle => "idle",
            Self::Good => "good",
        }
    }
}

/// A state: its word, with a shape and a colour.
pub fn badge(word: &str) -> Markup {
    let word = if word == "?" { "unknown" } else { word };
    html! { span class=(format!("state {}", Tone::of(word).class())) { (word) } }
}

/// A state from this member's copy, which is only known while that is current.
pub fn known(visit: &Visit, word: &str) -> String {
    String::from(if visit.outdated.is_some() { "unknown" } else { word })
}

/// The heading of a page, with a line below it.
pub fn heading(title: &str, lead: &str) -> Markup {
    html! { div class="heading" { h1 { (title) } p { (lead) } } }
}

/// A message, in which what stands between backticks is code. An unpaired backtick stays.
pub fn prose(message: &str) -> Markup {
    let parts: Vec<&str> = message.split('`').collect();
    html! {
        @for (at, part) in parts.iter().enumerate() {
            @if at % 2 == 0 { (part) } @else if at + 1 < parts.len() { code { (part) } } @else { "`" (part) }
        }
    }
}

/// A table that scrolls sideways by itself on a narrow screen.
pub fn table(label: &str, columns: &[&str], rows: &Markup) -> Markup {
    html! {
        div class="table" role="region" aria-label=(label) tabindex="0" {
            table {
                thead { tr { @for column in columns { th scope="col" { (column) } } } }
                tbody { (rows) }
            }
        }
    }
}

/// What stands in the place of an empty list.
pub fn empty(visit: &Visit, text: &str, command: &str) -> Markup {
    html! {
        p class="empty" {
            @if visit.fields.text("q").is_empty() {
                (text)
                @if visit.may_act() && !command.is_empty() { code { (command) } }
            } @else { "Nothing matches the filter." }
        }
    }
}

/// The filter of a list.
pub fn search(visit: &Visit) -> Markup {
    html! {
        form role="search" {
            input type="search" name="q" value=(visit.fields.text("q")) aria-label="Filter" placeholder="Filter: word -word";
            @if let Some(object) = Some(visit.fields.text("object")).filter(|object| !object.is_empty()) {
                input type="hidden" name="object" value=(object);
            }
            button { "Filter" }
        }
    }
}

/// The form of an action with its hidden fields; nothing for a visitor who cannot act.
pub fn action(visit: &Visit, verb: &str, hidden: &[(&str, &str)], controls: &Markup) -> Markup {
    html! {
        @if visit.may_act() {
            form method="post" action=(links::item("do", verb)) {
                @for field in hidden { input type="hidden" name=(field.0) value=(field.1); }
                (controls)
            }
        }
    }
}

/// A button.
pub fn button(label: &str) -> Markup {
    html! { button { (label) } }
}

/// A choice of how long something lasts.
pub fn duration() -> Markup {
    html! {
        select name="for" aria-label="For how long" {
            option value="1h" { "for 1 hour" }
            option value="4h" { "for 4 hours" }
            option value="24h" { "for 1 day" }
            option value="168h" { "for 1 week" }
        }
    }
}

/// The reason and the duration of a hold, and the button that begins it.
pub fn hold_controls(label: &str) -> Markup {
    html! {
        input name="reason" aria-label="Reason for the hold" placeholder="Reason" required;
        (duration())
        (button(label))
    }
}

/// A link to an object.
pub fn object_link(key: &str) -> Markup {
    let (kind, name) = key.split_once('/').unwrap_or(("", key));
    let link = match kind {
        SavedPlan::KIND => links::item("plans", name),
        SourceKind::KIND => links::item("sources", name),
        _ => links::item("objects", key),
    };
    html! { a class="key" href=(link) { span { (kind) "/" } (name) } }
}

/// Names with their values. Those without a value are left out.
pub fn facts(facts: &[(&str, String)]) -> Markup {
    html! {
        dl class="facts" {
            @for fact in facts { @if !fact.1.is_empty() { div { dt { (fact.0) } dd { (fact.1) } } } }
        }
    }
}

/// A moment.
pub fn time(display_time: &DisplayTime, at: Timestamp) -> Markup {
    html! { time datetime=(rfc3339(at)) { (display_time.when(at)) } }
}

/// Reads a moment in RFC 3339.
pub fn timestamp(text: &str) -> Timestamp {
    Timestamp(text.parse::<jiff::Timestamp>().map_or(0, |at| at.as_millisecond()))
}

/// A caller. The start of a fingerprint is enough to recognise it.
pub fn who(by: &str) -> &str {
    if is_sha256_hex(by) { &by[..12] } else { by }
}

/// A field that is a text.
pub fn text<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or_default()
}

/// A size, rounded up.
pub fn mebibytes(bytes: u64) -> String {
    format!("{} MiB", bytes.div_ceil(1 << 20))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backticks_become_code_and_nothing_becomes_markup() {
        assert_eq!(prose("set `<b>` or `x").into_string(), "set <code>&lt;b&gt;</code> or `x");
    }
}
