//! `--page`: the sites of a `seedbed watch`, read-only. Anybody who reaches the port can read it.
//!
//! So it has names, commits and times, but no message of a status: those can quote values.

use std::sync::Arc;

use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::board::{BoardChange, BoardFacts, ChangeCause, SourceBoard};
use seedbed_commands::status_view::{DisplayTime, rfc3339};
use seedbed_kinds::source::{Reason, SourceState};
use seedbed_model::{HintReader, ServerOptions, Timestamp, plural, suggest};

/// How often a browser loads the page again, in seconds.
const REFRESH_SECONDS: u32 = 10;
/// How many drifted objects are named.
const NAMED_MAX: usize = 20;

const STYLE: &str = "\
:root{color-scheme:light dark;--good:#146c2e;--bad:#b3261e;--wait:#7a5900;--dim:#555}\
@media(prefers-color-scheme:dark){:root{--good:#6dd58c;--bad:#ffb4ab;--wait:#f0c04d;--dim:#aaa}}\
body{font:16px/1.5 system-ui,sans-serif;max-width:64rem;margin:2rem auto;padding:0 1rem}\
table{border-collapse:collapse;width:100%}th,td{text-align:left;vertical-align:top;padding:.35rem .8rem .35rem 0;\
border-bottom:1px solid #8884;overflow-wrap:anywhere}section{margin-top:2.5rem}h2{margin-bottom:.2rem}\
.good{color:var(--good)}.bad{color:var(--bad)}.wait{color:var(--wait)}small{color:var(--dim)}";

/// The state of a loop as the page shows it.
struct ShownState {
    word: String,
    class: &'static str,
    why: &'static str,
}

impl ShownState {
    fn of(facts: &BoardFacts) -> Self {
        if facts.is_unreachable {
            return Self {
                word: "Unknown".to_owned(),
                class: "bad",
                why: "This process cannot use the server: see its log.",
            };
        }
        if facts.is_standing_by {
            return Self { word: "Standing by".to_owned(), class: "wait", why: "Another process is the controller." };
        }
        let class = match facts.status.state {
            SourceState::Ready => "good",
            SourceState::Stalled => "bad",
            SourceState::Reconciling | SourceState::Suspended => "wait",
        };
        Self { word: format!("{:?}", facts.status.state), class, why: sentence(facts.status.reason) }
    }
}

fn sentence(reason: Reason) -> &'static str {
    match reason {
        Reason::Progressing => "The newest set is being read or rolled out.",
        Reason::Applied => "The newest set is in force.",
        Reason::SourceMissing => "The manifests are missing.",
        Reason::Unsettled => "The files are unfinished.",
        Reason::FetchFailed => "The repository cannot be fetched.",
        Reason::VerifyFailed => "The newest commit has no signature of an allowed signer.",
        Reason::Invalid => "The newest set has errors.",
        Reason::Unread => "The newest set could not be parsed.",
        Reason::Refused => "The newest set was refused, or rolled back.",
        Reason::ApplyFailed => "An apply or a repair has failed, and is tried again.",
        Reason::Suspended => "Somebody has suspended the source.",
        Reason::OutsideWindow => "The newest set waits for a maintenance window.",
        Reason::ReaderLost => "The last controller has stopped.",
    }
}

/// The page.
pub fn html(boards: &[Arc<SourceBoard>]) -> String {
    let all: Vec<(&str, BoardFacts)> = boards.iter().map(|board| (board.name.as_str(), board.facts())).collect();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="refresh" content=(REFRESH_SECONDS);
                title { "Sites · Seedbed" }
                style { (PreEscaped(STYLE)) }
            }
            body { main {
                h1 { "Sites" }
                table {
                    thead { tr { th { "Site" } th { "Server" } th { "State" } th { "In force" } th { "Drift" } } }
                    tbody { @for (name, facts) in &all { (row(name, facts)) } }
                }
                @for (name, facts) in &all { (section(name, facts)) }
            } }
        }
    };
    page.into_string()
}

fn row(name: &str, facts: &BoardFacts) -> Markup {
    let state = ShownState::of(facts);
    let in_force = if facts.status.commit.is_empty() { &facts.status.digest } else { &facts.status.commit };
    // Drift is known only while repairs run, and succeed.
    let knows_drift = facts.is_active && !facts.is_failing && facts.last_success.is_some();
    html! {
        tr {
            td { a href={ "#" (name) } { (name) } }
            td { (facts.remote) " " small { (facts.product) } }
            td class=(state.class) { (state.word) }
            td { code { (in_force.get(..12).unwrap_or("nothing yet")) } }
            td {
                @if !facts.unrepaired.is_empty() {
                    span.bad { (plural(facts.unrepaired.len(), "object")) }
                } @else if knows_drift && facts.status.state != SourceState::Suspended {
                    "none"
                } @else {
                    "unknown"
                }
            }
        }
    }
}

fn section(name: &str, facts: &BoardFacts) -> Markup {
    let state = ShownState::of(facts);
    html! {
        section id=(name) {
            h2 { (name) }
            p {
                span class=(state.class) { (state.why) }
                @if state.class == "bad" && !facts.is_unreachable {
                    " It began " (ago(facts.status.since)) ". For the details: "
                    @let server = (!facts.remote.is_empty()).then(|| ServerOptions::named(&facts.remote));
                    code { (suggest!("source show {}", name).text_for(&HintReader { is_lite: false, server })) }
                }
            }
            @if !facts.unrepaired.is_empty() {
                p { "Drifted, and not repaired: " @for key in facts.unrepaired.iter().take(NAMED_MAX) { code { (key) } " " } }
            }
            @if facts.changes.is_empty() {
                p { small { "This process has changed nothing here yet." } }
            } @else {
                table {
                    thead { tr { th { "When" } th { "What" } th { "Objects" } } }
                    tbody { @for change in &facts.changes { (change_row(change)) } }
                }
            }
        }
    }
}

fn change_row(change: &BoardChange) -> Markup {
    let what = if change.cause == ChangeCause::Apply { "Applied " } else { "Repaired drift from " };
    html! {
        tr {
            td { (ago(change.at)) }
            td { (what) (change.set) }
            td {
                @for (action, key) in &change.objects { div { (format!("{action:?}").to_lowercase()) " " code { (key) } } }
                @if change.count > change.objects.len() { small { "and " (change.count - change.objects.len()) " more" } }
            }
        }
    }
}

fn ago(at: Timestamp) -> Markup {
    html! { time datetime=(rfc3339(at)) { (DisplayTime::here().since(at)) " ago" } }
}
